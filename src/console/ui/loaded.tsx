// Connects a resource (state/resource.ts) to a component, and draws its state. Every view of the web console
// uses these, so each says in the same way that it is loading, has failed, or shows something old.

import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { areReadsLocal } from "../state/cluster.js";
import { isKind, isTransient, messageOf } from "../state/errors.js";
import { type Load, type Refresh, Resource } from "../state/resource.js";

/** A resource that runs while the component is shown. It is replaced when one of `inputs` changes. */
export function useResource<T>(
  create: () => Load<T>,
  refresh: Refresh,
  inputs: readonly unknown[],
  isRunning = true,
): Resource<T> {
  const resource = useMemo(() => new Resource(create(), refresh), inputs);
  useLayoutEffect(() => (isRunning ? resource.start() : undefined), [resource, isRunning]);
  return resource;
}

interface LoadedProps<T> {
  readonly from: Resource<T>;
  readonly children: (value: T) => ComponentChildren;
  /** Replaces the message that the user lacks a permission. */
  readonly denied?: ComponentChildren;
}

export function Loaded<T>({ from, children, denied }: LoadedProps<T>): JSX.Element {
  const { value, error } = from.state.value;
  if (denied !== undefined && isKind(error, "denied")) return <div>{denied}</div>;
  return (
    <>
      {error !== undefined && (
        <Failure error={error} isStale={value !== undefined} retry={() => from.reload()} />
      )}
      {value === undefined && error === undefined && <p class="quiet loading">Loading…</p>}
      {value !== undefined && children(value)}
    </>
  );
}

function Failure({
  error,
  isStale,
  retry,
}: {
  error: unknown;
  isStale: boolean;
  retry: () => void;
}): JSX.Element {
  const lacksQuorum = isKind(error, "unavailable") && areReadsLocal.value;
  const cause = lacksQuorum ? "This is unavailable without a quorum." : messageOf(error);
  return (
    <p class={isTransient(error) ? "notice" : "failure"} role="alert">
      {isStale && "This may be out of date. "}
      {cause} {isTransient(error) && "The page keeps trying."}
      {isKind(error, "other") && (
        <button type="button" class="plain" onClick={retry}>
          Try again
        </button>
      )}
    </p>
  );
}
