/**
 * Executes runs: the commands that a connection sent together, as one read of the records or one
 * command of the log. Only one run of a connection is in progress at a time, so its replies are in
 * order, and a read sees all earlier writes.
 *
 * - A run ends where reads are followed by writes or the other way round.
 * - Commands that would exceed the limits of a run are left for the next one. So are reads
 *   once the run has used its slice of time: the next run is confirmed in a later turn.
 */
import type { Clock } from "../../../raft/index.ts";
import type { ByteString } from "../../kv/index.ts";
import {
  type Action,
  type Derived,
  type Exec,
  type Follow,
  type LongDone,
  type LongSurroundings,
  type Queueable,
  type StartLong,
  type Take,
  TOO_MUCH_TO_READ,
} from "./action.ts";
import { derive } from "./deriving.ts";
import {
  answerAsked,
  answerNow,
  bytesRead,
  evaluate,
  find,
  isUnchanged,
  type Room,
} from "./found.ts";
import { RESP_LIMITS } from "./limits.ts";
import type { PatientStore } from "./patience.ts";
import { refusalText } from "./refusals.ts";
import { Reply } from "./reply.ts";
import { callLeader, isCalling } from "./scripts/call-leader.ts";
import { UNIT_MS_MAX, type WorkClock, WorkLimit } from "./scripts/work-limit.ts";
import { FollowCall } from "./streams/follow-call.ts";
import { TakeCall, type TakeParts } from "./takes.ts";
import { writeRun } from "./write-run.ts";

export type Short = Exclude<Action, { kind: "long" | "take" | "follow" | "derived" }>;
/** A command that needs several requests, and has one reply. */
export type Slow = Take | Follow | Derived;

export function isSlow(action: Action): action is Slow {
  return action.kind === "take" || action.kind === "follow" || action.kind === "derived";
}

export function isShort(action: Action): action is Short {
  return action.kind !== "long" && !isSlow(action);
}

/** The number of answered commands. The others must be executed next. */
export type Done = (answered: number) => void;

const REPLY_BYTES_MAX = 1024 * 1024;
/** The size of the values that were read. A short reply may need a long value. */
const RUN_READ_BYTES_MAX = 4 * REPLY_BYTES_MAX;
/**
 * How often, and how many times, a read is repeated if a key has expired but was not removed yet.
 */
const DUE_AGAIN_MS = 10;
const DUE_TIMES_MAX = 10;
const TOO_LONG = `ERR the reads of a transaction can take ${UNIT_MS_MAX} ms; send fewer in one`;
const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;

/** Which way an action goes. A run has only one. */
export type Way = "read" | "write" | "call";

export function wayOf(action: Action): Way {
  if (isCalling(action)) return "call";
  return isWriting(action) ? "write" : "read";
}

function isWriting(action: Action): boolean {
  if (action.kind === "exec") return action.actions.some(({ kind }) => kind === "write");
  return action.kind === "write";
}

/** Without a look at the records. */
function isKnown(action: Action): boolean {
  return action.kind === "now" && action.isCurrent !== true;
}

interface RunParts extends TakeParts {
  readonly store: PatientStore;
  readonly workClock: WorkClock;
}

export class Runs {
  readonly #parts: RunParts;
  readonly #store: PatientStore;
  readonly #clock: Pick<Clock, "after">;
  #limit: WorkLimit | undefined;

  constructor(parts: RunParts) {
    this.#parts = parts;
    this.#store = parts.store;
    this.#clock = parts.clock;
  }

