/**
 * Imports and exports many keys with the command line, and compares them. Prints how much that
 * delays the writes of other clients.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream, createWriteStream, openSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import type { KvClient } from "../../../clients/index.ts";
import { count, program } from "../../../loadtest/options.ts";
import { Bystander } from "../support/bystander/bystander.ts";
import { clientOf, serverScript, withCluster } from "../support/cluster-process.ts";
import { quantile } from "./losses/report.ts";

const WRITES_PER_SECOND = 100;
const KEYS_WRITTEN = 1_000;
const WARM_UP = 10_000;
const LINES_AT_ONCE = 1_000;
const LOOK_MS = 250;
const PREFIX = "bulk/";

const exported = z.object({ key: z.string(), value: z.string() });

/** Returns a line as `export` prints it, without the fields that only the store can know. */
function lineOf(number: number): string {
  const key = `${PREFIX}${String(number).padStart(9, "0")}`;
  return JSON.stringify({ key, value: `${number} `.repeat(10) });
}

function* linesOf(keys: number): Generator<string> {
  for (let first = 0; first < keys; first += LINES_AT_ONCE) {
    const count = Math.min(LINES_AT_ONCE, keys - first);
    yield Array.from({ length: count }, (_, at) => `${lineOf(first + at)}\n`).join("");
  }
}

/**
 * Writes at a constant rate until `work` is done. Resolves with the latency of each write, measured
 * from its due time.
 */
async function writeBeside(kv: KvClient, work: Promise<unknown>): Promise<readonly number[]> {
  const bystander = new Bystander();
  bystander.repeatAtRate(
    (n) => kv.put(`beside/${n % KEYS_WRITTEN}`, "x"),
    1_000 / WRITES_PER_SECOND,
  );
  await Promise.allSettled([work]);
  const { latenciesMs, errors } = await bystander.stop();
  await work;
  assert.deepEqual(errors, []);
  return latenciesMs;
}

interface Files {
  readonly input?: string;
  readonly output?: string;
}

/** Runs the command. Resolves with its peak memory in MiB. */
async function run(args: readonly string[], { input, output }: Files): Promise<number> {
  const stdin = input === undefined ? "ignore" : openSync(input, "r");
  const stdout = output === undefined ? "ignore" : openSync(output, "w");
  const command = spawn(process.execPath, [serverScript(), ...args], {
    stdio: [stdin, stdout, "inherit"],
  });
  const closed = once(command, "close");
  let peakKib = 0;
  while (command.exitCode === null && command.signalCode === null) {
    peakKib = Math.max(peakKib, peakOf(command.pid));
    await Promise.race([closed, sleep(LOOK_MS)]);
  }
  if (command.exitCode !== 0) throw new Error(`${args[0]} ended with code ${command.exitCode}`);
  return peakKib / 1024;
}

/** Returns 0 if the process has just ended. */
function peakOf(pid: number | undefined): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return Number(/^VmHWM:\s+(\d+)/mu.exec(status)?.[1] ?? 0);
  } catch {
    return 0;
  }
}

async function assertSame(path: string, keys: number): Promise<void> {
  let number = 0;
  for await (const line of createInterface({ input: createReadStream(path) })) {
    const { key, value } = exported.parse(JSON.parse(line));
    if (JSON.stringify({ key, value }) !== lineOf(number)) {
      throw new Error(`line ${number + 1} is not what was imported: ${line}`);
    }
    number += 1;
  }
  if (number !== keys) throw new Error(`${number} keys came out of ${keys}`);
}

function row(what: string, latenciesMs: readonly number[], rest: string): void {
  const figures = [0.5, 0.99, 1].map((share) => quantile(latenciesMs, share).toFixed(1));
  const padded = [String(latenciesMs.length), ...figures].map((text) => text.padStart(8)).join("");
  console.log(`${what.padEnd(10)}${padded}  ${rest}`);
}

async function measure(kv: KvClient, home: string, keys: number, seconds: number) {
  const input = join(home, "in.ndjson");
  const output = join(home, "out.ndjson");
  await pipeline(Readable.from(linesOf(keys)), createWriteStream(input));
  const nodes = ["--endpoint", kv.endpoints.join(), "--timeout", "60000"];
  // After this, the code is compiled in the client and the nodes.
  for (let n = 0; n < WARM_UP; n += WRITES_PER_SECOND) {
    const writes = Array.from({ length: WRITES_PER_SECOND }, (_, at) => kv.put(`warm/${at}`, "x"));
    await Promise.all(writes);
  }
  console.log("            writes     p50     p99     max  in ms");
  const rest = async () => {
    const latenciesMs = await writeBeside(kv, sleep(seconds * 1_000));
    row("usual", latenciesMs, "");
    return latenciesMs;
  };
  const move = async (name: string, args: readonly string[], files: Files) => {
    const beginMs = performance.now();
    const moved = run([name, ...args, ...nodes], files);
    const latenciesMs = await writeBeside(kv, moved);
    const tookS = (performance.now() - beginMs) / 1_000;
    const peak = `${(await moved).toFixed(0)} MiB at most`;
    row(name, latenciesMs, `${keys} keys in ${tookS.toFixed(1)} s, ${peak}`);
    return latenciesMs;
  };
  const before = await rest();
  const importing = await move("import", [], { input });
  const between = await rest();
  const exporting = await move("export", [PREFIX], { output });
  const after = await rest();
  await assertSame(output, keys);
  // The comparison uses the measurements just before and after, because the speed of a shared
  // machine varies.
  const times = (during: readonly number[], usual: readonly number[]): string =>
    (quantile(during, 0.99) / quantile(usual, 0.99)).toFixed(2);
  console.log("each key came out as it went in");
  console.log(
    `p99 beside the import: ${times(importing, [...before, ...between])} times the usual`,
  );
  console.log(`p99 beside the export: ${times(exporting, [...between, ...after])} times the usual`);
}

export const RUN = program({
  details:
    "Ends with code 1 when a key comes out as another than it went in, or when a " +
    "write of another client fails. The delays are only printed.",
  options: {
    keys: count("keys that are moved", 1_000_000),
    seconds: count("how long the usual delay is measured each time", 20),
  },
  run: async ({ keys, seconds }) => {
    const home = await mkdtemp(join(tmpdir(), "raft-kv-bulk-"));
    try {
      await withCluster({ nodes: 3 }, async (cluster) => {
        const kv = clientOf(cluster);
        await measure(kv, home, keys, seconds);
        await kv.close();
      });
    } finally {
      await rm(home, { recursive: true, force: true });
    }
    return 0;
  },
});
