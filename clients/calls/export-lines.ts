/**
 * Exports all records of a range as lines of JSON, as they were at one revision. The bytes of the
 * node are passed on unchanged, so that nothing is lost and little is kept in memory. If the
 * connection is lost, another node continues after the last complete line.
 */

import type { ClientClock } from "../clock.ts";
import { object } from "../contract/schema.ts";
import { compactedBodySchema, errorBodySchema, keyFields } from "../contract.ts";
import { decode, decodeKey } from "../encoding/decode.ts";
import { afterKey, type Key, KV_PATH, keyBytes, withQuery } from "../encoding/key.ts";
import { decimal } from "../encoding/request-options.ts";
import { CompactedError, InvalidArgumentError, UnexpectedResponseError } from "../errors.ts";
import type { ExportOptions, ListOptions, Range } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { StreamReader } from "../transport/http-try.ts";
import { readWithin } from "../transport/read-within.ts";
import { countCollections } from "./strings-only.ts";

interface Lines {
  /** Complete lines with their line ends. */
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly lastKey: Key;
}

export interface ExportedLines extends Lines {
  /** The revision of all lines of the export. */
  readonly revision: number;
}

const HEADERS = { accept: "application/x-ndjson" };
const LINE_END = 0x0a;
/** Failures in a row, without a line between them. */
const BROKEN_MAX = 5;

const keySchema = object(keyFields);
const decoder = new TextDecoder();

export async function* exportLines(
  caller: ClusterCaller,
  revision: number,
  { prefix, start, end, after, timeoutMs, timeout, signal, stringsOnly = false }: ExportOptions,
): AsyncGenerator<ExportedLines, void, undefined> {
  const calls = { timeoutMs, timeout, signal };
  if (!stringsOnly) await requireStrings(caller, { prefix, start, end, revision, ...calls });
  const behind = (key: Key): Range => ({ start: afterKey(key), end: end ?? endOf(prefix) });
  let range: Range = after === undefined ? { prefix, start, end } : behind(after);
  for (let broken = 0; broken < BROKEN_MAX; broken += 1) {
    const path = withQuery(KV_PATH, [...Object.entries(range), ["revision", decimal(revision)]]);
    const reader = await caller.open(path, HEADERS, calls);
    const lines = wholeLines(reader, caller.clock);
    for (let next = await lines.next(); ; next = await lines.next()) {
      if (next.done === true && next.value === "whole") return;
      if (next.done === true) break;
      broken = 0;
      range = behind(next.value.lastKey);
      yield { ...next.value, revision };
    }
  }
  throw new UnexpectedResponseError("the connection was lost repeatedly", {
    outcome: "not_applied",
  });
}

/** Refuses if the range has data that lists and exports lack. */
async function requireStrings(caller: ClusterCaller, range: ListOptions): Promise<void> {
  const collections = await countCollections(caller, range);
  if (collections === 0) return;
  const some = collections === 1 ? "1 key has" : `${collections} keys have`;
  throw new InvalidArgumentError(
    `${some} a hash, a list or a set, which lines of JSON cannot contain; a backup has everything`,
  );
}

/** Returns the end of the keys with this prefix; undefined if there is none. */
function endOf(prefix: Key | undefined): Uint8Array | undefined {
  const bytes = prefix === undefined ? new Uint8Array() : Uint8Array.from(keyBytes(prefix));
  const last = bytes.findLastIndex((byte) => byte < 0xff);
  if (last === -1) return undefined;
  const end = bytes.slice(0, last + 1);
  end[last] = (end[last] ?? 0) + 1;
  return end;
}

async function* wholeLines(
  reader: StreamReader,
  clock: ClientClock,
): AsyncGenerator<Lines, "whole" | "broken", undefined> {
  const rest: Uint8Array[] = [];
  try {
    for (;;) {
      const bytes = await readWithin(reader, clock);
      if (bytes === "broken") return bytes;
      // An incomplete line at the end means that the connection was lost.
      if (bytes === undefined) return rest.length === 0 ? "whole" : "broken";
      const end = bytes.lastIndexOf(LINE_END) + 1;
      if (end > 0) {
        const lines = joined([...rest.splice(0), bytes.subarray(0, end)]);
        const found = linesIn(lines);
        if (found !== undefined) yield found;
      }
      if (end < bytes.length) rest.push(bytes.slice(end));
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}

/** Returns undefined if there is only the line that explains why the export ended. */
function linesIn(bytes: Uint8Array): Lines | undefined {
  let count = 0;
  for (let at = bytes.indexOf(LINE_END); at !== -1; at = bytes.indexOf(LINE_END, at + 1)) {
    count += 1;
  }
  const lastStart = bytes.lastIndexOf(LINE_END, bytes.length - 2) + 1;
  const last: unknown = JSON.parse(decoder.decode(bytes.subarray(lastStart)));
  if (!errorBodySchema.accepts(last)) {
    return { bytes, count, lastKey: decodeKey(decode(keySchema, last)) };
  }
  // The lines before it are dropped, too, and requested again.
  if (lastStart > 0) return linesIn(bytes.slice(0, lastStart));
  const { message } = last.error;
  const left = compactedBodySchema.accepts(last) ? last : {};
  throw new CompactedError(message, { outcome: "not_applied" }, left);
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const [first] = parts;
  if (first !== undefined && parts.length === 1) return first;
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
