import type { BuildResult, Plugin } from "esbuild";

export function buildCommand(
  outdir: string,
  plugins?: readonly Plugin[],
): Promise<BuildResult<{ metafile: true }>>;
