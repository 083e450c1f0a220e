import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../clients/contract.ts";
import type { Entry } from "../../raft/index.ts";
import { ByteWriter, encodeEntry } from "../../storage/index.ts";
import { encodePut } from "../kv/index.ts";
import { encodeEnvelope, encodeMessage } from "../replica/peer/encoding/peer-codec.ts";
import { encodeForwardResults } from "../replica/peer/testing/all-results.ts";
import { COMMAND_BYTES_MAX, ENTRY_VALUE_BYTES_MAX, GATHERED_BYTES_MAX } from "./limits.ts";

const TEXT_MAX = "s".repeat(255);

/** Returns the largest possible command. */
function largestPut(): Buffer {
  return encodePut({
    key: "k".repeat(LIMITS.keyBytesMax),
    value: Buffer.alloc(ENTRY_VALUE_BYTES_MAX),
    type: "binary",
    session: { id: TEXT_MAX, sequence: 1, lowestUnanswered: 1 },
    principal: TEXT_MAX,
  });
}

function encodedEntry(index: number, data: Uint8Array): Entry {
  const entry: Entry = { type: "command", data, group: 0, term: 1, index, time: 3 };
  encodeEntry(entry, { term: 0, checksum: 0 });
  return entry;
}

test("the largest value fits a command, an entry and a frame", () => {
  const command = largestPut();
  assert.ok(command.length <= COMMAND_BYTES_MAX);
  const append = {
    kind: "append-entries",
    prevLogIndex: 0,
    prevLogTerm: 0,
    commitIndex: 0,
    entries: [encodedEntry(1, Buffer.alloc(GATHERED_BYTES_MAX)), encodedEntry(2, command)],
  } as const;
  const header = { group: 0, from: 1, to: 2, term: 1, isRecovering: false };
  assert.ok(encodeEnvelope(new ByteWriter(), { ...header, message: append }));
});

test("it fits the frames of forwarded writes and of their answers", () => {
  const value = "v".repeat(ENTRY_VALUE_BYTES_MAX);
  const numbers = {
    revision: 1,
    createRevision: 1,
    version: 1,
    lease: 0,
    expiresAt: 0,
    time: 0,
    principal: 0,
  };
  const record = (of: string) => ({ value: of, type: "text", ...numbers }) as const;
  const answer = (id: number, current: string) => ({
    id,
    outcome: {
      kind: "applied",
      result: {
        kind: "condition-failed",
        revision: 1,
        currentRevision: 1,
        current: record(current),
      },
    } as const,
  });
  const ends = { from: 1, to: 2, originIncarnation: 1 };
  const requests = [{ id: 1, command: largestPut() }];
  const forward = {
    kind: "forward",
    ...ends,
    leaderTerm: 1,
    sequence: 1,
    fence: 1,
    requests,
  } as const;
  assert.ok(encodeMessage(new ByteWriter(), forward));
  const results = [answer(1, "v".repeat(GATHERED_BYTES_MAX - 1_000)), answer(2, value)];
  const message = { kind: "forward-results", ...ends, results } as const;
  assert.ok(encodeForwardResults(new ByteWriter(), message));
});
