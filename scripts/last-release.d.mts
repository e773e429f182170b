interface Release {
  readonly commit: string;
  readonly version: string;
  readonly build: string;
}

export const LAST_RELEASE: Release;
export const RELEASE_BEFORE: Release;
