/**
 * The cluster of a seed, with its size and limits. They are small on purpose, so that rare events
 * in production, such as a new segment, a snapshot or a full session table, happen all the time.
 */

import type { SessionLimits } from "../../../server/kv/3-execution/sessions/sessions.ts";
import type { HistoryLimits } from "../../../server/kv/index.ts";
import type { FlowLimits, ReplicaTiming, SnapshotPolicy } from "../../../server/replica/options.ts";
import { chance, fork, pick } from "./environment/chance.ts";

export interface Shape {
  readonly nodes: number;
  readonly timing: ReplicaTiming;
  readonly snapshots: SnapshotPolicy;
  readonly sessionLimits: SessionLimits;
  readonly storage: { readonly segmentBytes: readonly number[]; readonly batchBytesMax: number };
  readonly diskMsMax: number;
  /**
   * The transfer time of each piece of a snapshot. With much data, the transfer takes longer than
   * an election.
   */
  readonly pieceMs: number;
  readonly usesWire: boolean;
  readonly clients: number;
  readonly keys: number;
  /** The average time between two operations of a client. */
  readonly thinkMs: number;
  /** The maximum number of a client's operations in progress. */
  readonly pipeline: number;
  readonly valueBytesMax: number;
  /** Undefined means the limits of production, which so few clients never reach. */
  readonly flow: FlowLimits | undefined;
  readonly history: HistoryLimits;
  /**
   * Whether every second node keeps its records in an engine. The others use the store in memory.
   */
  readonly mixesEngines: boolean;
  /**
   * Whether learners are promoted automatically, as in production. Otherwise an operator promotes
   * them.
   */
  readonly promotesLearners: boolean;
  /**
   * The number of keys that a separate connection writes in addition to the clients; 0 for no such
   * connection.
   */
  readonly pipedKeys: number;
  /** Whether most keys of the clients are long, and share their first 15,000 bytes. */
  readonly hasLongKeys?: boolean;
  /** Whether clients grow some values beyond 64 KiB and edit them. */
  readonly hasLargeValues?: boolean;
  /** Whether the disks report so much room that retired segments are kept as spares. */
  readonly hasAmpleDisk?: boolean;
  /** Whether nodes with the store in memory save an image of it at each stop, and in pauses. */
  readonly hasImages?: boolean;
  /** As `--state-bytes-max`. Undefined means no limit. */
  readonly stateBytesMax?: number;
  /** Undefined means the budget and the parts of production, which no client reaches. */
  readonly long?: LongShape | undefined;
  /** The items in one step of an index's build. Undefined means as many as in production. */
  readonly builtPerStep?: number | undefined;
}

export interface LongShape {
  /** A larger command is staged without being tried in an ordinary entry. */
  readonly largeBytes: number;
  readonly partBytes: number;
  /** The least duration of a long entry or script. */
  readonly workMs: number;
}

const KIB = 1024;
export const ELECTION_TIMEOUT_MS = 250;
/** Timeouts are random numbers between one and two election timeouts (section 5.2). */
export const ELECTION_TIMEOUT_MS_MAX = 2 * ELECTION_TIMEOUT_MS;
/** The maximum drift between two clocks if there is a lease. */
export const LEASE_DRIFT_BOUND = 0.1;

/** These limits are small, so that a few writes fill a window and make the leader refuse more. */
const TIGHT: FlowLimits = {
  appendBytesMax: 4 * KIB,
  inflightMessagesMax: 2,
  inflightBytesMax: 8 * KIB,
  uncommittedBytesMax: 16 * KIB,
};

export function drawsLongKeys(seed: number): boolean {
  return chance(fork(seed, "long keys"), 0.1);
}

export function drawsLargeValues(seed: number): boolean {
  return chance(fork(seed, "large values"), 0.1);
}

export function drawBuiltPerStep(seed: number): number | undefined {
  return pick(fork(seed, "builds"), [1, 1, 3, undefined]);
}

