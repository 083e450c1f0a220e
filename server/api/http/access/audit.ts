/**
 * Writes a log line for calls that change rights, settings or members, or copy all data, with their
 * caller and result. A line never contains keys, values or tokens. The journal is fetched every
 * second, and is logged once per hour.
 */

import type { Clock } from "../../../../raft/index.ts";
import { type Caller, EVERYBODY } from "../../access/keyring.ts";
import type { HttpLogger } from "../logger.ts";
import type { RequestView } from "../request/request-view.ts";
import {
  BACKUP_PATH,
  JOURNAL_PATH,
  MEMBER_PATH,
  MEMBERS_PATH,
  PROMOTE_PATH,
  QUOTAS_PATH,
  ROLES_PATH,
  SETTINGS_PATH,
  TOKEN_PATH,
  TOKENS_PATH,
  TRANSFER_PATH,
} from "../request/target.ts";
import { traceOf } from "../request/trace.ts";
import type { Answering } from "../response/answer.ts";

const CHANGED: ReadonlySet<string> = new Set([
  ...[TOKENS_PATH, TOKEN_PATH, ROLES_PATH, SETTINGS_PATH, QUOTAS_PATH],
  ...[MEMBERS_PATH, MEMBER_PATH, PROMOTE_PATH, TRANSFER_PATH],
]);

const HOUR_MS = 60 * 60 * 1_000;

type Handler<Deps> = (deps: Deps, request: RequestView) => Answering;

/** Returns other handlers unchanged. */
export function audited<Deps extends { readonly caller: Caller }>(
  [method, path, handler]: readonly [string, string, Handler<Deps>],
  logger: HttpLogger,
  clock: Pick<Clock, "now">,
): Handler<Deps> {
  const isJournal = path === JOURNAL_PATH;
  const isAudited = isJournal || path === BACKUP_PATH || (method !== "GET" && CHANGED.has(path));
  if (!isAudited) return handler;
  const told = new Map<number, number>();
  return async (deps, request) => {
    const response = await handler(deps, request);
    const { caller } = deps;
    if (isJournal && response.status < 300) {
      const [number, now] = [caller === EVERYBODY ? 0 : caller.number, clock.now()];
      if (now - (told.get(number) ?? Number.NEGATIVE_INFINITY) < HOUR_MS) return response;
      told.set(number, now);
    }
    const who = caller === EVERYBODY ? {} : { principal: caller.name, token: caller.number };
    const [target = ""] = request.target.split("?");
    const what = { method: request.method, path: target, status: response.status };
    const from = { from: request.remoteAddress, ...traceOf(request) };
    logger.info?.({ ...who, ...from, ...what }, "an admin call");
    return response;
  };
}
