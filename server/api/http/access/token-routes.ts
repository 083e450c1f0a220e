/** Tokens and settings, for admins. A token is shown only when it is created. */
import { COMPACTION_LEVEL, LEVEL_6 } from "../../../kv/index.ts";
import { setLimits } from "../../access/limits.ts";
import { changeSettings, settingsIn } from "../../access/settings.ts";
import { newToken } from "../../access/token.ts";
import { type Issued, issue, revoke, tokensIn } from "../../access/tokens.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import { parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { restOfPath, TOKEN_PATH } from "../request/target.ts";
import { type Answer, type Answering, jsonAnswer, writeHeaders } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badRequest } from "../response/refusal.ts";
import { byAdmin, levelOfRights, readByAdmin } from "./admin-call.ts";
import { limitsWanted, settingsWanted, tokenWanted } from "./bodies.ts";

export function createToken(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, { body: tokenWanted }, ({ ttlMs = 0, limits, ...grant }) => {
    const hasRoles = grant.roles !== undefined || grant.roleNames !== undefined;
    if ((grant.admin === true) === (hasRoles || grant.backup === true)) {
      return badRequest("Give either admin, or roles, roleNames or backup.");
    }
    const token = newToken();
    let number = 0;
    const tell = (given: number): void => {
      number = given;
    };
    const answer = (revision: number): Answer => {
      const expiresAt = ttlMs === 0 ? 0 : gateway.clocks.clusterTime + ttlMs;
      const own = limits === undefined ? {} : { limits };
      const json = { token, ...shown(gateway, { ...grant, ...own, number, expiresAt }) };
      return jsonAnswer(JSON.stringify(json), writeHeaders(revision), 201);
    };
    const level = grant.backup ? LEVEL_6 : levelOfRights(grant.roles);
    return { decide: issue(token, grant, ttlMs, tell, limits), level, answer };
  });
}

export function listTokens(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => {
    const tokens = tokensIn(gateway.reader.system).map((each) => shown(gateway, each));
    return { tokens };
  });
}

const NO_ID = badRequest("This is not a valid token id.");

function numberOf({ target }: RequestView): number | undefined {
  return parseDigits(restOfPath(target, TOKEN_PATH));
}

/** The limits apply from the next request on, on each node as soon as it knows them. */
export function limitToken(gateway: Gateway, request: RequestView): Answering {
  const number = numberOf(request);
  if (number === undefined) return refuse(request, NO_ID);
  return byAdmin(gateway, request, { body: limitsWanted }, ({ limits }) => ({
    decide: setLimits(number, limits, () => gateway.clocks.clusterTime),
    answer: (revision) => jsonAnswer(JSON.stringify({ limits }), writeHeaders(revision)),
  }));
}

export function revokeToken(gateway: Gateway, request: RequestView): Answering {
  const number = numberOf(request);
  if (number === undefined) return refuse(request, NO_ID);
  return byAdmin(gateway, request, { body: nothing }, () => ({
    decide: revoke(number),
    answer: (revision) => jsonAnswer('{"revoked":true}', writeHeaders(revision)),
  }));
}

export function getSettings(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => settingsIn(gateway.reader.system));
}

export function patchSettings(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, { body: settingsWanted }, (wanted) => {
    const given = Object.entries(wanted).filter(([, value]) => value !== undefined);
    if (given.length === 0) return badRequest("The body changes nothing.");
    const isOfBudget = given.some(([name]) => name.startsWith("command"));
    const level = isOfBudget ? LEVEL_6 : wanted.historyKept === true ? COMPACTION_LEVEL : 0;
    const answer = (revision: number): Answer => {
      // This node may not have applied the change yet.
      const { historyMs, historyKept, ...others } = settingsIn(gateway.reader.system);
      const isNew = wanted.historyMs !== undefined || wanted.historyKept === true;
      const before = isNew ? others : { ...others, historyMs, historyKept };
      const now = Object.entries({ ...before, ...wanted }).filter(
        ([name]) => name !== "historyMs" || wanted.historyKept !== true,
      );
      const set = now.filter(([, value]) => value !== null && value !== undefined);
      return jsonAnswer(JSON.stringify(Object.fromEntries(set)), writeHeaders(revision));
    };
    return { decide: changeSettings(wanted), level, answer };
  });
}

/** With wall-clock times, for display. */
function shown({ clocks }: Gateway, { number: id, expiresAt, ...grant }: Issued) {
  const leftMs = Math.max(0, expiresAt - clocks.clusterTime);
  return { id, ...grant, ...(expiresAt === 0 ? {} : { expiresAt: clocks.wallTimeMs + leftMs }) };
}
