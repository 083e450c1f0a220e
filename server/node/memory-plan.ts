/**
 * Decides how much memory a node counts on (docs/design/memory.md).
 *
 * Releases up to 0.5.0 overlooked some limits. Their data directories keep the higher figure until
 * the operator names one, because lower limits would compact history and refuse writes. A new
 * directory gets a mark, by which later starts tell it from those.
 */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Report } from "../../clients/contract.ts";
import { errnoOf, hasRestoreMark, isNodeData, NodeFileSystem } from "../../storage/index.ts";
import type { Logger } from "../platform/logger.ts";
import {
  actualLimits,
  type MemoryLimits,
  nodeFlags,
  reportedLimits,
  usableBytes,
} from "../platform/memory-limits.ts";
import { stateBytesFor, stateBytesForHeap } from "./memory-share.ts";
import type { ServerConfig } from "./settings/config.ts";

/** An empty file, so that it needs no room on the disk. */
const MARK = "actual-memory";

type Settings = Pick<
  ServerConfig,
  "data" | "memoryBytes" | "stateBytesMax" | "members" | "peerListen"
>;

export interface MemoryPlan {
  /** The figure from which the limits for clients follow. */
  readonly bytes: number;
  readonly stateBytesMax: number;
  /** Set if the node keeps higher limits than its memory allows. */
  readonly overestimate: Report["memoryOverestimate"];
}

export function planMemory(settings: Settings): MemoryPlan {
  const { memoryBytes, members, peerListen } = settings;
  const planOf = (limits: MemoryLimits, nodes: number): MemoryPlan => ({
    bytes: usableBytes(limits),
    stateBytesMax: settings.stateBytesMax ?? stateBytesFor(limits, nodes),
    overestimate: undefined,
  });
  const limits = actualLimits();
  if (memoryBytes !== undefined) {
    return planOf({ ...limits, process: memoryBytes, machine: memoryBytes }, 1);
  }
  // Nodes of the cluster on the same host share its memory.
  const here = members.filter(({ peerAddress }) => peerAddress.startsWith(`${peerListen.host}:`));
  const nodes = Math.max(1, here.length);
  const actual = planOf(limits, nodes);
  if (namesIn(settings.data).includes(MARK) || isNew(settings.data)) return actual;
  const earlier = planOf(reportedLimits(), nodes);
  if (earlier.bytes === actual.bytes && earlier.stateBytesMax === actual.stateBytesMax)
    return actual;
  const bytes = Math.floor(Math.min(actual.bytes, limits.process / nodes, limits.machine / nodes));
  return { ...earlier, overestimate: { bytes } };
}

/** An unfinished restore begins again. */
export function isNew(directory: string): boolean {
  return !namesIn(directory).some(isNodeData) || hasRestoreMark(new NodeFileSystem(), directory);
}

/** The caller must hold the lock. The mark becomes durable with the directory's next file. */
export function markAsNew(directory: string): void {
  writeFileSync(join(directory, MARK), "");
}

/** The start reports a directory that cannot be read, when it opens it. */
function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    return [];
  }
}

export function warnOfMemory(settings: Settings, plan: MemoryPlan, log: Logger): void {
  const { bytes, stateBytesMax, overestimate } = plan;
  if (overestimate !== undefined) {
    const advice = `set --memory-bytes ${overestimate.bytes}; that may shorten the history, and lower the limit on the data`;
    log.warn(
      { event: "memory-overestimated", advice },
      "the limits of an earlier release assume more memory than the node has",
    );
    return;
  }
  if (settings.stateBytesMax !== undefined) return;
  const suitedBytes = stateBytesForHeap(stateBytesMax, bytes, nodeFlags());
  if (suitedBytes === undefined) return;
  const advice = `if the node has only ${bytes} bytes, set --state-bytes-max ${suitedBytes}`;
  log.warn(
    { event: "data-limit-default", stateBytesMax, advice },
    "the default limit on the data ignores --max-old-space-size",
  );
}
