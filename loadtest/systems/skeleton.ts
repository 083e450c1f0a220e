/**
 * The skeleton: the minimum that a replicated, durable store must do for a write. A leader
 * writes the requests of a turn to its file and sends them to two followers, which write them to
 * theirs. It answers when two of the three have done so. There are no terms, indexes, checksums or
 * recovery, so the difference to a node is the cost of correctness.
 *
 * The format of a turn: length 4, number 4, then for each write: key length 2, value length 4, key,
 * value. A follower answers with the number.
 */
import { constants, openSync, write, writeSync } from "node:fs";
import { connect, createServer } from "node:net";
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { keyName } from "../loads/key-space.ts";
import { serveRedis } from "./skeleton-resp.ts";

const FILE_BYTES = 64 * 1024 * 1024;
const PAGE_BYTES = 4096;
const HEADER_BYTES = 8;
const WRITE_HEADER_BYTES = 6;
const ACKNOWLEDGEMENT_BYTES = 4;
const MAJORITY = 2;
/** The leader collects the requests of the next turn while this many are in progress. */
const TURNS_UNDER_WAY_MAX = 2;

/**
 * A preallocated file, which is overwritten from the start when it is full. Each write is durable
 * when it returns.
 */
class SkeletonFile {
  readonly #descriptor: number;
  #at = 0;

  constructor(path: string) {
    const { O_CREAT, O_RDWR, O_DSYNC } = constants;
    this.#descriptor = openSync(path, O_CREAT | O_RDWR | O_DSYNC);
    const zeros = Buffer.alloc(FILE_BYTES / 64);
    for (let at = 0; at < FILE_BYTES; at += zeros.length) {
      writeSync(this.#descriptor, zeros, 0, zeros.length, at);
    }
  }

  append(bytes: Buffer, done: () => void): void {
    const pages = Buffer.alloc(Math.ceil(bytes.length / PAGE_BYTES) * PAGE_BYTES);
    bytes.copy(pages);
    if (this.#at + pages.length > FILE_BYTES) this.#at = 0;
    const at = this.#at;
    this.#at += pages.length;
    write(this.#descriptor, pages, 0, pages.length, at, (error) => {
      if (error !== null) throw error;
      done();
    });
  }
}

type Values = Map<string, string>;

export function runSkeletonFollower(port: number, path: string): void {
  const file = new SkeletonFile(path);
  const values: Values = new Map();
  const waiting: { readonly turn: Buffer; readonly acknowledge: () => void }[] = [];
  let isWriting = false;
  const next = (): void => {
    if (isWriting || waiting.length === 0) return;
    isWriting = true;
    const taken = waiting.splice(0);
    file.append(Buffer.concat(taken.map(({ turn }) => turn)), () => {
      isWriting = false;
      for (const { turn, acknowledge } of taken) {
        apply(values, turn);
        acknowledge();
      }
      next();
    });
  };
  createServer({ noDelay: true }, (socket) => {
    eachTurn(socket, (turn) => {
      const number = Buffer.from(turn.subarray(4, HEADER_BYTES));
      waiting.push({ turn, acknowledge: () => socket.write(number) });
      next();
    });
  }).listen(port, "127.0.0.1", () => process.send?.("ready"));
  process.on("disconnect", () => process.exit(0));
}

function eachTurn(
  socket: { on(event: "data", run: (bytes: Buffer) => void): unknown },
  see: (turn: Buffer) => void,
): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.on("data", (bytes) => {
    rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
    while (rest.length >= HEADER_BYTES && rest.length >= rest.readUInt32LE(0)) {
      const length = rest.readUInt32LE(0);
      see(rest.subarray(0, length));
      rest = rest.subarray(length);
    }
  });
}

function apply(values: Values, turn: Buffer): void {
  for (let at = HEADER_BYTES; at < turn.length; ) {
    const keyAt = at + WRITE_HEADER_BYTES;
    const valueAt = keyAt + turn.readUInt16LE(at);
    const end = valueAt + turn.readUInt32LE(at + 2);
    values.set(turn.toString("latin1", keyAt, valueAt), turn.toString("latin1", valueAt, end));
    at = end;
  }
}

