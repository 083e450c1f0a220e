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
import { type Answering, jsonAnswer, writeHeaders } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badRequest } from "../response/refusal.ts";
import { byAdmin, levelOfRights, readByAdmin, refuseOnOlder } from "./admin-call.ts";
import { limitsWanted, settingsWanted, tokenWanted } from "./bodies.ts";

export function createToken(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, tokenWanted, ({ ttlMs = 0, limits, ...grant }, change) => {
    const hasRoles = grant.roles !== undefined || grant.roleNames !== undefined;
    if ((grant.admin === true) === (hasRoles || grant.backup === true)) {
      return refuse(request, badRequest("Give either admin, or roles, roleNames or backup."));
    }
    const early = refuseOnOlder(gateway, grant.backup ? LEVEL_6 : levelOfRights(grant.roles));
    if (early !== undefined) return early;
    const token = newToken();
    let number = 0;
    const tell = (given: number): void => {
      number = given;
    };
    change(issue(token, grant, ttlMs, tell, limits), (revision) => {
      const expiresAt = ttlMs === 0 ? 0 : gateway.clocks.clusterTime + ttlMs;
      const own = limits === undefined ? {} : { limits };
      const json = { token, ...shown(gateway, { ...grant, ...own, number, expiresAt }) };
      return jsonAnswer(JSON.stringify(json), writeHeaders(revision), 201);
    });
    return undefined;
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
  return byAdmin(gateway, request, limitsWanted, ({ limits }, change) => {
    const now = () => gateway.clocks.clusterTime;
    change(setLimits(number, limits, now), (revision) =>
      jsonAnswer(JSON.stringify({ limits }), writeHeaders(revision)),
    );
    return undefined;
  });
}

export function revokeToken(gateway: Gateway, request: RequestView): Answering {
  const number = numberOf(request);
  if (number === undefined) return refuse(request, NO_ID);
  return byAdmin(gateway, request, nothing, (_fields, change) => {
    change(revoke(number), (revision) => jsonAnswer('{"revoked":true}', writeHeaders(revision)));
    return undefined;
  });
}

export function getSettings(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => settingsIn(gateway.reader.system));
}

export function patchSettings(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, settingsWanted, (wanted, change) => {
    const given = Object.entries(wanted).filter(([, value]) => value !== undefined);
    if (given.length === 0) {
      return refuse(request, badRequest("The body changes nothing."));
    }
    const isOfBudget = given.some(([name]) => name.startsWith("command"));
    const level = isOfBudget ? LEVEL_6 : wanted.historyKept === true ? COMPACTION_LEVEL : 0;
    const early = refuseOnOlder(gateway, level);
    if (early !== undefined) return early;
    change(changeSettings(wanted), (revision) => {
      // This node may not have applied the change yet.
      const { historyMs, historyKept, ...others } = settingsIn(gateway.reader.system);
      const isNew = wanted.historyMs !== undefined || wanted.historyKept === true;
      const before = isNew ? others : { ...others, historyMs, historyKept };
      const now = Object.entries({ ...before, ...wanted }).filter(
        ([name]) => name !== "historyMs" || wanted.historyKept !== true,
      );
      const set = now.filter(([, value]) => value !== null && value !== undefined);
      return jsonAnswer(JSON.stringify(Object.fromEntries(set)), writeHeaders(revision));
    });
    return undefined;
  });
}

/** With wall-clock times, for display. */
function shown({ clocks }: Gateway, { number: id, expiresAt, ...grant }: Issued) {
  const leftMs = Math.max(0, expiresAt - clocks.clusterTime);
  return { id, ...grant, ...(expiresAt === 0 ? {} : { expiresAt: clocks.wallTimeMs + leftMs }) };
}
