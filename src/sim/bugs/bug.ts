// The type of a planted bug: one deliberate mistake, written as text patches of the compiled code. The
// product's source therefore needs no hooks for it.

export interface Patch {
  /** Path below `dist`. */
  readonly file: string;
  /**
   * A string that occurs exactly once in the file. Keep it short, so that unrelated edits do not break it.
   */
  readonly find: string;
  readonly replace: string;
}

export interface PlantedBug {
  readonly name: string;
  /** The rule that it breaks. */
  readonly breaks: string;
  /** The first seed that can find it, if that takes a special range of seeds. */
  readonly firstSeed?: number;
  /** More than one where a single change would be harmless. */
  readonly patches: readonly Patch[];
}
