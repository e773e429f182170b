// etcd's protobuf enums, under the names that the npm package etcd3 gives them.

export enum AlarmType {
  None = 0,
  Nospace = 1,
  Corrupt = 2,
}

export enum SortOrder {
  None = 0,
  Ascend = 1,
  Descend = 2,
}

export enum SortTarget {
  Key = 0,
  Version = 1,
  Create = 2,
  Mod = 3,
  Value = 4,
}

export enum CompareResult {
  Equal = 0,
  Greater = 1,
  Less = 2,
  NotEqual = 3,
}

export enum CompareTarget {
  Version = 0,
  Create = 1,
  Mod = 2,
  Value = 3,
  Lease = 4,
}

export enum FilterType {
  Noput = 0,
  Nodelete = 1,
}

export enum AlarmAction {
  Get = 0,
  Activate = 1,
  Deactivate = 2,
}

export enum DowngradeAction {
  Validate = 0,
  Enable = 1,
  Cancel = 2,
}

export enum EventType {
  Put = 0,
  Delete = 1,
}

export enum Permission {
  Read = 0,
  Write = 1,
  Readwrite = 2,
}
