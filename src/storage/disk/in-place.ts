// Detects that another program has deleted, moved or replaced an open file. Writes to such a file still succeed,
// but a restart would not find them.

import type { AsyncFile } from "#base";

/** @param inUse returns the file, or undefined while its owner replaces it */
export async function checkInPlace(inUse: () => AsyncFile | undefined): Promise<void> {
  const file = inUse();
  try {
    if ((await file?.isInPlace?.()) === false)
      throw new Error(`${file?.path} was deleted, moved or replaced`);
  } catch (error) {
    // Otherwise the owner has renamed or closed the file during the check.
    if (inUse() === file) throw error;
  }
}
