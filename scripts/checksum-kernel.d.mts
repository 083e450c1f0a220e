import type { Plugin } from "esbuild";

export const withChecksumKernel: Plugin;
export function assembleKernel(): Promise<string>;
