/**
 * Repeats what certainly was not done because there was no leader, until there is one. The replica
 * already lets requests wait for about a second; a longer election, or the end of a leader that had
 * not committed its last entries, would otherwise be an error in the client's program.
 *
 * - What may have been done is never repeated.
 * - A connection has one run in progress, so the order of its commands stays.
 * - While it waits, a command is in the queues of the replica, whose limits hold.
 * - A node that was cut off keeps nobody waiting: once the time is up, it refuses at once until the
 *   log goes on.
 */
import type { Clock, MonotonicMs } from "../../../../raft/index.ts";
import type { ClientWrite, ReadOutcome, WriteOutcome } from "../../../replica/outcome.ts";
import type { ClientRead } from "../../due/shown.ts";
import type { Gateway, NodeGateway } from "../../gateway.ts";

/** Counted from the first refusal, which takes a second if there is no leader. */
const PATIENCE_MS = 2_000;
/** A node that has just lost the leadership refuses at once. */
const AGAIN_MS = 20;
/** If all disks need 3 s for a flush, a follower is up to two flushes behind. */
const STUCK_MS = 7_000;
/** The connection is over, so no client reads this reason. No command is repeated after it. */
const CLIENT_LEFT = { kind: "not-applied", reason: "stopping", leader: undefined } as const;

/** The time in which a node cannot serve its clients. All connections share it. */
export class Outage {
  readonly clock: Pick<Clock, "after" | "now">;
  readonly #gateway: Pick<NodeGateway, "isReady" | "leader" | "status">;
  /** When a client first noticed that there is no leader. */
  #sinceMs: MonotonicMs | undefined;
  #advancedMs: MonotonicMs;

  constructor(
    gateway: Pick<NodeGateway, "isReady" | "leader" | "onAdvance" | "status">,
    clock: Pick<Clock, "after" | "now">,
  ) {
    this.#gateway = gateway;
    this.clock = clock;
    this.#advancedMs = clock.now();
    // Each new leader begins with an entry of its own.
    gateway.onAdvance(() => {
      this.#sinceMs = undefined;
      this.#advancedMs = clock.now();
    });
  }

  /** Whether waiting has not helped, and there is still no leader. */
  get isLong(): boolean {
    if (this.#sinceMs === undefined || this.#gateway.leader() !== undefined) return false;
    return this.clock.now() >= this.#sinceMs + PATIENCE_MS;
  }

  /** Whether the cluster goes on without this node, which therefore cannot read. */
  get isStuck(): boolean {
    // Each reply asks this, and a status is costly.
    if (this.#gateway.isReady()) return false;
    const { state, leaderId, isLagging, isLagUnknown, lagMs = 0 } = this.#gateway.status();
    if (state === "fenced") return true;
    if (leaderId === 0) return false;
    if (isLagging === true && lagMs >= STUCK_MS) return true;
    // A node that hears its leader, but gets no answers from it, cannot measure its lag.
    return isLagUnknown === true && this.clock.now() - this.#advancedMs >= STUCK_MS;
  }

  /** Something was refused. Returns until when it may be repeated. */
  noticed(): MonotonicMs {
    this.#sinceMs ??= this.clock.now();
    return this.#sinceMs + PATIENCE_MS;
  }
}

/** The part of the gateway that the commands of a connection use. */
export type Store = Pick<
  Gateway,
  "clocks" | "doLongWork" | "read" | "reader" | "status" | "submit"
>;

export class PatientStore implements Store {
  /** Answers as soon as the replica does. */
  readonly hasty: Gateway;
  readonly #outage: Outage;
  readonly #hasGone: () => boolean;
  readonly #endIfLeft: () => boolean;

  /**
   * `hasGone` says whether the client has closed its connection. `endIfLeft` ends the connection
   * and returns true if the client has moved to another node (connection/departure.ts).
   */
  constructor(gateway: Gateway, outage: Outage, hasGone: () => boolean, endIfLeft: () => boolean) {
    this.hasty = gateway;
    this.#outage = outage;
    this.#hasGone = hasGone;
    this.#endIfLeft = endIfLeft;
  }

  /** The store for the writes that save the elements of a client, even after it has left. */
  get forCleanUp(): Store {
    return new PatientStore(this.hasty, this.#outage, this.#hasGone, () => false);
  }

  get clocks(): Gateway["clocks"] {
    return this.hasty.clocks;
  }

  get reader(): Gateway["reader"] {
    return this.hasty.reader;
  }

  doLongWork(work: () => void): void {
    this.hasty.doLongWork(work);
  }

  status(): ReturnType<Gateway["status"]> {
    return this.hasty.status();
  }

  submit({ command, forward }: ClientWrite, done: (outcome: WriteOutcome) => void): void {
    this.#submit(command, forward, done, undefined);
  }

  read(request: ClientRead, done: (outcome: ReadOutcome) => void): void {
    this.#read(request, done, undefined);
  }

  /** Without a leader to forward it to, the replica refuses a request at once. */
  #submit(
    command: Uint8Array,
    forward: boolean,
    done: (outcome: WriteOutcome) => void,
    untilMs: MonotonicMs | undefined,
  ): void {
    if (this.#endIfLeft()) {
      done(CLIENT_LEFT);
      return;
    }
    this.hasty.submit({ command, forward: forward && !this.#outage.isLong }, (outcome) => {
      const isOver = outcome.kind !== "not-applied" || !isLeaderOutOfReach(outcome.reason);
      const again = (nextUntilMs: MonotonicMs): void =>
        this.#submit(command, forward, done, nextUntilMs);
      if (isOver) done(outcome);
      else this.#wait(again, () => done(outcome), untilMs);
    });
  }

  #read(
    request: ClientRead,
    done: (outcome: ReadOutcome) => void,
    untilMs: MonotonicMs | undefined,
  ): void {
    const asked = this.#outage.isLong ? { ...request, forward: false } : request;
    this.hasty.read(asked, (outcome) => {
      const isOver = outcome.kind !== "refused" || !isLeaderOutOfReach(outcome.reason);
      const again = (nextUntilMs: MonotonicMs): void => this.#read(request, done, nextUntilMs);
      if (isOver) done(outcome);
      else this.#wait(again, () => done(outcome), untilMs);
    });
  }

  /**
   * Called after a refusal. The log may go on and stop several times meanwhile, but nobody waits
   * longer for that.
   */
  #wait(
    again: (untilMs: MonotonicMs) => void,
    giveUp: () => void,
    untilMs: MonotonicMs | undefined,
  ): void {
    const { clock } = this.#outage;
    const outageUntilMs = this.#outage.noticed();
    const ownUntilMs = untilMs ?? outageUntilMs;
    if (clock.now() >= ownUntilMs) giveUp();
    else clock.after(AGAIN_MS, () => (this.#hasGone() ? giveUp() : again(ownUntilMs)));
  }
}

function isLeaderOutOfReach(reason: string): boolean {
  return reason === "no-leader" || reason === "not-leader" || reason === "link-full";
}