  start(run: readonly Short[], reply: Reply, done: Done): void {
    if (run.some(isCalling)) callLeader(this.#store, run, reply, done);
    else if (run.some(isWriting)) writeRun(this.#store, run, reply, done);
    else if (run.every(isKnown)) done(this.#answerAll(run, reply));
    else this.#read(run, reply, done, DUE_TIMES_MAX);
  }

  /**
   * Executes an action that takes several turns of the event loop. `done` takes its whole reply.
   */
  long(reply: Reply, start: StartLong, work: LongSurroundings["work"], done: LongDone): void {
    const newReply = (): Reply => {
      const other = new Reply();
      other.protocol = reply.protocol;
      return other;
    };
    this.#store.read(READ, (outcome) => {
      if (outcome.kind === "granted") {
        start({ reader: this.#store.reader.withCollections, newReply, work }, done);
        return;
      }
      const refusal = newReply();
      refusal.error(refusalText(outcome.reason));
      done([refusal.take()].values());
    });
  }

  /**
   * Returns how to end a command that waits, without a reply. If the client is still there, this
   * returns false for a command that is about to have its reply.
   */
  slow(action: Slow, reply: Reply, done: Done): (isThere: boolean) => boolean {
    const finish = (answer: (to: Reply) => void): void => {
      answer(reply);
      done(1);
    };
    if (action.kind === "derived") {
      derive(this.#store, action, finish);
      return () => false;
    }
    const call =
      action.kind === "follow"
        ? new FollowCall(this.#parts, action, finish)
        : new TakeCall(this.#parts, action, finish);
    call.start();
    return (isThere) => call.cancel(isThere);
  }

  #read(run: readonly Short[], reply: Reply, done: Done, timesLeft: number): void {
    // Such replies do not depend on what is read.
    const isOptional = run.every(({ kind }) => kind === "now");
    (isOptional ? this.#store.hasty : this.#store).read(READ, (outcome) => {
      if (outcome.kind === "refused") {
        for (const action of run) {
          if (action.kind === "now") action.answer(reply);
          else reply.error(refusalText(outcome.reason));
        }
        done(run.length);
        return;
      }
      // Time is that of the log: an expired key is removed when the log says so, which takes a
      // moment.
      if (timesLeft > 0 && run.some((action) => this.#isDue(action))) {
        this.#clock.after(DUE_AGAIN_MS, () => this.#read(run, reply, done, timesLeft - 1));
        return;
      }
      done(this.#answerAll(run, reply));
    });
  }

  #isDue(action: Short): boolean {
    const { reader, clocks } = this.#store;
    const now = clocks.clusterTime;
    const { expiring } = reader.withCollections;
    if ((expiring.next ?? Number.POSITIVE_INFINITY) > now) return false;
    if (action.kind === "exec") return action.actions.some((each) => this.#isDue(each));
    return keysRead(action).some((key) => {
      const { expiresAt } = reader.withCollections.get(key) ?? { expiresAt: 0 };
      return expiresAt !== 0 && expiresAt <= now;
    });
  }

  /** Called within a granted read, or if nothing is read. */
  #answerAll(run: readonly Short[], reply: Reply): number {
    let [answered, readBytes] = [0, 0];
    const { workClock } = this.#parts;
    const untilMs = workClock.now() + RESP_LIMITS.sliceMs;
    for (const action of run) {
      const isMuch = reply.length > REPLY_BYTES_MAX || readBytes > RUN_READ_BYTES_MAX;
      if (answered > 0 && (isMuch || workClock.now() > untilMs)) break;
      const room: Room = { bytes: RESP_LIMITS.readBytesMax };
      if (action.kind === "exec") this.#readTogether(action, reply, room);
      else if (!isCalling(action)) this.#answer(action, reply, room);
      answered += 1;
      readBytes += RESP_LIMITS.readBytesMax - room.bytes;
    }
    return answered;
  }

  #answer(action: Queueable, reply: Reply, room: Room): void {
    const { reader, clocks } = this.#store;
    switch (action.kind) {
      case "now":
        answerNow(action, reply);
        return;
      case "read": {
        const found = find(reader, action, room);
        if (typeof found === "string") reply.error(found);
        else action.answer(found, reply, clocks);
        return;
      }
      case "ask": {
        if (room.bytes <= 0) {
          reply.error(TOO_MUCH_TO_READ);
          return;
        }
        const found = evaluate(reader, action.operations);
        room.bytes -= bytesRead(found);
        answerAsked(action, found, reply);
        return;
      }
      case "look":
        action.look(reader, reply);
        return;
      default:
        throw new Error("a write is not answered from the records");
    }
  }

  #readTogether({ actions, watched }: Exec, reply: Reply, room: Room): void {
    const { reader } = this.#store;
    const isSame = [...watched].every(([key, revision]) => isUnchanged(reader, key, revision));
    if (!isSame) {
      reply.noList();
      return;
    }
    reply.list(actions.length);
    // All reads see one state, so nothing else can be done between them.
    this.#limit ??= new WorkLimit(this.#parts.workClock, UNIT_MS_MAX);
    this.#limit.begin();
    for (const action of actions) {
      if (action.kind !== "now" && this.#limit.isOver) reply.error(TOO_LONG);
      else this.#answer(action, reply, room);
    }
  }
}

function keysRead(action: Short): readonly ByteString[] {
  if (action.kind === "read") return action.keys;
  const operations = action.kind === "ask" ? action.operations : [];
  return operations.flatMap((operation) =>
    "key" in operation && typeof operation.key === "string" ? [operation.key] : [],
  );
}
