/**
 * `npm run bench -- --micro`: finds out whether a part of the hot path became slower. Absolute
 * times depend on the machine. So each part alternates with a loop that never changes, and the
 * ratio of the shortest times is compared with the stored one (`baseline.json`, for each version of
 * Node.js). Other work on the machine can only make a turn longer, never shorter. A part that seems
 * slower is measured again.
 *
 *   npm run bench -- --micro [--save]
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import * as z from "zod";
import { onOff, program } from "../../loadtest/options.ts";
import { withChecksumKernel } from "../../scripts/checksum-kernel.mjs";
import type { Piece } from "./work.ts";

const BASELINE = fileURLToPath(new URL("baseline.json", import.meta.url));
const SLOWER_MAX = 1.15;
const WARM_UPS = 30;
const TURNS = 60;
const ATTEMPTS = 4;

const baselineSchema = z.record(z.string(), z.record(z.string(), z.number().positive()));

/** Bundles the code as for a release, because running the sources directly would add calls. */
async function bundled(directory: string): Promise<typeof import("./work.ts")> {
  const outfile = join(directory, "work.cjs");
  const entry = fileURLToPath(new URL("work.ts", import.meta.url));
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    format: "cjs",
    platform: "node",
    target: "node20",
    logLevel: "warning",
    plugins: [withChecksumKernel],
  });
  return await import(pathToFileURL(outfile).href);
}

async function timeOf(piece: Piece): Promise<number> {
  const startedAtMs = performance.now();
  await piece();
  return performance.now() - startedAtMs;
}

async function shortestOf(piece: Piece): Promise<number> {
  let shortest = Number.POSITIVE_INFINITY;
  for (let turn = 0; turn < TURNS; turn += 1) shortest = Math.min(shortest, await timeOf(piece));
  return shortest;
}

/** Returns the ratio between the shortest times of a part and of the reference. */
async function ratioOf(piece: Piece, reference: Piece): Promise<number> {
  let shortest = Number.POSITIVE_INFINITY;
  let referenceShortest = Number.POSITIVE_INFINITY;
  for (let turn = 0; turn < TURNS; turn += 1) {
    referenceShortest = Math.min(referenceShortest, await timeOf(reference));
    shortest = Math.min(shortest, await timeOf(piece));
  }
  return shortest / referenceShortest;
}

async function measure(directory: string, before: Readonly<Record<string, number>>) {
  const { pieces, reference } = await bundled(directory);
  const beside = reference();
  const ratios: Record<string, number> = {};
  let isSlower = false;
  for (const [name, piece] of pieces(directory)) {
    for (let turn = 0; turn < WARM_UPS; turn += 1) {
      await beside();
      await piece();
    }
    const was = before[name];
    let ratio = await ratioOf(piece, beside);
    for (let attempt = 1; attempt < ATTEMPTS; attempt += 1) {
      if (was === undefined || ratio <= was * SLOWER_MAX) break;
      ratio = Math.min(ratio, await ratioOf(piece, beside));
    }
    const referenceMs = await shortestOf(beside);
    ratios[name] = Number(ratio.toFixed(3));
    const change = was === undefined ? undefined : ratio / was;
    const isOver = change !== undefined && change > SLOWER_MAX;
    isSlower ||= isOver;
    const told = change === undefined ? "nothing to compare with" : `${change.toFixed(2)} x`;
    const tookMs = (ratio * referenceMs).toFixed(2);
    const figures = `${ratio.toFixed(3).padStart(7)}${tookMs.padStart(8)} ms`;
    console.log(`${name.padEnd(12)}${figures}  ${told}${isOver ? " SLOWER" : ""}`);
  }
  return { ratios, isSlower };
}

const RUN = program({
  options: { save: onOff("make these ratios the baseline for this version of Node.js") },
  run: async ({ save }) => {
    const version = process.versions.node.split(".")[0] ?? "";
    const stored = existsSync(BASELINE)
      ? baselineSchema.parse(JSON.parse(readFileSync(BASELINE, "utf8")))
      : {};
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-micro-"));
    try {
      console.log(`times of a loop that never changes, and of what Node ${version} took before`);
      const { ratios, isSlower } = await measure(directory, stored[version] ?? {});
      if (!save) return isSlower ? 1 : 0;
      const all = { ...stored, [version]: ratios };
      writeFileSync(BASELINE, `${JSON.stringify(all, undefined, 2)}\n`);
      console.log(`saved in ${BASELINE}`);
      return 0;
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
});

const title = { command: "npm run bench -- --micro", about: "the parts of the hot path" };
process.exit(await RUN.start(title, process.argv.slice(2)));
