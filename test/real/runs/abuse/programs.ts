/**
 * The ways in which a client can overload a node without breaking any rule of HTTP. Each program
 * does more than one client should, but less than its connections allow.
 */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { Target } from "./target.ts";

export interface Program {
  readonly name: string;
  /** Writes the data that the program needs, before the measurement. */
  readonly prepare?: (target: Target) => Promise<void>;
  readonly run: (target: Target) => Promise<void>;
}

const VALUE_BYTES = 1024 * 1024 - 16;
const HOLD_MS = 8_000;
const MINUTE_MS = 60_000;
/** Faster than users would open connections, but slow enough to leave CPU time for the nodes. */
const OPENED_AT_ONCE = 20;
const OPEN_EVERY_MS = 20;

async function put(target: Target, key: string, body: string, type = "text/plain"): Promise<void> {
  const headers = { "Content-Type": type };
  const response = await fetch(`${target.url}/v1/kv/${key}`, { method: "PUT", headers, body });
  await response.arrayBuffer();
}

/** Sends all requests at once. A refusal is a valid answer. */
async function getAll(target: Target, path: string, count: number): Promise<void> {
  await Promise.all(
    Array.from({ length: count }, async () => {
      const response = await fetch(`${target.url}${path}`);
      await response.arrayBuffer();
    }),
  );
}

async function fillPage(target: Target, byte: string): Promise<void> {
  for (let key = 0; key < 4; key += 1) await put(target, `pg/${key}`, byte.repeat(VALUE_BYTES));
}

/** Opens connections that send `text` and then nothing until they are closed here. */
async function hold(target: Target, count: number, text: string): Promise<void> {
  // Each socket would get its own copy of a string, and filling that memory takes CPU time.
  const bytes = Buffer.from(text);
  const sockets: Socket[] = [];
  for (let opened = 0; opened < count; opened += 1) {
    const socket = target.connect(() => socket.write(bytes));
    socket.pause();
    sockets.push(socket);
  }
  await pause(HOLD_MS);
  for (const socket of sockets) socket.destroy();
}

/**
 * Keeps this many connections open for a minute. Each is reopened some time after the node has
 * closed it.
 */
async function keepOpen(count: number, againMs: number, connect: () => Socket): Promise<void> {
  const sockets = new Set<Socket>();
  let isOver = false;
  const open = (): void => {
    if (isOver) return;
    const socket = connect();
    sockets.add(socket);
    socket.resume();
    socket.once("close", () => {
      sockets.delete(socket);
      setTimeout(open, againMs);
    });
  };
  for (let opened = 0; opened < count; opened += OPENED_AT_ONCE) {
    for (let one = 0; one < OPENED_AT_ONCE; one += 1) open();
    await pause(OPEN_EVERY_MS);
  }
  await pause(MINUTE_MS);
  isOver = true;
  for (const socket of sockets) socket.destroy();
}

/** Sends headers that never end, with one byte per second. */
function dawdle(socket: Socket): void {
  socket.write("GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nX: ");
  const timer = setInterval(() => socket.write("x"), 1_000);
  socket.once("close", () => clearInterval(timer));
}

function get(path: string, header = ""): string {
  return `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${header}\r\n`;
}

export const PROGRAMS: readonly Program[] = [
  {
    name: "10 pages of 4 MiB at once",
    prepare: (target) => fillPage(target, "a"),
    run: async (target) => {
      for (let round = 0; round < 5; round += 1) await getAll(target, "/v1/kv?prefix=pg/", 10);
    },
  },
  {
    name: "10 pages that need escapes",
    prepare: (target) => fillPage(target, "\u0001"),
    run: async (target) => {
      for (let round = 0; round < 5; round += 1) await getAll(target, "/v1/kv?prefix=pg/", 10);
    },
  },
  {
    name: "50 values that need escapes",
    prepare: (target) => fillPage(target, "\u0001"),
    run: async (target) => {
      for (let round = 0; round < 3; round += 1) await getAll(target, "/v1/kv/pg/1", 50);
    },
  },
  {
    name: "50 lists of 10,000 keys",
    prepare: async (target) => {
      const value = "x".repeat(100);
      for (let key = 0; key < 10_000; key += 100) {
        const keys = Array.from({ length: 100 }, (_, at) => `l/${key + at}`);
        await Promise.all(keys.map((each) => put(target, each, value)));
      }
    },
    run: async (target) => {
      await getAll(target, "/v1/kv?prefix=l/&limit=10000", 50);
      await getAll(target, "/v1/kv?prefix=l/&limit=10000&keys=true", 50);
    },
  },
  {
    name: "250 answers that nobody reads",
    prepare: (target) => fillPage(target, "a"),
    run: (target) => hold(target, 250, get("/v1/kv?prefix=pg/")),
  },
  {
    name: "250 values that nobody reads",
    prepare: (target) => fillPage(target, "a"),
    run: (target) => hold(target, 250, get("/v1/kv/pg/1")),
  },
  {
    name: "200 pipelines that wait",
    run: (target) => {
      const far = "minRevision=9007199254740991";
      const fat = get(`/v1/kv/${"k".repeat(7_900)}?${far}`, `X: ${"a".repeat(7_900)}\r\n`);
      return hold(target, 200, get(`/v1/kv/l?${far}`) + fat.repeat(255));
    },
  },
  {
    name: "50 hostile bodies of JSON",
    run: async (target) => {
      const bodies = [
        `[${"{},".repeat(340_000)}{}]`,
        `[${"1,".repeat(500_000)}`,
        "[".repeat(1_000_000),
      ];
      const type = "application/json";
      await Promise.all(
        Array.from({ length: 50 }, (_, at) => put(target, `j/${at}`, bodies[at % 3] ?? "", type)),
      );
    },
  },
  {
    name: "1,000 headers that never end",
    run: (target) => keepOpen(1_000, 1_000, () => target.connect(dawdle)),
  },
  {
    name: "10,000 connections at rest",
    run: (target) => keepOpen(10_000, 10_000, () => target.open()),
  },
];
