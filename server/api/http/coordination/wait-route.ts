/**
 * Waits for many queues and locks in one request, and changes nothing. A wait that cannot be
 * judged, for want of a right or because its key has another type, counts as ready. The call that
 * follows then gets the error, and the other waits of the request are not disturbed.
 */
import * as z from "zod";
import {
  VISIBILITY_MS_DEFAULT,
  WAITS_BODY_BYTES_MAX,
  WAITS_PER_REQUEST_MAX,
  waitsEndedSchema,
} from "../../../../clients/contract/queue-contract.ts";
import { LIMITS } from "../../../../clients/contract.ts";
import { type ByteString, keyIn } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import { keyScope } from "../../due/shown.ts";
import { json, READING_KEYS } from "../openapi/call.ts";
import { described } from "../openapi/described.ts";
import { mayGetJob } from "../queues/claim.ts";
import { queueAt } from "../queues/counts.ts";
import { whole } from "../request/field-schemas.ts";
import { parseFields, refuseHeaders } from "../request/json-fields.ts";
import { forwardQuery, QUERY } from "../request/parameters.ts";
import {
  isAnswer,
  jsonAnswer,
  type PlainResponse,
  plainHeaders,
  respond,
} from "../response/answer.ts";
import { errorResponse, readRefusedResponse } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";
import type { RouteCall } from "../routing/route.ts";
import { lockOwner } from "./bodies.ts";

type Wanted =
  | { readonly kind: "job"; readonly key: ByteString; readonly visibilityMs: number }
  | { readonly kind: "lock"; readonly key: ByteString; readonly owner: ByteString };

interface Waits {
  readonly wanted: readonly Wanted[];
  readonly waitMs: number;
  readonly forward: boolean;
}

function name(bytesMax: number) {
  const error = `is a string of 1 to ${bytesMax} bytes`;
  return z
    .string({ error })
    .min(1, { error })
    .refine((text) => Buffer.byteLength(text) <= bytesMax, { error });
}

const STOPPING = "This node is stopping. Wait at another node.";
const A_WAIT = 'is {"queue":NAME} or {"lock":NAME,"owner":OWNER}';
const WAITS = `is a list of 1 to ${WAITS_PER_REQUEST_MAX} waits`;

const waitsWanted = z
  .strictObject({
    waitMs: whole(0, LIMITS.claimWaitMsMax).default(0).describe("How long to wait."),
    waits: z
      .array(
        z.union(
          [
            z.strictObject({
              queue: name(LIMITS.keyBytesMax).describe("Wait until a claim may get a job."),
              visibilityMs: whole(1, LIMITS.ttlMsMax).optional().describe("That of the claim."),
            }),
            z.strictObject({
              lock: name(LIMITS.nameBytesMax).describe("Wait until it is free, or the owner's."),
              owner: lockOwner,
            }),
          ],
          { error: A_WAIT },
        ),
        { error: WAITS },
      )
      .min(1, { error: WAITS })
      .max(WAITS_PER_REQUEST_MAX, { error: WAITS })
      .describe("The queues and locks."),
  })
  .describe("What to wait for.");

export const waitRoutes = new Resource("Queues");

waitRoutes.add(
  {
    method: "POST",
    path: "/v1/waits",
    id: "waitForMany",
    summary: "Wait for many queues and locks, without taking anything",
    right: "token",
    query: forwardQuery.extend({ db: QUERY.db }),
    body: {
      schema: waitsWanted,
      bytesMax: WAITS_BODY_BYTES_MAX,
      parse: (bytes, _deps, request) => refuseHeaders(request) ?? parseFields(bytes, waitsWanted),
    },
    answers: [
      json(
        described(waitsEndedSchema, "For each wait, how many calls may succeed now."),
        "Something can be had, or the wait has timed out.",
      ),
    ],
    errors: ["BAD_JSON", ...READING_KEYS],
  },
  (c) => {
    const { query, body } = c.var;
    const wanted = body.waits.map((wait): Wanted => {
      if ("lock" in wait)
        return { kind: "lock", key: bytesOf(wait.lock), owner: bytesOf(wait.owner) };
      const { queue, visibilityMs = VISIBILITY_MS_DEFAULT } = wait;
      return { kind: "job", key: keyIn(query.db, bytesOf(queue)), visibilityMs };
    });
    return respond(waitForAny(c.var, { wanted, waitMs: body.waitMs, forward: query.forward }));
  },
);

