import type { BuildOptions, BuildResult, Plugin } from "esbuild";

export function buildCommand(
  outdir: string,
  plugins?: readonly Plugin[],
): Promise<BuildResult<{ metafile: true }>>;

export const BUNDLING: BuildOptions;
export const LUA: string;
