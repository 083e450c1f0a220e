/** Quotas: limits for the keys with a prefix, and how much of them is used. */

import type { QuotaInfo } from "../../../../clients/contract.ts";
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
import type { Answering } from "../response/answer.ts";
import { badKey, badRequest, RequestRefusal } from "../response/refusal.ts";
import { byAdmin, readByAdmin } from "./admin-call.ts";
import { quotaWanted } from "./bodies.ts";

/** Every write checks all of them. */
const QUOTAS_MAX = 100;
/** The prefix is a part of a record's name. */
const PREFIX_BYTES_MAX = 1_000;
const PARAMETERS = ["db", "prefix"];
const NO_LIMIT = "Give bytesMax, keysMax, bytesWarn or keysWarn; DELETE removes a quota.";

export function listQuotas(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => ({ quotas: gateway.reader.quotas.map(shown) }));
}

export function setQuota(gateway: Gateway, request: RequestView): Answering {
  const call = { body: quotaWanted, parameters: PARAMETERS };
  return byAdmin(gateway, request, call, (limits, query) => {
    const prefix = prefixIn(query);
    if (prefix instanceof RequestRefusal) return prefix;
    if (nameOf(prefix).length > PREFIX_BYTES_MAX) {
      return badKey(`the prefix of a quota can have at most ${PREFIX_BYTES_MAX} bytes`);
    }
    if (Object.values(limits).every((each) => each === undefined)) return badRequest(NO_LIMIT);
    const level = databaseOf(prefix) === 0 ? 0 : LEVEL_6;
    return { decide: put(prefix, quotaToValue(limits)), level };
  });
}

export function deleteQuota(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, { body: nothing, parameters: PARAMETERS }, (_fields, query) => {
    const prefix = prefixIn(query);
    return prefix instanceof RequestRefusal ? prefix : { decide: put(prefix, undefined) };
  });
}

function prefixIn(query: Query): ByteString | RequestRefusal {
  const database = DATABASES.find((one) => String(one) === (query.get("db") ?? "0"));
  if (database === undefined) return badRequest(`db is from 0 to ${DATABASE_COUNT - 1}.`);
  return keyIn(database, query.get("prefix") ?? "");
}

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
