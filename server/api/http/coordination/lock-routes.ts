/**
 * Locks. A client that waits for a lock has a place in the queue, which it keeps for two seconds
 * after its request. If it asks again within this time, at any node, it continues at the same
 * place.
 */

import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  COORDINATION_LIMITS,
  type Coordination,
  encodeCoordination,
  type LockResult,
} from "../../../kv/index.ts";
import { bytesOf, textOf } from "../../../kv/utf8.ts";
import { NO_KEYS } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { readOf, runRead } from "../keys/read.ts";
import { type ForwardedCall, submit } from "../keys/write.ts";
import * as schemas from "../openapi/answers.ts";
import { json, READING, WRITING } from "../openapi/call.ts";
import { afterRead } from "../queues/after-read.ts";
import { jsonFields } from "../request/json-fields.ts";
import { forwardQuery, integer, keyInPath, keyPart, readQuery } from "../request/parameters.ts";
import {
  isAnswer,
  jsonAnswer,
  type PlainResponse,
  readHeaders,
  toResponse,
  writeHeaders,
} from "../response/answer.ts";
import { errorResponse, writeFailedResponse } from "../response/error-response.ts";
import { badKey } from "../response/refusal.ts";
import { pathOf } from "../routing/path-pattern.ts";
import { Resource } from "../routing/resource.ts";
import type { RouteCall } from "../routing/route.ts";
import { lockHeld, lockWanted } from "./bodies.ts";
import { coordinate, heldQuery, leftMs, listHeld } from "./call.ts";

/** Keeps the previous time. */
const SAME_TTL = 0;
const TAKEN = "Another owner holds the lock. Use waitMs to wait for it.";
const IN_LINE = "With `detach`: another owner holds the lock, and this one has a place.";
const NO_WAIT = "A call in a batch cannot wait. Use detach, or send the call alone.";
const LAST_SLASH =
  "With its last slash, this path names another lock. Leave the slash out; for such a name, write it as %2F.";
const NOT_FREED = "The lock did not become free before the timeout.";

type Acquire = Extract<Coordination, { readonly kind: "lock-acquire" }>;

/** Names and owners must be text, because they are shown in JSON. */
const IS_TEXT = z.refine<ByteString>((name) => bytesOf(textOf(name)) === name, {
  params: { refusal: badKey("it is not UTF-8") },
});
const IS_SHORT = z.refine<ByteString>((name) => name.length <= LIMITS.nameBytesMax, {
  params: { refusal: badKey(`the name of a lock has at most ${LIMITS.nameBytesMax} bytes`) },
});
const NAME_LENGTH = { maxLength: LIMITS.nameBytesMax } as const;
const lockName = keyInPath
  .pipe(z.string().check(IS_SHORT, IS_TEXT))
  .meta(NAME_LENGTH)
  .describe("The name of the lock, UTF-8 with `%` escapes.");

export const lockRoutes = new Resource("Locks");

lockRoutes.add(
  {
    method: "GET",
    path: "/v1/locks",
    id: "listLocks",
    summary: "List all locks and their holders",
    right: () => [{ right: "lock", start: "", end: undefined }],
    query: heldQuery.extend({
      after: keyPart
        .check(IS_SHORT, IS_TEXT)
        .meta(NAME_LENGTH)
        .default("")
        .describe("Only locks after this name."),
    }),
    answers: [json(schemas.locks, "Repeat the call with the last name while there are more.")],
    errors: ["BAD_KEY", ...READING],
  },
  async (c) => {
    const { gateway, query } = c.var;
    const answer = await listHeld(c.var, "locks", (reader, limit) =>
      reader.locksAfter(query.after, limit).map((lock) => shown(gateway, lock.name, lock)),
    );
    return toResponse(answer);
  },
);

lockRoutes.add(
  {
    method: "GET",
    path: "/v1/locks/:name",
    id: "getLock",
    summary: "Read the holder of a lock",
    right: ({ param }) => [{ right: "lock", key: param }],
    param: lockName,
    queryFirst: readQuery,
    query: readQuery,
    answers: [json(schemas.lockState, "Somebody does.")],
    errors: ["BAD_KEY", "NOT_FOUND", ...READING],
  },
  async (c) => {
    const { gateway, param: name, query } = c.var;
    const answer = await runRead(gateway, readOf(query, NO_KEYS), (reader, used) => {
      const { revision } = reader;
      const lock = reader.lock(name);
      return lock === undefined
        ? errorResponse("NOT_FOUND", "The lock is free.", { used, revision })
        : jsonAnswer(JSON.stringify(shown(gateway, name, lock)), readHeaders(revision, used));
    });
    return toResponse(answer);
  },
);

lockRoutes.addAccelerated(
  {
    method: "POST",
    path: "/v1/locks/:name",
    id: "acquireLock",
    summary: "Acquire a lock, or wait for it",
    right: "command",
    inBatch: true,
    param: lockName,
    queryFirst: forwardQuery,
    query: forwardQuery,
    mayWait: true,
    body: jsonFields(lockWanted),
    answers: [
      json(schemas.lock, "The owner has the lock."),
      json(z.strictObject({ waiting: z.literal(true) }), IN_LINE, 202),
    ],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_HELD", "LOCK_LOST", "NO_ROOM", ...WRITING],
  },
  async (call) => {
    const { gateway, param: name } = call;
    const { detach, ...body } = call.body;
    if (pathOf(call.request.target).endsWith("/")) return errorResponse("BAD_REQUEST", LAST_SLASH);
    if (call.request.batch !== undefined && body.waitMs > 0 && !detach)
      return errorResponse("SEND_ALONE", NO_WAIT);
    const owner = bytesOf(body.owner);
    const asked: Acquire = { ...body, kind: "lock-acquire", name, owner };
    const waitMs = body.waitMs === 0 ? 0 : body.waitMs + COORDINATION_LIMITS.keptPlaceMs;
    const first = await coordinate(call, encodeCoordination({ ...asked, waitMs }), "lock");
    if (isAnswer(first)) return first;
    if (first.state === "taken") return errorResponse("LOCK_HELD", TAKEN);
    if (first.state === "waiting" && detach)
      return jsonAnswer('{"waiting":true}', writeHeaders(first.revision), 202);
    const held = first.state === "held" ? first : await waitInQueue(call, asked, first);
    if (isAnswer(held)) return held;
    return jsonAnswer(
      JSON.stringify(shown(gateway, name, { owner, ...held })),
      writeHeaders(held.revision),
    );
  },
);

