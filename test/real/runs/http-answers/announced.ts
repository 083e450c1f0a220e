/**
 * The intended differences from the last release, each of which CHANGELOG.md announces. Empty the
 * list when a new version begins.
 *
 * A request with different effects would make all later answers differ. So an entry changes such a
 * request, or leaves it out. Only an added field is removed from the answers.
 */
import type { ComparedNode } from "./compared-node.ts";
import type { Generated } from "./requests.ts";

/** `other` is the node of the last release, whose state an entry may read. */
type Rule<Result> = (sent: Generated, other: ComparedNode) => Result | Promise<Result>;

export type Announced = { readonly reason: string } & (
  | { readonly leavesOut: Rule<boolean> }
  | { readonly sendsInstead: Rule<Generated> }
  /** `call` is a method and a route, and `added` matches the field in the compared text. */
  | { readonly call: string; readonly added: RegExp }
);

const READS_NO_BODY: ReadonlySet<string> = new Set(["GET", "HEAD", "DELETE"]);
const WITHOUT_BODY =
  /\/(?:settle|claim|ack|release|pause|resume|cancel|redrive|promote)$|queues.*renew$/u;

export const ANNOUNCED: readonly Announced[] = [
  {
    reason: "A transaction names its failed conditions.",
    call: "POST /v1/txn",
    added: /,"failed":\[[^\]]*\]/u,
  },
  {
    reason: "A call that takes no body refuses one, and says so.",
    leavesOut: ({ method, path, body }) =>
      !["", "{}"].includes(body) && (READS_NO_BODY.has(method) || WITHOUT_BODY.test(path)),
  },
  {
    reason: "The deletion of a key refuses a collection, unless it has the new parameter.",
    leavesOut: deletesCollection,
  },
  ...["/v1/kv/:key", "/v1/kv"].map((path) => ({
    reason: "A key without a value says that it has a collection.",
    call: `GET ${path}`,
    added: /,"collection":true/u,
  })),
  {
    reason: "The id of a job needs its second part.",
    leavesOut: ({ path, query }) =>
      /^\/v1\/(?:jobs|queues)\//u.test(path) && query.some((part) => /^id=\d+$/u.test(part)),
  },
  { reason: "A delayed job keeps its date.", call: "GET /v1/export", added: /,"dueAt":[^,}]+/gu },
  ...["/v1/export", "/v1/keys", "/v1/collections/:key", "/v1/quotas"].map((path) => ({
    reason: "A queue stores its clock, and so has more bytes.",
    call: `GET ${path}`,
    added: path === "/v1/quotas" ? /,"bytes":\d+/gu : /(?<="type":"stream"),"bytes":\d+/gu,
  })),
  ...["GET", "HEAD"].map((method) => ({
    reason: "The limits of a queue have a tag for If-Match.",
    call: `${method} /v1/jobs/:name/limits`,
    added: /; ETag: "[^"]*"/u,
  })),
  {
    reason: "A quota shows a prefix that is not UTF-8.",
    call: "GET /v1/quotas",
    added: /,"prefixBase64":"[^"]*"/gu,
  },
  {
    reason: "The deletion of a range must say what becomes of collections.",
    sendsInstead: (sent) => {
      const isOfRange = sent.method === "DELETE" && sent.path === "/v1/kv";
      const isSaid = sent.query.some((part) => /^(?:collections|key)=/u.test(part));
      return isOfRange && !isSaid ? { ...sent, query: [...sent.query, "collections=false"] } : sent;
    },
  },
];

async function deletesCollection(sent: Generated, other: ComparedNode): Promise<boolean> {
  const { method, path } = sent;
  const named = (name: RegExp): string[] => sent.query.filter((part) => name.test(part));
  const isInQuery = path === "/v1/kv" && named(/^key=/u).length > 0;
  if (method !== "DELETE" || !(isInQuery || path === "/v1/kv/:key")) return false;
  const read = { method: "GET", path: isInQuery ? "/v1/collections/" : "/v1/collections/:key" };
  const query = named(/^(?:key|db)=/u);
  const asked: Generated = { ...sent, ...read, query, headers: {}, body: "", token: "ADMIN" };
  return named(/^collections=/u).length > 0 || /^200 .*"length":/u.test(await other.ask(asked));
}

/** Resolves with the request that both builds should treat alike, or undefined if there is none. */
export async function alike(
  generated: Generated,
  announced: readonly Announced[],
  other: ComparedNode,
): Promise<Generated | undefined> {
  let sent = generated;
  for (const change of announced) {
    if ("leavesOut" in change && (await change.leavesOut(sent, other))) return undefined;
    if ("sendsInstead" in change) sent = await change.sendsInstead(sent, other);
  }
  return sent;
}

export function withoutAdded(
  answer: string,
  { method, path }: Generated,
  announced: readonly Announced[],
): string {
  return announced
    .filter((change) => "added" in change)
    .filter(({ call }) => call === `${method} ${path}`)
    .reduce((rest, { added }) => rest.replace(added, ""), answer);
}