interface Write {
  readonly key: string;
  readonly value: Buffer;
  readonly done: () => void;
}

class SkeletonLeader {
  readonly values: Values = new Map();
  readonly #file: SkeletonFile;
  readonly #followers: readonly { write(bytes: Buffer): unknown }[];
  readonly #underWay = new Map<number, { confirmed: number; readonly turn: Buffer }>();
  readonly #answers = new Map<number, readonly Write[]>();
  #gathered: Write[] = [];
  #isAsked = false;
  #number = 0;

  constructor(path: string, followerPorts: readonly number[]) {
    this.#file = new SkeletonFile(path);
    this.#followers = followerPorts.map((port) => {
      const socket = connect({ port, host: "127.0.0.1", noDelay: true });
      let rest: Buffer = Buffer.alloc(0);
      socket.on("data", (bytes) => {
        rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
        let at = 0;
        for (; at + ACKNOWLEDGEMENT_BYTES <= rest.length; at += ACKNOWLEDGEMENT_BYTES) {
          this.#confirm(rest.readUInt32LE(at));
        }
        rest = rest.subarray(at);
      });
      return socket;
    });
  }

  put(write: Write): void {
    this.#gathered.push(write);
    this.#ask();
  }

  #ask(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    setImmediate(() => {
      this.#isAsked = false;
      this.#turn();
    });
  }

  #turn(): void {
    if (this.#gathered.length === 0 || this.#answers.size >= TURNS_UNDER_WAY_MAX) return;
    const writes = this.#gathered;
    this.#gathered = [];
    this.#number += 1;
    const number = this.#number;
    const turn = encodeTurn(number, writes);
    this.#underWay.set(number, { confirmed: 0, turn });
    this.#answers.set(number, writes);
    for (const follower of this.#followers) follower.write(turn);
    this.#file.append(turn, () => this.#confirm(number));
  }

  /** The turn is already complete when its third confirmation arrives. */
  #confirm(number: number): void {
    const turn = this.#underWay.get(number);
    if (turn === undefined) return;
    turn.confirmed += 1;
    if (turn.confirmed < MAJORITY) return;
    this.#underWay.delete(number);
    apply(this.values, turn.turn);
    for (const { done } of this.#answers.get(number) ?? []) done();
    this.#answers.delete(number);
    if (this.#gathered.length > 0) this.#ask();
  }
}

function encodeTurn(number: number, writes: readonly Write[]): Buffer {
  let length = HEADER_BYTES;
  for (const { key, value } of writes) length += WRITE_HEADER_BYTES + key.length + value.length;
  const turn = Buffer.allocUnsafe(length);
  turn.writeUInt32LE(length, 0);
  turn.writeUInt32LE(number, 4);
  let at = HEADER_BYTES;
  for (const { key, value } of writes) {
    turn.writeUInt16LE(key.length, at);
    turn.writeUInt32LE(value.length, at + 2);
    turn.write(key, at + WRITE_HEADER_BYTES, "latin1");
    value.copy(turn, at + WRITE_HEADER_BYTES + key.length);
    at += WRITE_HEADER_BYTES + key.length + value.length;
  }
  return turn;
}

/** Serves a node's paths for single keys with Hono, with responses as long as a node's. */
export function runSkeletonLeader(
  port: number,
  redisPort: number,
  path: string,
  followerPorts: readonly number[],
): void {
  const leader = new SkeletonLeader(path, followerPorts);
  const stamp = { key: keyName(0), revision: 123_456, createRevision: 12_345, version: 12 };
  const app = new Hono();
  app.put("/v1/kv/:key", async (c) => {
    const key = c.req.param("key");
    const value = Buffer.from(await c.req.text());
    await new Promise<void>((done) => leader.put({ key, value, done }));
    return c.json(stamp);
  });
  app.get("/v1/kv/:key", (c) => {
    const value = leader.values.get(c.req.param("key")) ?? "";
    return c.json({ ...stamp, value, type: "text" });
  });
  serveRedis(redisPort, leader);
  serve({ fetch: app.fetch, hostname: "127.0.0.1", port });
  process.on("disconnect", () => process.exit(0));
}
