/**
 * The parts of the work for each command in a node, which are measured separately and without a
 * network or disk. One call takes some milliseconds.
 */
import * as fs from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type Clock, type CommandEntry, encodeCommands } from "../../raft/index.ts";
import { CommandParser } from "../../server/api/resp/wire/parser.ts";
import { decodeCommand } from "../../server/kv/2-commands/command/command-decoder.ts";
import {
  encodePut,
  FEATURE_LEVEL_MAX,
  KvStateMachine,
  recordToJson,
} from "../../server/kv/index.ts";
import { NodeFileSystem, openStorage } from "../../storage/index.ts";
import { etcdActivity, httpActivity, redisActivity } from "./activity.ts";

/** The number of repetitions in a call. */
const TIMES = 2_000;
const KEYS = 10_000;
const COMMANDS_AT_ONCE = 50;
/** One write has many commands, because a single one would be too short to measure. */
const WRITES = 1_000;
const VALUE = Buffer.from("a value of 24 characters");
const SEGMENT_BYTES = 64 * 1024 * 1024;

export type Piece = () => void | Promise<void>;

function keyAt(index: number): string {
  return `key:${String((index * 7_919) % KEYS).padStart(12, "0")}`;
}

/**
 * The reference for all other parts. It uses strings, bytes, objects and a map in roughly the
 * proportions of a server, but no code of this project. It must never change, because all stored
 * ratios depend on it.
 */
export function reference(): Piece {
  const found = new Map<string, { readonly text: string; readonly sum: number }>();
  const buffer = Buffer.alloc(64);
  return () => {
    for (let index = 0; index < 4 * TIMES; index += 1) {
      const key = `key:${(index * 7_919) % KEYS}`;
      const length = buffer.write(key, "latin1");
      const text = buffer.toString("latin1", 4, length);
      found.set(key, { text, sum: crc32(buffer.subarray(0, length)) });
    }
  };
}

function parser(): Piece {
  const limits = { argumentsMax: 1_024, bulkBytesMax: 65_536, commandBytesMax: 1_048_576 };
  const commands = new CommandParser(() => limits);
  const texts = Array.from({ length: 16 }, (_, at) => {
    return `*3\r\n$3\r\nSET\r\n$16\r\n${keyAt(at)}\r\n$${VALUE.length}\r\n${VALUE}\r\n`;
  });
  const chunk = Buffer.from(texts.join(""), "latin1");
  return () => {
    for (let left = TIMES; left > 0; left -= texts.length) {
      commands.push(chunk);
      let parsed = commands.next();
      while (parsed.kind === "command") parsed = commands.next();
      if (parsed.kind !== "more") throw new Error(`the parser said ${parsed.kind}`);
    }
  };
}

function put(index: number): Uint8Array {
  return encodePut({ key: keyAt(index), value: VALUE, type: "text" });
}

function command(): Piece {
  return () => {
    for (let index = 0; index < TIMES; index += 1) {
      const { kind } = decodeCommand(put(index));
      if (kind === "malformed") throw new Error("a command was not read back");
    }
  };
}

function entryAt(index: number): CommandEntry {
  const commands = Array.from({ length: COMMANDS_AT_ONCE }, (_, at) => put(index + at));
  const data = encodeCommands(commands, 0);
  return { type: "command", group: 0, term: 1, index, time: 1_000, data };
}

function machineWithKeys(): KvStateMachine {
  const machine = new KvStateMachine();
  const place = { group: 0, term: 1, index: 1, time: 1_000 };
  machine.apply([{ ...place, type: "feature-level", level: FEATURE_LEVEL_MAX }], () => {});
  for (let index = 0; index < KEYS; index += COMMANDS_AT_ONCE) {
    machine.apply([entryAt(index + 2)], () => {});
  }
  return machine;
}

function apply(): Piece {
  const machine = machineWithKeys();
  let index = KEYS;
  return () => {
    let answers = 0;
    for (let left = TIMES; left > 0; left -= COMMANDS_AT_ONCE) {
      index += COMMANDS_AT_ONCE;
      machine.apply([entryAt(index)], () => {
        answers += 1;
      });
    }
    if (answers !== TIMES) throw new Error(`${answers} answers to ${TIMES} commands`);
  };
}

function read(): Piece {
  const machine = machineWithKeys();
  return () => {
    let length = 0;
    for (let index = 0; index < TIMES; index += 1) {
      const key = keyAt(index);
      const record = machine.reader.get(key);
      if (record === undefined) throw new Error(`${key} is not there`);
      length += recordToJson(key, record).length;
    }
    if (length < TIMES * VALUE.length) throw new Error("records without their values");
  };
}

/** Timers never fire, because nothing here needs one. */
const CLOCK: Clock = {
  now: () => 0,
  every: () => ({ cancel: () => {} }),
  after: () => ({ cancel: () => {} }),
  soon: (run) => void setImmediate(run),
};

/** Measures an append without the disk write, which completes immediately and has no effect. */
function append(directory: string): Piece {
  const write: typeof fs.write = Object.assign(
    (...given: readonly unknown[]) => {
      const [, , , length] = given;
      const done = given.at(-1);
      if (typeof done === "function") process.nextTick(done, null, length);
    },
    { __promisify__: fs.write.__promisify__ },
  );
  const storage = openStorage({
    directory: join(directory, "data"),
    fileSystem: new NodeFileSystem({ ...fs, write }),
    clock: CLOCK,
    clusterId: "micro",
    nodeId: 1,
    mintIncarnation: () => 1,
    onFailure: (error) => {
      throw error;
    },
    segmentBytes: [SEGMENT_BYTES],
  });
  const entry = entryAt(1);
  let index = 0;
  const persist = (): Promise<void> =>
    new Promise((resolve) => {
      index += 1;
      const hardState = index === 1 ? { term: 1, vote: 1, commitIndex: 0 } : undefined;
      const entries = [{ ...entry, index }];
      storage.persist({ hardState, mustSyncHardState: index === 1, entries }, resolve);
    });
  return async () => {
    for (let left = WRITES; left > 0; left -= 1) await persist();
  };
}

/** The log is created in `directory`. */
export function pieces(directory: string): ReadonlyMap<string, Piece> {
  return new Map<string, Piece>([
    ["parser", parser()],
    ["command", command()],
    ["append", append(directory)],
    ["apply", apply()],
    ["read", read()],
    ["count-http", httpActivity(TIMES)],
    ["count-redis", redisActivity(TIMES, 1)],
    ["count-piped", redisActivity(TIMES, COMMANDS_AT_ONCE)],
    ["count-etcd", etcdActivity(TIMES)],
    ["audit-etcd", etcdActivity(TIMES / 10, join(directory, "audit.log"))],
  ]);
}
