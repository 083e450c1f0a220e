/**
 * Prints the cost of the store with a number of keys, for several checkouts of this project. They
 * are measured in alternation, so that other work on the machine affects all of them:
 *
 *     node --import tsx server/kv/testing/measure-store.ts KEYS [VALUE_BYTES] [CHECKOUT ...]
 *
 * Each checkout is bundled as for a release. Microseconds are the CPU time of the whole process per
 * operation, including the garbage collector's threads, as the median of the rounds. A tick applies
 * 100 commands, and its duration is wall-clock time. Each checkout uses its latest feature level,
 * with its history.
 */
import { execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { CommandEntry } from "../../../raft/index.ts";
import type { KvStateMachine } from "../index.ts";

const ROUNDS = 5;
const OPERATIONS_MAX = 100_000;
const PER_TICK = 100;
const LISTED = 1_000;
const HERE = fileURLToPath(new URL("../../..", import.meta.url));

type Figures = Readonly<Record<string, number>>;

/** The phases that a child process runs on request, in this order. */
type Phases = Readonly<Record<string, () => Figures>>;

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

/** Returns the CPU time per operation. */
function microseconds(count: number, work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

async function bundled(checkout: string): Promise<typeof import("../index.ts")> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-store-"));
  const outfile = join(directory, "kv.cjs");
  const options = ["--bundle", "--platform=node", "--target=node20", "--log-level=warning"];
  const entry = join(checkout, "server/kv/index.ts");
  execFileSync(join(HERE, "node_modules/.bin/esbuild"), [
    entry,
    `--outfile=${outfile}`,
    ...options,
  ]);
  const module = await import(pathToFileURL(outfile).href);
  rmSync(directory, { recursive: true });
  return module;
}

async function phasesOf(checkout: string, keys: number, valueBytes: number): Promise<Phases> {
  const kv = await bundled(checkout);
  const operations = Math.min(keys, OPERATIONS_MAX);
  let machine = new kv.KvStateMachine();
  let index = 1;
  const place = { group: 0, term: 1, index, time: 1_000 };
  machine.apply([{ ...place, type: "feature-level", level: kv.FEATURE_LEVEL_MAX }], () => {});
  let dice = 12_345;
  const keyOf = (n: number): string => String(Math.imul(n, 0x9e3779b1) >>> 0).padStart(16, "0");
  const draw = (): string => {
    dice = (Math.imul(dice, 1_103_515_245) + 12_345) >>> 0;
    return keyOf(Math.floor((dice / 2 ** 32) * keys));
  };
  const value = Buffer.alloc(valueBytes, "v");
  const entryOf = (data: Buffer): CommandEntry => {
    index += 1;
    return { type: "command", group: 0, term: 1, index, time: 1_000 + index, data };
  };
  const put = (key: string): Buffer => kv.encodePut({ key, value, type: "text" });
  const remove = (key: string): Buffer => kv.encodeDelete({ key });
  /** Does the work of a leader's tick, which checkouts without history do not have. */
  const lead = (): void => {
    const [data] = [machine.wanted?.(1_000 + index) ?? []].flat();
    machine.tidy?.();
    if (data !== undefined) machine.apply([entryOf(Buffer.from(data))], () => {});
  };
  /**
   * Encodes and applies commands in ticks, as they would arrive. Only the time to apply them
   * counts.
   */
  const apply = (
    name: string,
    count: number,
    key: (n: number) => string,
    encode = put,
  ): Figures => {
    let longest = 0;
    let sum = 0;
    for (let from = 0; from < count; from += PER_TICK) {
      const entries = Array.from({ length: PER_TICK }, (_, n) => entryOf(encode(key(from + n))));
      const started = performance.now();
      sum += microseconds(count, () => {
        machine.apply(entries, () => {});
        lead();
      });
      longest = Math.max(longest, performance.now() - started);
    }
    return { [`${name} us`]: sum, [`${name} longest tick ms`]: longest };
  };
  return {
    insert: () => apply("insert", keys, keyOf),
    ...Object.fromEntries(
      Array.from({ length: ROUNDS }, (_, round) => [`round ${round}`, () => steady(apply, draw)]),
    ),
    memory: () => ({ "RSS MB": process.memoryUsage.rss() / 2 ** 20 }),
    restore: () => {
      const us = microseconds(keys, () => {
        machine = restored(machine, new kv.KvStateMachine());
      });
      return { "capture and restore us a key": us };
    },
  };

  function steady(write: typeof apply, key: () => string): Figures {
    const get = microseconds(operations, () => {
      for (let n = 0; n < operations; n += 1) machine.reader.get(key());
    });
    const list = microseconds(operations, () => {
      for (let n = 0; n < operations; n += LISTED) {
        machine.reader.list({ start: key(), end: undefined, limit: LISTED, bytesMax: 2 ** 30 });
      }
    });
    return {
      ...write("overwrite", operations, key),
      ...write("delete", operations, keyOf, remove),
      ...write("insert again", operations, keyOf),
      "get us": get,
      "list us a key": list,
    };
  }
}

function restored(from: KvStateMachine, to: KvStateMachine): KvStateMachine {
  const capture = from.capture();
  const restore = to.beginRestore();
  for (const chunk of capture.chunks()) restore.chunk(chunk);
  restore.end();
  capture.release();
  return to;
}

async function serve(checkout: string, keys: number, valueBytes: number): Promise<void> {
  const phases = await phasesOf(checkout, keys, valueBytes);
  process.on("message", (name) => process.send?.(phases[String(name)]?.()));
  process.send?.(Object.keys(phases));
}

async function compare(checkouts: readonly string[], args: readonly string[]): Promise<void> {
  const processes = checkouts.map((checkout) => {
    const child = fork(fileURLToPath(import.meta.url), ["--serve", checkout, ...args]);
    return { checkout, child, figures: new Map<string, number[]>() };
  });
  const [names = []] = await Promise.all(processes.map(({ child }) => firstMessage(child)));
  for (const name of names) {
    for (const { child, figures } of processes) {
      child.send(name);
      const [measured]: Figures[] = await once(child, "message");
      for (const [figure, value] of Object.entries(measured ?? {})) {
        figures.set(figure, [...(figures.get(figure) ?? []), value]);
      }
    }
  }
  for (const { child } of processes) child.disconnect();
  const rows = [...(processes[0]?.figures.keys() ?? [])].map((figure) => [
    figure,
    Object.fromEntries(
      processes.map(({ checkout, figures }) => [checkout, round(figures.get(figure) ?? [])]),
    ),
  ]);
  console.table(Object.fromEntries(rows));
}

async function firstMessage(child: ReturnType<typeof fork>): Promise<string[]> {
  const [names] = await once(child, "message");
  return names;
}

function round(values: readonly number[]): number {
  return Math.round(median(values) * 100) / 100;
}

const [first = "100000", second = "16", ...others] = process.argv.slice(2);
if (first === "--serve") await serve(second, Number(others[0]), Number(others[1]));
else await compare([HERE, ...others], [first, second]);
