/** What the modes of a node share, made of its settings and of its surroundings. */
import { randomBytes } from "node:crypto";
import { SeededRandom } from "../../raft/index.ts";
import {
  copyingOf,
  lockedFileSystem,
  NodeFileSystem,
  type StorageOptions,
  type StorageReport,
  WriteReserve,
} from "../../storage/index.ts";
import { SystemClock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { mintFounding } from "../replica/members/cluster-id.ts";
import { loadPeerSecrets } from "../replica/peer/security/peer-secret.ts";
import { randomIdentifier, serve } from "./member-mode.ts";
import type { Close, NodeContext, Serve } from "./mode.ts";
import { Reachability } from "./reachability.ts";
import type { ServerConfig } from "./settings/config.ts";

/** A cluster that was only tried out should not have written many zeros. */
const FIRST_SEGMENT_BYTES = 1024 * 1024;

export interface Surroundings {
  readonly log: Logger;
  readonly version: string;
  /** Ends the process: nothing it could still answer is to be trusted. */
  readonly fail: (error: Error) => void;
  /** The cluster knows this node no more: it has nothing left to do. */
  readonly removed?: (() => void) | undefined;
  /** False: clients come through the program that the node is a part of. */
  readonly hasClientPort?: boolean;
  /** Undefined: the key-value store. */
  readonly serve?: Serve | undefined;
  /**
   * For a process that outlives a failed start. Each step of the start passes a function that
   * closes what the step has opened. After a failure, the process calls them in reverse order.
   */
  readonly closeIfStartFails?: (close: Close) => void;
  /** The last step of a start that can fail, called when all ports are open. */
  readonly onListening?: (() => void) | undefined;
}

export function nodeContext(
  config: ServerConfig,
  directory: string,
  surroundings: Surroundings,
  parts: Pick<NodeContext, "insight" | "memory" | "stateBytesMax" | "lock">,
): NodeContext {
  const { log, fail, removed = () => {}, serve: own = serve, hasClientPort = true } = surroundings;
  const { insight } = parts;
  const clock = new SystemClock(insight.timerFired);
  const { id: nodeId, clusterId, members, segmentBytes } = config;
  const firstBytes = Math.min(FIRST_SEGMENT_BYTES, segmentBytes);
  const fileSystem = lockedFileSystem(new NodeFileSystem(), parts.lock);
  const copying = copyingOf(directory);
  const writeReserve = new WriteReserve({ fileSystem, directory, clock, copying });
  const storage: StorageOptions = {
    directory,
    fileSystem: writeReserve.fileSystem,
    clock,
    clusterId,
    nodeId,
    mintIncarnation: randomIdentifier,
    mintFounding: members.length === 1 ? mintFounding : undefined,
    segmentBytes: [firstBytes, firstBytes, segmentBytes],
    writeReserve,
    onFailure: fail,
    onFlush: insight.flushed,
    onReport: (report) => logReport(log, report),
  };
  let secrets: readonly string[] | undefined;
  return {
    config,
    clock,
    random: new SeededRandom(randomBytes(4).readUInt32LE(0)),
    storage,
    peerSecrets: () => {
      secrets ??= loadPeerSecrets(config);
      return secrets;
    },
    reachability: new Reachability(config, log),
    serve: own,
    closeIfStartFails: surroundings.closeIfStartFails ?? (() => {}),
    servesOnce: own !== serve || !hasClientPort,
    isEmbedded: !hasClientPort,
    log,
    fail,
    removed,
    ...parts,
  };
}

function logReport(log: Logger, report: StorageReport): void {
  switch (report.kind) {
    case "torn-batch-cut":
      log.warn(
        { event: "log-cut", file: report.file, offset: report.offset },
        "removed a batch that a crash cut short",
      );
      return;
    case "hard-state-slot-repaired":
      log.warn(
        { event: "hard-state-repaired", file: report.file, offset: report.offset },
        "repaired a copy of the hard state",
      );
      return;
    case "snapshot-skipped":
      log.warn(
        { event: "snapshot-damaged", file: report.file, error: report.error.message },
        "skipped a damaged snapshot",
      );
      return;
    case "damage-found":
      log.error(
        { event: "damaged", error: report.error.message },
        "a file that the start skipped is damaged: replacing it with a snapshot of the state",
      );
      return;
    case "damage-replaced":
      log.info({ event: "repaired" }, "replaced the damaged files");
      return;
    case "leftover-removed":
      log.info({ event: "leftover-removed", file: report.file }, "removed a leftover file");
      return;
    case "allocation-failed":
      log.error(
        { event: "log-full", error: report.error.message },
        "the disk is full: refusing writes",
      );
      return;
    case "allocation-recovered":
      log.info({ event: "log-has-room" }, "the disk has space again: accepting writes");
      return;
    case "impossible-term":
      log.warn(
        { event: "impossible-term", term: report.term },
        "a forged message contained a term that no cluster reaches: continuing in a new one; " +
          "start this version on all members",
      );
      return;
  }
}
