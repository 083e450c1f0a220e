/**
 * Lets the writes of this node's clients wait while its window is full (write-window.ts), so that
 * an overload slows clients down instead of filling the log (docs/design/load.md).
 *
 * - Connections take turns. So a write waits behind the earlier writes of its own connection for as
 *   long as it likes, but behind only one turn of each other connection.
 * - A write is refused when it would miss its deadline, or has had no turn within the timeout.
 * - Renewals do not wait. Nor do large commands, which have their own queue at the leader.
 * - Nor does a small write wait for much larger ones of other connections. Those may stay in the
 *   window for seconds, while they wait at the leader for long work or for evictions.
 *
 * Invariant: a waiting write has done nothing, so its refusal is certain.
 */
import { assert, type Clock, type MonotonicMs, type RaftNode } from "../../../raft/index.ts";
import { Fifo } from "../../platform/fifo.ts";
import { KIB, MIB } from "../../platform/limits.ts";
import { ACCOUNT_BYTES } from "../../platform/memory.ts";
import type { ReplicatedMachine } from "../options.ts";
import {
  type ClientWrite,
  countOverload,
  hasGivenUp,
  type Refusal,
  type SharedConnection,
  WITHDRAWN,
  type WriteCaller,
  type WriteOutcome,
} from "../outcome.ts";
import type { Dates } from "./dates.ts";
import type { LongRules } from "./long-commands.ts";
import type { Service } from "./service.ts";
import type { Done } from "./waiter.ts";
import { WriteWindow, weightOf } from "./write-window.ts";
import type { Writes } from "./writes.ts";

/** Fewer waiting writes only keep the window full. */
const BACKLOG_BYTES = 4 * MIB;
/**
 * Above this size of the waiting writes, shared connections keep further ones in their clients.
 * That also holds back their renewals, so even a small node has room for thousands of calls.
 */
const WAITING_BYTES_MAX = Math.max(ACCOUNT_BYTES / 4, 32 * MIB);
/** Other connections have one write each, and cannot be slowed any more. They get more room. */
const ALL_BYTES_MAX = ACCOUNT_BYTES / 4 + 64 * MIB;
/** A turn ends after so much, so that small writes get as large a share as others. */
const TURN_BYTES = 16 * KIB;
/** So many writes are passed on or refused at a time, so that heartbeats need not wait for all. */
const STEP_WRITES = 1_024;
/** The objects of a waiting request. */
const REQUEST_BYTES = 2 * KIB;
/**
 * Latencies vary by this factor. A write gets the benefit of the doubt, unless not all can succeed:
 * then a write that is applied too late has used the place of another one.
 */
const SPREAD = 2;
/** However slow the cluster is, a write may wait for this part of the timeout. */
const PATIENCE_PART = 3 / 4;

interface Deps<Result> {
  readonly writes: Pick<Writes<Result>, "isChangingOver" | "submit">;
  readonly node: Pick<RaftNode, "leaderId">;
  readonly machine: Pick<ReplicatedMachine<unknown>, "isShortOfMemory">;
  readonly service: Pick<Service, "isOpen" | "overloads" | "writeRefusal">;
  readonly clock: Pick<Clock, "now">;
  /** Stands still during long work, which is no backlog. */
  readonly requestClock: Pick<Clock, "now">;
  readonly requestTimeoutMs: number;
  readonly dates: Pick<Dates, "arrived">;
  readonly keepsWriteOrder: boolean;
  readonly isRenewal: (command: Uint8Array) => boolean;
  readonly longRules: Pick<LongRules<Result>, "isLarge"> | undefined;
  readonly askTurn: () => void;
}

interface Waiting<Result> {
  readonly write: ClientWrite;
  readonly done: Done<Result>;
  readonly sinceMs: MonotonicMs;
}

/** The waiting writes of one connection; at least one. */
interface Flow<Result> {
  readonly connection: SharedConnection | undefined;
  readonly waiting: Fifo<Waiting<Result>>;
  servedMs: MonotonicMs;
  turnBytes: number;
}

