/**
 * Locks. A client that waits for a lock has a place in the queue, which it keeps for two seconds
 * after its request. If it asks again within this time, at any node, it continues at the same
 * place.
 */

import {
  type ByteString,
  type Coordination,
  keyFromUrl,
  type LockResult,
} from "../../../kv/index.ts";
import { bytesOf, textOf } from "../../../kv/utf8.ts";
import type { Gateway } from "../../gateway.ts";
import { parsePlainRead, runRead } from "../keys/read.ts";
import type { Respond } from "../request/body.ts";
import { integerParameter } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { LOCK_PATH, RENEW, restOfPath, subjectOf } from "../request/target.ts";
import {
  type Answer,
  type Answering,
  jsonAnswer,
  readHeaders,
  writeHeaders,
} from "../response/answer.ts";
import {
  errorResponse,
  forbidden,
  internalErrorResponse,
  refuse,
} from "../response/error-response.ts";
import { badKey, badRequest, RequestRefusal } from "../response/refusal.ts";
import { lockHeld, lockWanted, nothing } from "./bodies.ts";
import { coordinate, leftMs, parseForward, withFields } from "./call.ts";
import type { LockWaits } from "./lock-waits.ts";

export interface LockDeps {
  readonly gateway: Gateway;
  readonly waits: LockWaits;
}

const TOKEN = { min: 1, max: Number.MAX_SAFE_INTEGER } as const;
/** Keeps the previous time. */
const SAME_TTL = 0;
const KEPT_PLACE_MS = 2_000;
const TAKEN = "Another owner holds the lock. Use waitMs to wait for it.";

type Acquire = Extract<Coordination, { readonly kind: "lock-acquire" }>;

export function acquireLock(deps: LockDeps, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const name = parseName(restOfPath(request.target, LOCK_PATH));
  if (name instanceof RequestRefusal) return refuse(request, name);
  return withFields(request, lockWanted, ({ owner, ttlMs, waitMs }, respond) => {
    const asked = { kind: "lock-acquire", name, owner: bytesOf(owner), ttlMs, waitMs } as const;
    acquire(deps, request, asked, call.forward, respond);
  });
}

function acquire(
  deps: LockDeps,
  request: RequestView,
  asked: Acquire,
  forward: boolean,
  respond: Respond,
): void {
  const { name, owner, ttlMs, waitMs } = asked;
  const keptMs = waitMs === 0 ? 0 : waitMs + KEPT_PLACE_MS;
  coordinate(deps.gateway, { ...asked, waitMs: keptMs }, forward, respond, (result) => {
    if (result.kind !== "lock") respond(internalErrorResponse());
    else if (result.state === "held") respond(heldAnswer(deps.gateway, asked, result));
    else if (result.state === "taken") respond(errorResponse("LOCK_HELD", TAKEN));
    else {
      const { token: place, revision } = result;
      const claim = (token: number): void => {
        const command = { kind: "lock-renew", name, token, ttlMs } as const;
        coordinate(deps.gateway, command, true, respond, (claimed) => {
          if (claimed.kind !== "lock") respond(internalErrorResponse());
          else respond(heldAnswer(deps.gateway, asked, claimed));
        });
      };
      const giveUp = (): void =>
        respond(
          errorResponse("LOCK_HELD", "The lock did not become free within the waiting time."),
        );
      const wait = { name, owner, place, revision, waitMs, claim, giveUp };
      deps.waits.add(wait);
      request.whenGone?.((who) => {
        if (!deps.waits.remove(wait)) return;
        if (who === "server") {
          // The place in the queue is kept until the client asks another node.
          respond(errorResponse("STOPPING", "This node is stopping. Wait at another node."));
          return;
        }
        const command = { kind: "lock-leave", name, place, revision } as const;
        coordinate(deps.gateway, command, true, respond, () => giveUp());
      });
    }
  });
}

export function renewLock(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const name = parseName(subjectOf(request.target, LOCK_PATH, RENEW));
  if (name instanceof RequestRefusal) return refuse(request, name);
  return withFields(request, lockHeld, ({ token, ttlMs = SAME_TTL }, respond) => {
    const asked = { kind: "lock-renew", name, token, ttlMs } as const;
    coordinate(gateway, asked, call.forward, respond, (result) => {
      if (result.kind !== "lock") return respond(internalErrorResponse());
      const { expiresAt, revision } = result;
      const json = `{"token":${result.token},"expiresInMs":${leftMs(gateway, expiresAt)}}`;
      respond(jsonAnswer(json, writeHeaders(revision)));
    });
  });
}

export function releaseLock(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request, ["token"]);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const name = parseName(restOfPath(request.target, LOCK_PATH));
  if (name instanceof RequestRefusal) return refuse(request, name);
  const token = integerParameter(call.query, "token", { ...TOKEN, absent: 0 });
  if (token instanceof RequestRefusal) return refuse(request, token);
  if (token === 0) return refuse(request, badRequest("Give the token of the lock as ?token=."));
  return withFields(request, nothing, (_fields, respond) => {
    const command = { kind: "lock-release", name, token } as const;
    coordinate(gateway, command, call.forward, respond, (result) => {
      if (result.kind !== "deleted") return respond(internalErrorResponse());
      respond(jsonAnswer('{"released":true}', writeHeaders(result.revision)));
    });
  });
}

export function getLock(gateway: Gateway, request: RequestView): Answering {
  const read = parsePlainRead(request);
  if (read instanceof RequestRefusal) return refuse(request, read);
  const name = parseName(restOfPath(request.target, LOCK_PATH));
  if (name instanceof RequestRefusal) return refuse(request, name);
  const missing = gateway.guard?.missing({ right: "lock", key: name });
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, read, (reader, used) => {
    const { revision } = reader;
    const lock = reader.lock(name);
    if (lock === undefined) {
      return errorResponse("NOT_FOUND", "The lock is free.", { used, revision });
    }
    const { waiting } = lock;
    const json = lockJson(gateway, name, lock).slice(0, -1);
    return jsonAnswer(`${json},"waiting":${waiting}}`, readHeaders(revision, used));
  });
}

function heldAnswer(gateway: Gateway, { name, owner }: Acquire, result: LockResult): Answer {
  return jsonAnswer(lockJson(gateway, name, { owner, ...result }), writeHeaders(result.revision));
}

function lockJson(
  gateway: Gateway,
  name: ByteString,
  lock: { readonly owner: ByteString; readonly token: number; readonly expiresAt: number },
): string {
  return JSON.stringify({
    name: textOf(name),
    owner: textOf(lock.owner),
    token: lock.token,
    expiresInMs: leftMs(gateway, lock.expiresAt),
  });
}

/** Names and owners must be text, because they are shown in JSON. */
function parseName(text: string): ByteString | RequestRefusal {
  const name = keyFromUrl(text);
  if (typeof name !== "string") return badKey(name.message);
  return bytesOf(textOf(name)) === name ? name : badKey("it is not UTF-8");
}
