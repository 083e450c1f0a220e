import type { Plugin } from "esbuild";

export const withChecksumKernel: Plugin;