export class Throttle<Result> {
  readonly #deps: Deps<Result>;
  readonly #window: WriteWindow;
  /** In the order of their turns. */
  readonly #flows = new Fifo<Flow<Result>>();
  readonly #byConnection = new Map<SharedConnection, Flow<Result>>();
  #size = 0;
  #bytes = 0;
  /** Whether a write was refused since the queue was last empty. */
  #isOverloaded = false;
  /** When the node was last short of memory. That ends with its snapshot, so writes wait for it. */
  #shortOfMemoryMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(deps: Deps<Result>) {
    this.#deps = deps;
    this.#window = new WriteWindow(deps.machine);
  }

  /** The number of waiting writes. */
  get size(): number {
    return this.#size;
  }

  get saturatedMs(): number {
    return this.#window.saturatedMs;
  }

  submit(write: ClientWrite, done: Done<Result>): void {
    const { longRules, isRenewal, service, dates } = this.#deps;
    dates.arrived(write.command, "client");
    // A cancellation may follow in the same input, so a write with a caller waits for the turn.
    const mustWait = this.#size > 0 || !this.#window.hasRoom || write.caller !== undefined;
    if (!service.isOpen || longRules?.isLarge(write.command) === true)
      this.#deps.writes.submit(write, done);
    else if (mustWait && !this.#mayOvertake(write) && !isRenewal(write.command))
      this.#enqueue(write, done);
    else this.#admit(write, done);
  }

  #mayOvertake({ command, caller }: ClientWrite): boolean {
    const { keepsWriteOrder, writes } = this.#deps;
    if (keepsWriteOrder || !this.#window.isFilledWithLarger(command.length)) return false;
    if (writes.isChangingOver) return false;
    // A late call must reach the queue, where its connection begins to shed.
    return (
      caller === undefined || !(this.#byConnection.has(caller.connection) || hasGivenUp(caller))
    );
  }

  #enqueue(write: ClientWrite, done: Done<Result>): void {
    const { requestClock, askTurn } = this.#deps;
    const connection = write.caller?.connection;
    const known = connection && this.#byConnection.get(connection);
    if (known === undefined && this.#bytes >= ALL_BYTES_MAX) {
      this.#refuse(done);
      return;
    }
    if (this.#bytes >= WAITING_BYTES_MAX) known?.connection?.holdBack();
    const sinceMs = requestClock.now();
    const flow: Flow<Result> = known ?? {
      connection,
      waiting: new Fifo(),
      servedMs: sinceMs,
      turnBytes: 0,
    };
    flow.waiting.push({ write, done, sinceMs });
    if (known === undefined) {
      this.#flows.push(flow);
      if (connection !== undefined) this.#byConnection.set(connection, flow);
    }
    if (this.#size === 0) this.#isOverloaded = false;
    this.#size += 1;
    this.#bytes += write.command.length + REQUEST_BYTES;
    askTurn();
  }

  /** See NodeGateway. */
  shed(connection: SharedConnection, isLate: boolean): boolean {
    const isWaiting = this.#bytes >= BACKLOG_BYTES && this.#byConnection.has(connection);
    // Some writes go on even if refusing the others takes all of the node's time.
    if (!isWaiting && (!isLate || this.#window.isEmpty)) return false;
    countOverload(this.#deps.service.overloads, "saturated");
    this.#window.shed();
    return true;
  }

  /** Passes writes on while the window has room, and refuses the late ones. */
  advance(): void {
    if (this.#size === 0) return;
    const { requestClock, requestTimeoutMs } = this.#deps;
    const nowMs = requestClock.now();
    if (this.#deps.machine.isShortOfMemory === true) this.#shortOfMemoryMs = nowMs;
    const { latencyMs } = this.#window;
    const neededMs = this.#isOverloaded ? latencyMs * SPREAD : latencyMs / SPREAD;
    const patienceMs = Math.max(requestTimeoutMs - neededMs, PATIENCE_PART * requestTimeoutMs);
    // Behind the throttle, a write would wait only a second for that.
    const { isChangingOver } = this.#deps.writes;
    // A client that is answered here may add its next write, which belongs to the next turn.
    for (let left = Math.min(this.#size, STEP_WRITES); left > 0; left -= 1) {
      const flow = this.#flows.first;
      const next = flow?.waiting.first;
      if (flow === undefined || next === undefined) return;
      const waitedMs = nowMs - next.sinceMs;
      const idleMs = nowMs - Math.max(flow.servedMs, this.#shortOfMemoryMs);
      const { caller } = next.write;
      if (caller !== undefined && isHopeless(caller, neededMs)) {
        this.#missed(this.#take(flow).done, caller);
      } else if (Math.min(waitedMs, idleMs) >= patienceMs) {
        this.#refuse(this.#take(flow).done);
      } else if (this.#window.hasRoom && !isChangingOver) {
        this.#serve(flow, waitedMs, nowMs);
      } else return;
    }
    if (this.#size > 0) this.#deps.askTurn();
  }

  #missed(done: Done<Result>, caller: WriteCaller): void {
    // A client may also cancel a call for reasons of its own.
    if (caller.leftMs() < caller.timeoutMs / 2) caller.connection.missed(caller.timeoutMs);
    if (hasGivenUp(caller)) done(WITHDRAWN);
    else this.#refuse(done);
  }

  #serve(flow: Flow<Result>, waitedMs: number, nowMs: MonotonicMs): void {
    const { write, done } = this.#take(flow);
    flow.servedMs = nowMs;
    flow.turnBytes += weightOf(write.command.length);
    if (this.#flows.first === flow && flow.turnBytes >= TURN_BYTES) {
      flow.turnBytes = 0;
      this.#flows.shift();
      this.#flows.push(flow);
    }
    this.#admit(write, done);
    if (write.milestones !== undefined) write.milestones.takenMs -= waitedMs;
  }

  refuseAll(reason: Refusal): void {
    const writes: Waiting<Result>[] = [];
    while (this.#flows.first !== undefined) writes.push(this.#take(this.#flows.first));
    for (const { done } of writes) done(this.#deps.service.writeRefusal(reason));
  }

  /** Removes the next write of the first flow. */
  #take({ connection, waiting }: Flow<Result>): Waiting<Result> {
    const next = waiting.shift();
    assert(next !== undefined, "a flow has a write");
    this.#size -= 1;
    this.#bytes -= next.write.command.length + REQUEST_BYTES;
    const isLast = waiting.first === undefined;
    if (isLast) this.#flows.shift();
    if (isLast && connection !== undefined) this.#byConnection.delete(connection);
    if (isLast || this.#bytes < WAITING_BYTES_MAX) connection?.release();
    return next;
  }

  #admit(write: ClientWrite, done: Done<Result>): void {
    const { clock, askTurn } = this.#deps;
    const fromMs = clock.now();
    const window = this.#window;
    const { length } = write.command;
    const isLone = window.isEmpty;
    window.enter(length);
    this.#deps.writes.submit(write, (outcome: WriteOutcome<Result>) => {
      window.leave(length);
      if (outcome.kind !== "not-applied") {
        window.measured(length, fromMs, clock.now(), isLone);
      }
      if (this.#size > 0) askTurn();
      done(outcome);
    });
  }

  #refuse(done: Done<Result>): void {
    const { node, service } = this.#deps;
    this.#isOverloaded = true;
    done(service.writeRefusal(node.leaderId === 0 ? "no-leader" : "saturated"));
  }
}

/** The latency is an estimate, and may be an old one. So it refuses no write that is fresh. */
function isHopeless(caller: WriteCaller, neededMs: number): boolean {
  return caller.isCancelled() || caller.leftMs() < Math.min(neededMs, caller.timeoutMs / 2);
}