lockRoutes.addAccelerated(
  {
    method: "POST",
    path: "/v1/locks/:name/renew",
    id: "renewLock",
    summary: "Renew a lock",
    right: "command",
    inBatch: true,
    param: lockName,
    queryFirst: forwardQuery,
    query: forwardQuery,
    body: jsonFields(lockHeld),
    answers: [json(schemas.lockRenewed, "The lock is held for its full time again.")],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_LOST", ...WRITING],
  },
  async (call) => {
    const { token, ttlMs = SAME_TTL } = call.body;
    const command = encodeCoordination({ kind: "lock-renew", name: call.param, token, ttlMs });
    const result = await coordinate(call, command, "lock");
    if (isAnswer(result)) return result;
    const expiresInMs = leftMs(call.gateway, result.expiresAt);
    return jsonAnswer(
      JSON.stringify({ token: result.token, expiresInMs }),
      writeHeaders(result.revision),
    );
  },
);

lockRoutes.addAccelerated(
  {
    method: "DELETE",
    path: "/v1/locks/:name",
    id: "releaseLock",
    summary: "Release a lock, or give up the wait for it",
    right: "command",
    inBatch: true,
    param: lockName,
    queryFirst: forwardQuery,
    query: forwardQuery
      .extend({
        token: integer(1).optional().describe("The token that the holder received."),
        owner: keyPart
          .check(IS_SHORT, IS_TEXT)
          .meta(NAME_LENGTH)
          .optional()
          .describe("Instead of `token`: gives up this owner's place, and releases no lock."),
      })
      .refine(
        ({ token, owner }) => (token === undefined) !== (owner === undefined),
        "Give the parameter token to release the lock, or owner to give up a wait.",
      ),
    answers: [json(schemas.lockReleased, "The lock passes to the client that has waited longest.")],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_LOST", ...WRITING],
  },
  async (call) => {
    const { param: name, query } = call;
    const { token, owner = "" } = query;
    if (token === undefined) return leaveQueue(call, name, owner);
    const command = encodeCoordination({ kind: "lock-release", name, token });
    const result = await coordinate(call, command, "deleted");
    if (isAnswer(result)) return result;
    return jsonAnswer(JSON.stringify({ released: true }), writeHeaders(result.revision));
  },
);

/** Succeeds also if the owner has no place, so that the call can be repeated. */
async function leaveQueue(
  { gateway, query: { forward } }: Pick<ForwardedCall, "gateway" | "query">,
  name: ByteString,
  owner: ByteString,
): Promise<PlainResponse> {
  const found = await afterRead(gateway, forward, NO_KEYS, () =>
    gateway.reader.waiter(name, owner),
  );
  if (found !== undefined && isAnswer(found)) return found;
  // Without a place, the command changes nothing, but the gateway checks the caller's right.
  const { place, revision } = found ?? { place: 1, revision: 0 };
  const command = encodeCoordination({ kind: "lock-leave", name, place, revision });
  const outcome = await submit(gateway, command, forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  return jsonAnswer('{"released":true}', writeHeaders(gateway.reader.revision));
}

function waitInQueue(
  { deps: { waits }, gateway, request }: RouteCall,
  { name, owner, ttlMs, waitMs }: Acquire,
  { token: place, revision }: LockResult,
): Promise<LockResult | PlainResponse> {
  return new Promise((resolve) => {
    const claim = (token: number): void => {
      const command = encodeCoordination({ kind: "lock-renew", name, token, ttlMs });
      resolve(coordinate({ gateway, query: { forward: true } }, command, "lock"));
    };
    const giveUp = (): void => resolve(errorResponse("LOCK_HELD", NOT_FREED));
    const wait = { name, owner, place, revision, waitMs, claim, giveUp };
    waits.add(wait);
    request.whenGone?.((who) => {
      if (!waits.remove(wait)) return;
      if (who === "server") {
        // The place in the queue is kept until the client asks another node.
        resolve(errorResponse("STOPPING", "This node is stopping. Wait at another node."));
        return;
      }
      const command = encodeCoordination({ kind: "lock-leave", name, place, revision });
      gateway.submit({ command, forward: true }, (outcome) => {
        if (outcome.kind === "applied") giveUp();
        else resolve(writeFailedResponse(outcome));
      });
    });
  });
}

interface Holder extends Pick<LockResult, "token" | "expiresAt"> {
  readonly owner: ByteString;
  readonly waiting?: number;
}

function shown(
  gateway: Gateway,
  name: ByteString,
  { owner, token, expiresAt, waiting }: Holder,
): object {
  const expiresInMs = leftMs(gateway, expiresAt);
  return { name: textOf(name), owner: textOf(owner), token, expiresInMs, waiting };
}