async function waitForAny(call: RouteCall, waits: Waits): Promise<PlainResponse> {
  const { deps, request } = call;
  const { wanted, waitMs, forward } = waits;
  const none = readyAnswer(wanted.map(() => 0));
  const first = await look(call, wanted, "linearizable", forward);
  if (first !== undefined || waitMs === 0) return first ?? none;
  const cleanUps: (() => void)[] = [];
  try {
    return await new Promise<PlainResponse>((resolve) => {
      let answer: Promise<PlainResponse | undefined> | undefined;
      /** Returns whether the request is answered. */
      const lookAt = async (some: readonly Wanted[]): Promise<boolean> => {
        if ((await look(call, some, "stale", forward)) === undefined) return false;
        answer ??= look(call, wanted, "stale", forward);
        resolve((await answer) ?? none);
        return true;
      };
      const timer = deps.clock.after(waitMs, () => resolve(none));
      cleanUps.push(() => timer.cancel());
      const locks = wanted.filter(({ kind }) => kind === "lock");
      const lookAtLocks = (): void => void lookAt(locks);
      for (const one of wanted) {
        const waiter = { attempt: () => lookAt([one]), giveUp: () => {}, takesJobs: false };
        cleanUps.push(
          one.kind === "job"
            ? deps.queueWaits.add(one.key, waitMs, waiter)
            : deps.waits.observe(one.key, lookAtLocks),
        );
      }
      // A lock may have passed on since the first look.
      lookAtLocks();
      request.whenGone?.((who) =>
        resolve(who === "client" ? none : errorResponse("STOPPING", STOPPING)),
      );
    });
  } finally {
    for (const cleanUp of cleanUps) cleanUp();
  }
}

/** Resolves with undefined if all must go on waiting. */
function look(
  call: RouteCall,
  wanted: readonly Wanted[],
  consistency: "linearizable" | "stale",
  forward: boolean,
): Promise<PlainResponse | undefined> {
  const shows = () => wanted.filter(({ kind }) => kind === "job").map(({ key }) => keyScope(key));
  return new Promise((resolve) => {
    call.gateway.read({ consistency, minRevision: 0, forward, shows }, (outcome) => {
      if (outcome.kind !== "granted") return resolve(readRefusedResponse(outcome));
      const ready = wanted.map((one) => countReady(call, one));
      resolve(ready.some((count) => count > 0) ? readyAnswer(ready) : undefined);
    });
  });
}

function countReady(call: RouteCall, wanted: Wanted): number {
  const { gateway } = call;
  const { key } = wanted;
  const right = wanted.kind === "job" ? "read" : "lock";
  if (gateway.guard?.missing({ right, key }) !== undefined) return 1;
  if (wanted.kind === "lock") {
    const holder = gateway.reader.lock(key);
    return holder === undefined || holder.owner === wanted.owner ? 1 : 0;
  }
  const queue = queueAt(gateway, key);
  if (queue === undefined) return 0;
  if (isAnswer(queue)) return 1;
  if (!mayGetJob(call, wanted, queue)) return 0;
  // Limits may let only one job start. If there is room for more, that claim ends the next wait.
  const { limits, index } = queue.settings;
  const mayBeLimited = index !== "none" || (limits.concurrency ?? limits.rate) !== undefined;
  return mayBeLimited ? 1 : Math.max(1, queue.counts().waiting);
}

function readyAnswer(ready: readonly number[]): PlainResponse {
  return jsonAnswer(JSON.stringify({ ready }), plainHeaders());
}
