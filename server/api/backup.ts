/**
 * A backup that a node sends, on any port: the whole state of one revision as a file
 * (kv/5-machine/snapshot/archive.ts). The state is pinned, without a copy, and encoded piece by
 * piece, at the pace of backup-pace.ts. It is abandoned after an hour for each 16 GiB, or if the
 * history that it needs exceeds its limit.
 */
import type { Clock } from "../../raft/index.ts";
import { archiveOf, decodeSummary, describeArchive, type KvReader } from "../kv/index.ts";
import { BackupPace } from "./backup-pace.ts";
import type { Gateway } from "./gateway.ts";

/** How many backups a port sends at once. Each keeps overwritten data in memory. */
export const BACKUPS_MAX = 2;
const HOUR_MS = 60 * 60 * 1000;
const BYTES_PER_HOUR = 16 * 1024 ** 3;

export interface BackupSource {
  readonly gateway: Gateway;
  readonly clock: Pick<Clock, "after" | "now">;
  /** The version of this software. */
  readonly version: string;
}

export interface Backup {
  readonly revision: number;
  readonly pieces: Generator<Buffer, "cut" | undefined>;
  readonly pace: BackupPace;
  /** Returns why the pieces were cut. */
  failure(): string | undefined;
  /** Must be called when the backup was sent or abandoned. */
  release(): void;
}

export function beginBackup(source: BackupSource, reader: KvReader, consistency: string): Backup {
  const { gateway, clock, version: software } = source;
  const held = reader.capture();
  const { clusterId: cluster, nodeId: node, lastApplied: index, holdings } = gateway.status();
  const stateBytes = holdings?.stateBytes ?? 0;
  const hours = Math.max(1, Math.ceil(stateBytes / BYTES_PER_HOUR));
  const tooLong = `the backup took more than ${hours === 1 ? "an hour" : `${hours} hours`}`;
  const timer = clock.after(hours * HOUR_MS, () => held.giveUp(tooLong));
  const { revision, hash, featureLevel, clusterTime } = decodeSummary(held.summary);
  const time = new Date(gateway.clocks.wallTimeMs).toISOString();
  const description = describeArchive({
    cluster,
    node,
    revision,
    time,
    hash,
    keys: reader.withCollections.keyCount,
    stateBytes,
    featureLevel,
    clusterTime,
    index,
    software,
    consistency,
  });
  return {
    revision,
    pieces: archiveOf(held, description),
    pace: new BackupPace({
      clock,
      isBehind: () => held.isBehind,
      isLeader: () => gateway.leader()?.id === node,
      revision: () => gateway.reader.revision,
    }),
    failure: () => held.givenUpFor,
    release: () => {
      timer.cancel();
      held.release();
    },
  };
}
