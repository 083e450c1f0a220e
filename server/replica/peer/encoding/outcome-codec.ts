/**
 * Encodes the outcomes of forwarded writes: a `WriteOutcome` around the result of the state
 * machine, which has its own codec. The positions in the lists below are part of the wire format,
 * so new values are only added at the end.
 */

import { unreachable } from "../../../../raft/index.ts";
import type { ByteReader, ByteWriter } from "../../../../storage/index.ts";
import { readResult, writeResult } from "../../../kv/answers/result-codec.ts";
import type { Refusal, WriteOutcome } from "../../outcome.ts";
import { readMember, writeMember } from "./configuration-codec.ts";

type UnknownReason = Extract<WriteOutcome, { kind: "unknown" }>["reason"];

const OUTCOME_KINDS: readonly WriteOutcome["kind"][] = ["applied", "not-applied", "unknown"];
const REFUSALS: readonly Refusal[] = [
  "no-leader",
  "not-leader",
  "overloaded",
  "disk-full",
  "stopping",
  "starting",
  "repairing",
  "disputed",
  "fenced",
  "too-large",
  "over-quota",
];
const UNKNOWN_REASONS: readonly UnknownReason[] = ["timeout", "leadership-lost", "link-lost"];

export function writeOutcome(writer: ByteWriter, outcome: WriteOutcome): void {
  writer.u8(OUTCOME_KINDS.indexOf(outcome.kind));
  switch (outcome.kind) {
    case "applied":
      writeResult(writer, outcome.result);
      return;
    case "not-applied":
      writer.u8(REFUSALS.indexOf(outcome.reason));
      writer.flag(outcome.leader !== undefined);
      if (outcome.leader !== undefined) writeMember(writer, outcome.leader);
      return;
    case "unknown":
      writer.u8(UNKNOWN_REASONS.indexOf(outcome.reason));
      return;
    default:
      unreachable(outcome);
  }
}

export function readOutcome(reader: ByteReader): WriteOutcome {
  const kind = reader.choice(OUTCOME_KINDS);
  switch (kind) {
    case "applied":
      return { kind, result: readResult(reader) };
    case "not-applied": {
      const reason = reader.choice(REFUSALS);
      return { kind, reason, leader: reader.flag() ? readMember(reader) : undefined };
    }
    case "unknown":
      return { kind, reason: reader.choice(UNKNOWN_REASONS) };
    default:
      unreachable(kind);
  }
}
