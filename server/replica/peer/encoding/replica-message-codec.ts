/**
 * Encodes the messages between replicas that do not belong to Raft; see peer-codec.ts for the
 * rules.
 */

import { unreachable } from "../../../../raft/index.ts";
import type { ByteReader, ByteWriter } from "../../../../storage/index.ts";
import type {
  Busy,
  HelperState,
  LeaderAnswer,
  LeaderQuestion,
  RepairAnswer,
  RepairRequest,
  ReplicaMessage,
  StateReport,
  StateVerdict,
} from "../peer-message.ts";
import { readEntries, writeEntries } from "./entries-codec.ts";
import { beginFrame, endFrame, FRAME_KINDS } from "./frame.ts";

/** The positions are part of the wire format, so new values are only added at the end. */
const HELPER_STATES: readonly HelperState[] = ["running", "recovering", "repairing"];

/** The maximum size of a question or an answer. */
const JSON_BYTES_MAX = 1024 * 1024;

/** Returns false and writes nothing if the message is too large for a frame. */
export function encodeReplicaMessage(writer: ByteWriter, message: ReplicaMessage): boolean {
  const start = beginFrame(writer, FRAME_KINDS[message.kind]);
  writer.uint(message.from);
  writer.uint(message.to);
  switch (message.kind) {
    case "repair-request":
      writer.uint(message.first);
      writer.uint(message.last);
      writer.flag(message.wantsSnapshot);
      break;
    case "repair-answer":
      writer.uint(message.last);
      writer.u8(HELPER_STATES.indexOf(message.state));
      writer.flag(message.hasLeader);
      writer.uint(message.snapshotIndex);
      writeEntries(writer, message.entries);
      break;
    case "state-report":
    case "state-verdict":
      writer.uint(message.index);
      writer.u32(message.hash.version);
      writer.latin1(message.hash.value);
      break;
    case "leader-question":
    case "leader-answer":
      writer.uint(message.id);
      writer.text(message.text);
      break;
    case "busy":
      writer.uint(message.number);
      writer.uint(message.forMs);
      writer.uint(message.leadsIn);
      break;
    case "busy-noted":
      writer.uint(message.number);
      break;
    default:
      unreachable(message);
  }
  return endFrame(writer, start);
}

export function readRepairRequest(reader: ByteReader): RepairRequest {
  const from = reader.uint();
  const to = reader.uint();
  const first = reader.uint();
  const last = reader.uint();
  return { kind: "repair-request", from, to, first, last, wantsSnapshot: reader.flag() };
}

export function readRepairAnswer(reader: ByteReader): RepairAnswer {
  const from = reader.uint();
  const to = reader.uint();
  const last = reader.uint();
  const state = reader.choice(HELPER_STATES);
  const hasLeader = reader.flag();
  const snapshotIndex = reader.uint();
  const entries = readEntries(reader);
  return { kind: "repair-answer", from, to, last, state, hasLeader, snapshotIndex, entries };
}

export function readStateHash(
  reader: ByteReader,
  kind: "state-report" | "state-verdict",
): StateReport | StateVerdict {
  const from = reader.uint();
  const to = reader.uint();
  const index = reader.uint();
  const version = reader.u32();
  const value = reader.latin1();
  return { kind, from, to, index, hash: { version, value } };
}

export function readBusy(reader: ByteReader): Busy {
  const [from, to, number] = [reader.uint(), reader.uint(), reader.uint()];
  return { kind: "busy", from, to, number, forMs: reader.uint(), leadsIn: reader.uint() };
}

export function readLeaderTalk(
  reader: ByteReader,
  kind: "leader-question" | "leader-answer",
): LeaderQuestion | LeaderAnswer {
  const from = reader.uint();
  const to = reader.uint();
  const id = reader.uint();
  return { kind, from, to, id, text: reader.text(JSON_BYTES_MAX) };
}
