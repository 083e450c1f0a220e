/** Writes many keys at a time over the Redis port of a node, to create a large state. */
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { keyName } from "./key-space.ts";

const IN_FLIGHT_MAX = 2_000;
const IN_FLIGHT_BYTES_MAX = 8 * 1024 * 1024;
/** The share of the allowed requests in flight that one write to the socket contains. */
const SENT_TOGETHER_SHARE = 0.25;
const LINE_END = 10;
const MINUS = 45;
/** How long to repeat writes that the cluster refuses. */
const PATIENCE_MS = 60_000;
const AGAIN_MS = 100;

export interface RedisWrites {
  /** `host:port`. */
  readonly address: string;
  readonly count: number;
  /** Without a value, the keys are deleted. */
  readonly valueBytes: number | undefined;
  /** How many writes may be unanswered. By default, enough to keep a node busy. */
  readonly inFlight?: number;
  /** Returns the key of the nth write, in ASCII. By default, every write has another key. */
  readonly keyOf?: (n: number) => string;
}

/** Returns writes per second. Repeats refused writes, for example those during an election. */
export async function writeByRedis(writes: RedisWrites): Promise<number> {
  const startedMs = performance.now();
  let refused = await writeOnce(writes);
  const deadlineMs = performance.now() + PATIENCE_MS;
  while (refused.length > 0) {
    if (performance.now() > deadlineMs) throw new Error(`${refused.length} writes are refused`);
    await sleep(AGAIN_MS);
    const left = refused;
    const keyOf = (n: number): string => (writes.keyOf ?? keyName)(left[n] ?? 0);
    const again = await writeOnce({ ...writes, count: left.length, keyOf });
    refused = again.map((n) => left[n] ?? 0);
  }
  return writes.count / ((performance.now() - startedMs) / 1000);
}

/**
 * Returns the numbers of the refused writes. Each reply is a line, and they have the order of the
 * requests.
 */
async function writeOnce(writes: RedisWrites): Promise<readonly number[]> {
  const { address, count, valueBytes, inFlight = IN_FLIGHT_MAX, keyOf = keyName } = writes;
  const [before, after] =
    valueBytes === undefined
      ? [`*2\r\n${bulk("DEL")}`, ""]
      : [`*3\r\n${bulk("SET")}`, bulk("v".repeat(valueBytes))];
  const inFlightMax = Math.min(inFlight, Math.ceil(IN_FLIGHT_BYTES_MAX / (after.length + 1)));
  const together = Math.ceil(inFlightMax * SENT_TOGETHER_SHARE);
  const [host = "", port = ""] = address.split(":");
  const refused: number[] = [];
  await new Promise<void>((resolve, reject) => {
    const socket = connect(Number(port), host);
    let sent = 0;
    let answered = 0;
    let last = LINE_END;
    const send = (): void => {
      while (sent < count && sent - answered < inFlightMax) {
        let text = "";
        for (const end = Math.min(sent + together, count); sent < end; sent += 1) {
          text += before + bulk(keyOf(sent)) + after;
        }
        socket.write(text, "latin1");
      }
    };
    socket.once("connect", send);
    socket.once("error", reject);
    socket.once("close", () => reject(new Error(`${address} closed after ${answered} writes`)));
    socket.on("data", (bytes) => {
      for (const byte of bytes) {
        if (byte === MINUS && last === LINE_END) refused.push(answered);
        if (byte === LINE_END) answered += 1;
        last = byte;
      }
      if (answered < count) send();
      else {
        resolve();
        socket.destroy();
      }
    });
  });
  return refused;
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}
