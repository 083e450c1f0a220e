/** Quotas: limits for the keys with a prefix, and how much of them is used. */

import type { QuotaInfo, QuotaLimits } from "../../../../clients/contract.ts";
import {
  ALL_QUOTAS,
  type ByteString,
  DATABASE_COUNT,
  DATABASES,
  databaseOf,
  isWarned,
  keyIn,
  LEVEL_6,
  nameOf,
  quotaToName,
  quotaToValue,
  type Used,
} from "../../../kv/index.ts";
import type { Decide } from "../../access/system-change.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import type { Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, jsonAnswer, writeHeaders } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badKey, badRequest, RequestRefusal } from "../response/refusal.ts";
import { byAdmin, readByAdmin, refuseOnOlder } from "./admin-call.ts";
import { quotaWanted } from "./bodies.ts";

/** Every write checks all of them. */
const QUOTAS_MAX = 100;
/** The prefix is a part of a record's name. */
const PREFIX_BYTES_MAX = 1_000;
const NO_LIMIT = "Give bytesMax, keysMax, bytesWarn or keysWarn; DELETE removes a quota.";

export function listQuotas(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => ({ quotas: gateway.reader.quotas.map(shown) }));
}

export function setQuota(gateway: Gateway, request: RequestView): Answering {
  const run: Run<QuotaLimits> = (limits, change, query) => {
    const prefix = prefixIn(query);
    if (prefix instanceof RequestRefusal) return refuse(request, prefix);
    if (nameOf(prefix).length > PREFIX_BYTES_MAX) {
      return refuse(
        request,
        badKey(`the prefix of a quota can have at most ${PREFIX_BYTES_MAX} bytes`),
      );
    }
    const isNothing = Object.values(limits).every((each) => each === undefined);
    if (isNothing) return refuse(request, badRequest(NO_LIMIT));
    const early = refuseOnOlder(gateway, databaseOf(prefix) === 0 ? 0 : LEVEL_6);
    if (early === undefined) change(put(prefix, quotaToValue(limits)), done);
    return early;
  };
  return byAdmin(gateway, request, quotaWanted, run, ["db", "prefix"]);
}

export function deleteQuota(gateway: Gateway, request: RequestView): Answering {
  const run: Run<object> = (_fields, change, query) => {
    const prefix = prefixIn(query);
    if (prefix instanceof RequestRefusal) return refuse(request, prefix);
    change(put(prefix, undefined), done);
    return undefined;
  };
  return byAdmin(gateway, request, nothing, run, ["db", "prefix"]);
}

function prefixIn(query: Query): ByteString | RequestRefusal {
  const database = DATABASES.find((one) => String(one) === (query.get("db") ?? "0"));
  if (database === undefined) return badRequest(`db is from 0 to ${DATABASE_COUNT - 1}.`);
  return keyIn(database, query.get("prefix") ?? "");
}

type Run<Fields> = Parameters<typeof byAdmin<Fields>>[3];

function put(prefix: ByteString, value: ByteString | undefined): Decide<"too-many" | "no-quota"> {
  return (system) => {
    const name = quotaToName(prefix);
    const known = system.find(name);
    if (value === undefined && known === undefined) return { refusal: "no-quota" };
    const isNew = known === undefined && system.list(ALL_QUOTAS).length >= QUOTAS_MAX;
    if (isNew) return { refusal: "too-many" };
    return { compares: [], changes: [{ name, value, ttlMs: 0 }] };
  };
}

function done(revision: number): Answer {
  return jsonAnswer(`{"revision":${revision}}`, writeHeaders(revision));
}

function shown(used: Used): QuotaInfo {
  const { prefix, bytesMax, keysMax, bytesWarn, keysWarn, bytes, keys } = used;
  return {
    ...(databaseOf(prefix) === 0 ? {} : { db: databaseOf(prefix) }),
    prefix: Buffer.from(nameOf(prefix), "latin1").toString(),
    ...(bytesMax === 0 ? {} : { bytesMax }),
    ...(keysMax === 0 ? {} : { keysMax }),
    ...(bytesWarn === 0 ? {} : { bytesWarn }),
    ...(keysWarn === 0 ? {} : { keysWarn }),
    bytes,
    keys,
    ...(isWarned(used) ? { warned: true } : {}),
  };
}
