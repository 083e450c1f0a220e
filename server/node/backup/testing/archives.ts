/** Creates backups of state machines, as a node does. */

import {
  type ArchiveDescription,
  archiveOf,
  describeArchive,
} from "../../../kv/5-machine/snapshot/archive.ts";
import { decodeSummary, type KvStateMachine } from "../../../kv/index.ts";

export function descriptionOf(machine: KvStateMachine): ArchiveDescription {
  const held = machine.capture();
  const { revision, hash, featureLevel, clusterTime } = decodeSummary(held.summary);
  held.release();
  return describeArchive({
    cluster: "0123456789abcdef",
    node: 1,
    revision,
    time: "2026-01-31T12:00:00.000Z",
    hash,
    keys: machine.reader.keyCount,
    featureLevel,
    clusterTime,
    index: 1,
    software: "0.0.0",
    consistency: "read-index",
  });
}

export function archiveBytes(
  machine: KvStateMachine,
  changes: Partial<ArchiveDescription> = {},
): Buffer {
  const description = { ...descriptionOf(machine), ...changes };
  const held = machine.capture();
  try {
    return Buffer.concat([...archiveOf(held, description)]);
  } finally {
    held.release();
  }
}