export function drawLongShape(seed: number): LongShape {
  const random = fork(seed, "long commands");
  return {
    largeBytes: pick(random, [KIB, 4 * KIB]),
    partBytes: pick(random, [200, KIB]),
    // The longest is beyond every election timeout, and the shorter timeout of requests.
    workMs: pick(random, [5, 300, 1_000]),
  };
}

/** The timeouts and limits of production, on healthy machines. */
export function productionShape({ nodes = 3, snapshotEvery = 10_000, tickMs = 10 } = {}): Shape {
  const drawn = drawShape(1);
  return {
    ...drawn,
    nodes,
    diskMsMax: 2,
    pieceMs: 0,
    usesWire: false,
    mixesEngines: false,
    promotesLearners: true,
    flow: undefined,
    storage: { segmentBytes: [KIB * KIB], batchBytesMax: 64 * KIB },
    snapshots: { ...drawn.snapshots, everyEntries: snapshotEvery, retainedEntries: 0 },
    timing: { ...drawn.timing, tickMs, requestTimeoutMs: 5_000, leaseDriftBound: undefined },
  };
}

export function drawShape(seed: number): Shape {
  const random = fork(seed, "shape");
  const load = fork(seed, "load");
  const past = fork(seed, "history");
  const engines = fork(seed, "engines");
  const leaseDriftBound = chance(random, 0.2) ? LEASE_DRIFT_BOUND : undefined;
  return {
    nodes: pick(random, [1, 3, 3, 3, 3, 5, 5]),
    timing: {
      tickMs: pick(random, [10, 25, 25, 50]),
      heartbeatMs: 50,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      requestTimeoutMs: pick(random, [800, 2000]),
      leaseDriftBound,
    },
    snapshots: {
      everyEntries: pick(random, [7, 30, 100, 1000]),
      everyBytes: 4 * KIB * KIB,
      smallSegmentsMax: 32,
      retainedEntries: pick(random, [0, 3, 50]),
      heldBytesMax: pick(random, [0, 64 * KIB, 16 * KIB * KIB]),
      memoryBytesMax: pick(random, [0, 2 * KIB, 16 * KIB * KIB]),
    },
    sessionLimits: {
      ttlMs: pick(random, [1500, 6000, 3_600_000]),
      sessionsMax: pick(random, [3, 100]),
      idleMsMax: 1_000,
      windowMax: pick(random, [4, 64]),
      ownAnswersMax: 2,
      answersMax: 8,
      wholeBytesMax: 1_024,
    },
    storage: {
      segmentBytes: pick<readonly number[]>(random, [[12 * KIB, 16 * KIB], [16 * KIB], [64 * KIB]]),
      batchBytesMax: pick(random, [2 * KIB, 64 * KIB]),
    },
    diskMsMax: pick(random, [0.5, 2, 8]),
    pieceMs: chance(fork(seed, "pieces"), 0.75) ? 0 : 2 * ELECTION_TIMEOUT_MS,
    usesWire: chance(random, 0.3),
    clients: pick(random, [2, 3, 5]),
    keys: pick(random, [1, 3, 10]),
    thinkMs: pick(random, [20, 80, 300]),
    pipeline: pick(random, [1, 2, 4]),
    valueBytesMax: pick(random, [16, 16, 3 * KIB]),
    flow: chance(load, 0.3) ? TIGHT : undefined,
    history: {
      ageMsMax: pick(past, [500, 4_000, 300_000]),
      bytesMax: pick(past, [4 * KIB, 64 * KIB, 32 * KIB * KIB]),
      revisionsMax: 2_000,
      endless: { bytesMax: 64 * KIB, revisionsMax: 4_000 },
    },
    promotesLearners: chance(fork(seed, "promotions"), 0.5),
    mixesEngines: chance(engines, 0.25),
    pipedKeys: chance(load, 0.9) ? 0 : pick(load, [20, 2000]),
  };
}
