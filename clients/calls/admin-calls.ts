/** The requests behind `kv.admin`, `kv.members` and backups. Loaded on demand. */

import {
  type BackupInfo,
  backupListSchema,
  type ClusterSettings,
  clusterSettingsSchema,
  type NewToken,
  newTokenSchema,
  type QuotaInfo,
  quotaListSchema,
  type RoleInfo,
  roleListSchema,
  type TokenInfo,
  tokenListSchema,
} from "../contract/access-contract.ts";
import { clientsResponseSchema, type NodeClients } from "../contract/client-contract.ts";
import { checkupSchema, type Finding } from "../contract/findings.ts";
import {
  type MembersChangedResponse,
  type MembersResponse,
  membersChangedSchema,
  membersResponseSchema,
} from "../contract/member-contract.ts";
import { API_PREFIX } from "../contract.ts";
import { integerOf, nameOf } from "../encoding/any-value.ts";
import { decode } from "../encoding/decode.ts";
import { withQuery } from "../encoding/key.ts";
import type { CallOptions, StatusOptions } from "../options.ts";
import type { ApiCall, ClusterCaller } from "../transport/caller.ts";

export { downloadBackup, downloadJournal } from "./backup.ts";

const TOKENS = `${API_PREFIX}/tokens`;
const ROLES = `${API_PREFIX}/roles`;
const QUOTAS = `${API_PREFIX}/quotas`;
const BACKUPS = `${API_PREFIX}/backups`;
const SETTINGS = `${API_PREFIX}/cluster/settings`;

function tokenPath(id: number): string {
  return `${TOKENS}/${integerOf("the id of a token", id)}`;
}

/** Without a body, the call removes what `path` names. */
function putOrDelete(name: string, path: string, body: string | undefined): ApiCall {
  return { name, method: body === undefined ? "DELETE" : "PUT", path, body: body ?? "{}" };
}

export async function createToken(
  caller: ClusterCaller,
  body: string,
  options: CallOptions,
): Promise<NewToken> {
  const call = {
    name: "admin.createToken",
    method: "POST",
    path: TOKENS,
    body,
    needsAnswer: true,
  } as const;
  const answer = await caller.call(call, options);
  return decode(newTokenSchema, answer, "unknown");
}

export async function tokens(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<readonly TokenInfo[]> {
  const answer = await caller.read({ name: "admin.tokens", path: TOKENS }, options);
  return decode(tokenListSchema, answer?.body).tokens;
}

export async function limitToken(
  caller: ClusterCaller,
  id: number,
  body: string,
  options: CallOptions,
): Promise<void> {
  await caller.call(
    { name: "admin.limitToken", method: "PATCH", path: tokenPath(id), body },
    options,
  );
}

export async function revokeToken(
  caller: ClusterCaller,
  id: number,
  options: CallOptions,
): Promise<void> {
  await caller.call({ name: "admin.revokeToken", method: "DELETE", path: tokenPath(id) }, options);
}

export async function roles(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<readonly RoleInfo[]> {
  const answer = await caller.read({ name: "admin.roles", path: ROLES }, options);
  return decode(roleListSchema, answer?.body).roles;
}

export async function setRole(
  caller: ClusterCaller,
  name: string,
  body: string | undefined,
  options: CallOptions,
): Promise<void> {
  const path = withQuery(ROLES, [["name", name]]);
  await caller.call(putOrDelete("admin.setRole", path, body), options);
}

export async function quotas(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<readonly QuotaInfo[]> {
  const answer = await caller.read({ name: "admin.quotas", path: QUOTAS }, options);
  return decode(quotaListSchema, answer?.body).quotas;
}

export async function setQuota(
  caller: ClusterCaller,
  { prefix, db }: { readonly prefix: string; readonly db: number | undefined },
  body: string | undefined,
  options: CallOptions,
): Promise<void> {
  const path = withQuery(QUOTAS, [
    ["db", db?.toString()],
    ["prefix", nameOf("the prefix of a quota", prefix)],
  ]);
  await caller.call(putOrDelete("admin.setQuota", path, body), options);
}

export async function backups(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<readonly BackupInfo[]> {
  const answer = await caller.read({ name: "admin.backups", path: BACKUPS }, options);
  return decode(backupListSchema, answer?.body).backups;
}

export async function noteBackup(
  caller: ClusterCaller,
  place: string,
  body: string | undefined,
  options: CallOptions,
): Promise<void> {
  const path = withQuery(BACKUPS, [["place", place]]);
  await caller.call(putOrDelete("admin.noteBackup", path, body), options);
}

export async function clients(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<readonly NodeClients[]> {
  const answer = await caller.readNode(
    { name: "admin.clients", path: `${API_PREFIX}/clients` },
    options,
  );
  return decode(clientsResponseSchema, answer?.body).nodes;
}

export async function checkup(
  caller: ClusterCaller,
  options: StatusOptions,
): Promise<{ readonly findings: readonly Finding[]; readonly advice: readonly Finding[] }> {
  const path = `${API_PREFIX}/cluster`;
  const answer = await caller.readNode({ name: "admin.checkup", path }, options);
  const { findings, advice = [] } = decode(checkupSchema, answer?.body);
  return { findings, advice };
}

export async function settings(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<ClusterSettings> {
  const answer = await caller.read({ name: "admin.settings", path: SETTINGS }, options);
  return decode(clusterSettingsSchema, answer?.body);
}

export async function changeSettings(
  caller: ClusterCaller,
  body: string,
  options: CallOptions,
): Promise<ClusterSettings> {
  const answer = await caller.call(
    { name: "admin.changeSettings", method: "PATCH", path: SETTINGS, body },
    options,
  );
  return decode(clusterSettingsSchema, answer, "unknown");
}

export async function members(
  caller: ClusterCaller,
  options: CallOptions,
): Promise<MembersResponse> {
  const answer = await caller.read(
    { name: "members.list", path: `${API_PREFIX}/members` },
    options,
  );
  return decode(membersResponseSchema, answer?.body);
}

/** The path of `change` is relative to the API's prefix. */
export async function changeMembers(
  caller: ClusterCaller,
  change: Pick<ApiCall, "method" | "path" | "body">,
  options: CallOptions,
): Promise<MembersChangedResponse> {
  const call = { ...change, name: "members.change", path: `${API_PREFIX}/${change.path}` };
  return decode(membersChangedSchema, await caller.call(call, options), "unknown");
}
