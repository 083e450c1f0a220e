/**
 * The two ways to wait for a job. A waiting claim takes the job, which is hidden if the worker has
 * just given up. A plain wait changes nothing, so the worker may give it up at any moment.
 */
import { type ByteString, LEVEL_7 } from "../../../kv/index.ts";
import { isAnswer, jsonAnswer, type PlainResponse, plainHeaders } from "../response/answer.ts";
import { errorResponse, readRefusedResponse } from "../response/error-response.ts";
import type { RouteCall } from "../routing/route.ts";
import { firstAttempt, mayHaveJob, tryClaim } from "./claim.ts";
import { queueAt } from "./counts.ts";
import { type Claim, jobsAnswer } from "./jobs.ts";

/** The attempts resolve with undefined if there is no job. */
interface Wait {
  readonly key: ByteString;
  readonly waitMs: number;
  readonly takesJobs: boolean;
  readonly first: () => Promise<PlainResponse | undefined>;
  readonly again: (isDue: boolean) => Promise<PlainResponse | undefined>;
  readonly none: () => PlainResponse;
}

type Wanted = Pick<Claim, "forward" | "key" | "visibilityMs">;

export function claimOrWait(call: RouteCall, claim: Claim, waitMs: number): Promise<PlainResponse> {
  return answerOrWait(call, {
    key: claim.key,
    waitMs,
    takesJobs: true,
    first: () => firstAttempt(call, claim),
    again: (isDue) => tryClaim(call, claim, "stale", isDue),
    none: () => jobsAnswer([]),
  });
}

export function waitForJob(
  call: RouteCall,
  wanted: Wanted,
  waitMs: number,
): Promise<PlainResponse> {
  return answerOrWait(call, {
    key: wanted.key,
    waitMs,
    takesJobs: false,
    first: () => lookForJob(call, wanted, "linearizable", waitMs === 0),
    again: (isDue) => lookForJob(call, wanted, "stale", isDue),
    none: () => readyAnswer(false),
  });
}

function lookForJob(
  { gateway }: RouteCall,
  { key, visibilityMs, forward }: Wanted,
  consistency: "linearizable" | "stale",
  isDue: boolean,
): Promise<PlainResponse | undefined> {
  const look = (): PlainResponse | undefined => {
    // Below this level only a claim finds out, so the worker tries one from time to time.
    if (gateway.reader.featureLevel < LEVEL_7) return isDue ? readyAnswer(true) : undefined;
    const queue = queueAt(gateway, key);
    if (queue === undefined || isAnswer(queue)) return queue;
    return mayHaveJob(queue, visibilityMs) ? readyAnswer(true) : undefined;
  };
  return new Promise((resolve) => {
    gateway.read({ consistency, minRevision: 0, forward }, (outcome) =>
      resolve(outcome.kind === "granted" ? look() : readRefusedResponse(outcome)),
    );
  });
}

function readyAnswer(ready: boolean): PlainResponse {
  return jsonAnswer(JSON.stringify({ ready }), plainHeaders());
}

async function answerOrWait({ deps, request }: RouteCall, wait: Wait): Promise<PlainResponse> {
  const { key, waitMs, takesJobs } = wait;
  let gone: "client" | "server" | undefined;
  let leave = (): void => {};
  if (waitMs > 0) {
    request.whenGone?.((who) => {
      gone = who;
      leave();
    });
  }
  const none = (): PlainResponse =>
    gone === "server"
      ? errorResponse("STOPPING", "This node is stopping. Wait at another node.")
      : wait.none();
  const first = await wait.first();
  if (first !== undefined || waitMs === 0 || gone !== undefined) return first ?? none();
  return new Promise((resolve) => {
    const attempt = async (isDue: boolean): Promise<boolean> => {
      const answer = await wait.again(isDue);
      if (answer !== undefined) resolve(answer);
      return answer !== undefined;
    };
    const giveUp = (): void => resolve(none());
    leave = deps.queueWaits.add(key, waitMs, { attempt, giveUp, takesJobs });
  });
}
