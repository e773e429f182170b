import type { Plugin } from "vitest/config";

export function shellScriptsIn(directory: string): string[];
export const SHELL_SCRIPTS: Plugin;
