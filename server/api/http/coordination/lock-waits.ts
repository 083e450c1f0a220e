/**
 * The clients that wait for a lock at this node. Their places in the queue are in the log; this
 * file only knows whom to notify, so waiting clients cost nothing until it is their turn.
 *
 * When a client gets a lock, this node first claims it with another command, and notifies the
 * client after that. So a notified client always has the lock.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import { type ByteString, encodeCoordination, type HandOver } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { NodeGateway } from "../../gateway.ts";

/** A client keeps its place for two seconds after its wait, and needs those to ask again. */
const LAST_LOOK_MS_MAX = 250;
/** No request has this revision, so a command to leave with it changes nothing. */
const NO_REVISION = 0;

export interface Wait {
  readonly name: ByteString;
  readonly owner: ByteString;
  /** The place in the queue, and the revision of the last request. */
  readonly place: number;
  readonly revision: number;
  readonly waitMs: number;
  /** The client has the lock for a short time, in which the node must claim it. */
  readonly claim: (token: number) => void;
  /** `waitMs` has passed, or a newer request of the same owner waits instead. */
  readonly giveUp: () => void;
}

interface Waiting extends Wait {
  timer: Timer;
}

export class LockWaits {
  readonly #gateway: NodeGateway;
  readonly #clock: Clock;
  readonly #waiting = new Map<number, Waiting>();
  /** By the name of the lock. */
  readonly #observers = new TextMap<Set<() => void>>();
  #claims: (() => void)[] = [];

  constructor(gateway: NodeGateway, clock: Clock) {
    this.#gateway = gateway;
    this.#clock = clock;
    gateway.onHandOver((told) => this.#told(told));
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(wait: Wait): void {
    const before = this.#waiting.get(wait.place);
    // The same owner has asked again, possibly over another connection.
    if (before !== undefined) this.#end(before, before.giveUp);
    const timer = this.#clock.after(wait.waitMs, () => this.#timeOut(waiting));
    const waiting: Waiting = { ...wait, timer };
    this.#waiting.set(wait.place, waiting);
    // The leader's answer may arrive before or after this node has applied the command.
    if (this.#gateway.reader.revision >= wait.revision) this.#look(waiting);
  }

  /**
   * Calls `notify` whenever the lock may have passed to a waiter, until the returned function is
   * called. Such a waiter must claim the lock itself.
   */
  observe(name: ByteString, notify: () => void): () => void {
    const observers = this.#observers.get(name) ?? new Set();
    this.#observers.set(name, observers.add(notify));
    return () => {
      if (observers.delete(notify) && observers.size === 0) this.#observers.delete(name);
    };
  }

  /** The client has disconnected. Returns whether it still waited. */
  remove({ place, revision }: Pick<Wait, "place" | "revision">): boolean {
    const waiting = this.#waiting.get(place);
    if (waiting?.revision !== revision) return false;
    this.#end(waiting, () => {});
    return true;
  }

  /**
   * The lock may have passed to this client in an entry that is not applied yet, and would then
   * stay unused until the claim expires. In a long queue that is common, because the first waiter
   * is the one whose wait is about to end. So the wait ends behind a command that follows all such
   * entries.
   */
  #timeOut(waiting: Waiting): void {
    const giveUp = (): void => this.#end(waiting, waiting.giveUp);
    // Without a leader, the command would only delay the response.
    if (this.#gateway.leader() === undefined) {
      giveUp();
      return;
    }
    waiting.timer = this.#clock.after(LAST_LOOK_MS_MAX, giveUp);
    const { name, place } = waiting;
    const command = encodeCoordination({ kind: "lock-leave", name, place, revision: NO_REVISION });
    // The leader's answer may arrive before this node has applied the command.
    this.#gateway.submit({ command, forward: true }, () => {
      this.#gateway.read(READ_OF_NO_KEYS, () => this.#later(giveUp));
    });
  }

  /** Called during `apply`, when no command can be sent. */
  #told(handOver: HandOver | undefined): void {
    if (handOver === undefined) {
      // A snapshot replaced the state, so changes in between were not reported.
      this.#later(() => {
        for (const waiting of [...this.#waiting.values()]) this.#look(waiting);
        for (const name of [...this.#observers.keys()]) this.#notify(name);
      });
      return;
    }
    if (this.#observers.has(handOver.name)) this.#later(() => this.#notify(handOver.name));
    const waiting = this.#waiting.get(handOver.place);
    if (waiting !== undefined) {
      this.#later(() => this.#end(waiting, () => waiting.claim(handOver.token)));
    }
  }

  #notify(name: ByteString): void {
    for (const notify of [...(this.#observers.get(name) ?? [])]) notify();
  }

  #look(waiting: Waiting): void {
    const lock = this.#gateway.reader.lock(waiting.name);
    if (lock?.owner === waiting.owner) this.#end(waiting, () => waiting.claim(lock.token));
  }

  #later(run: () => void): void {
    if (this.#claims.push(run) > 1) return;
    this.#clock.soon(() => {
      const claims = this.#claims;
      this.#claims = [];
      for (const claim of claims) claim();
    });
  }

  #end(waiting: Waiting, then: () => void): void {
    if (this.#waiting.get(waiting.place) !== waiting) return;
    this.#waiting.delete(waiting.place);
    waiting.timer.cancel();
    then();
  }
}
