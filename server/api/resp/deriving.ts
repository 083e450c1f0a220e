/** Executes writes that depend on reads: SMOVE, SUNIONSTORE and similar commands. */
import { encodeRun, type Refused, type TransactionDone } from "../../kv/index.ts";
import { type Derived, type ReadMore, TOO_MUCH_TO_READ, type Write } from "./action.ts";
import { answerWrite } from "./blocks.ts";
import { bytesRead, evaluate } from "./found.ts";
import { RESP_LIMITS } from "./limits.ts";
import type { Store } from "./patience.ts";
import { failureText, refusalText, UNKNOWN } from "./refusals.ts";
import type { Reply } from "./reply.ts";

/** How often a write is derived again because something that it depends on has changed. */
const TIMES_MAX = 100;
const CONTENDED = "TRYAGAIN other clients kept changing the same keys; nothing was done";
const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;

type Answer = (reply: Reply) => void;

/** What a read counts besides its result, so that many small ones have a limit, too. */
const BYTES_PER_READ = 128;

/** Executes the reads of the action with `ask`, and returns its write or its reply. */
export function nextOf(
  action: Derived,
  ask: (operations: Derived["reads"]) => TransactionDone | Refused,
  revision: number,
): Write | Answer | "too-much" {
  const found = ask(action.reads);
  if (found.kind === "refused") return (reply) => reply.error(failureText(found));
  if (found.results === "omitted") return "too-much";
  let room: number = RESP_LIMITS.readBytesMax;
  const readMore: ReadMore = (operation) => {
    if (room < 0) return undefined;
    const more = ask([operation]);
    room -= BYTES_PER_READ + bytesRead(more);
    if (more.kind === "refused" && more.reason === "wrong-type") return undefined;
    const [result] = more.kind === "refused" || more.results === "omitted" ? [] : more.results;
    if (result === undefined || (result.kind === "elements" && result.isMore)) room = -1;
    return result;
  };
  const next = action.then(found.results, revision, readMore);
  return room < 0 ? "too-much" : next;
}

export function derive(
  store: Store,
  action: Derived,
  done: (answer: Answer) => void,
  timesLeft = TIMES_MAX,
): void {
  const fail = (text: string): void => done((reply) => reply.error(text));
  store.read(READ, (outcome) => {
    if (outcome.kind === "refused") return fail(refusalText(outcome.reason));
    const { reader } = store;
    const next = nextOf(action, (operations) => evaluate(reader, operations), reader.revision);
    if (next === "too-much") return fail(TOO_MUCH_TO_READ);
    if (typeof next === "function") return done(next);
    store.submit(encodeRun([next.step], {}), true, (written) => {
      if (written.kind === "unknown") return fail(UNKNOWN);
      if (written.kind === "not-applied") return fail(refusalText(written.reason));
      const [result] = written.result.kind === "run" ? written.result.results : [];
      if (result === undefined || result.kind === "block") return fail(UNKNOWN);
      const isStale = result.kind === "transaction" && !result.succeeded;
      if (!isStale) return done((reply) => answerWrite(next, result, reply));
      if (timesLeft === 0) return fail(CONTENDED);
      derive(store, action, done, timesLeft - 1);
    });
  });
}
