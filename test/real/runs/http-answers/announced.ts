/**
 * The intended differences from the last release, each of which CHANGELOG.md announces. A release
 * empties the list.
 *
 * A request with different effects would make all later answers differ. So an entry changes such a
 * request, or leaves it out. Only an added field is removed from the answers.
 */
import { byAdmin, type ComparedNode } from "./compared-node.ts";
import type { Generated } from "./requests.ts";

/** `other` is the node of the last release, whose state an entry may read. */
type Rule<Result> = (sent: Generated, other: ComparedNode) => Result | Promise<Result>;

export type Announced = { readonly reason: string } & (
  | { readonly leavesOut: Rule<boolean> }
  | { readonly sendsInstead: Rule<Generated> }
  /** `call` is a method and a route, and `added` matches the field in the compared text. */
  | { readonly call: string; readonly added: RegExp }
);

export const ANNOUNCED: readonly Announced[] = [
  {
    reason: "A quota has a revision.",
    call: "GET /v1/quotas",
    added: /,"revision":\d+(?=\}[,\]])/gu,
  },
  {
    reason: "A change of a quota takes conditions.",
    leavesOut: ({ method, path, headers }) =>
      /^(?:PUT|DELETE) \/v1\/quotas$/u.test(`${method} ${path}`) &&
      ("If-Match" in headers || "If-None-Match" in headers),
  },
  {
    reason: "A claim and a release take deadLetter without maxDeliveries.",
    leavesOut: (sent) =>
      /^POST .*\/(?:claim|release)$/u.test(`${sent.method} ${sent.path}`) &&
      partsOf(sent, "deadLetter").length > 0 &&
      partsOf(sent, "maxDeliveries").length === 0,
  },
  {
    reason: "A put does not replace a Redis type.",
    leavesOut: async (sent, other) => {
      const put = putOf(sent);
      if (put === undefined) return false;
      // The route for Redis types takes the key only in its path, where a plus is no space.
      const param =
        partsOf(put, "key")[0]?.slice("key=".length).replaceAll("+", "%20") ?? put.param;
      const path = `/v1/collections/:key${/:key(\/.*)/u.exec(put.path)?.[1] ?? ""}`;
      const read = { ...byAdmin("GET", path), param, query: partsOf(put, "db") };
      return (await other.ask(read)).startsWith("200");
    },
  },
  {
    reason: "A job that is claimed without a receipt has another consumer, and its own deadline.",
    sendsInstead: async (sent, other) => {
      if (`${sent.method} ${sent.path}` !== "POST /v1/queues/:name/claim") return sent;
      const query = sent.query.filter((part) => !/^receipts=(?:false|0)$/u.test(part));
      if (partsOf({ ...sent, query }, "receipts").length > 0) return sent;
      const read = { ...byAdmin("GET", "/v1/jobs/:name/ready"), param: sent.param };
      const ready = await other.ask({ ...read, query: partsOf(sent, "db", "or") });
      return ready.includes('"ready":true') ? { ...sent, query: ["receipts", ...query] } : sent;
    },
  },
  {
    reason: "An Idempotency-Key belongs to its token's name, so the two tokens share none.",
    sendsInstead: (sent) => {
      if (sent.token !== "USER") return sent;
      const own = (key: string): string => key.replace(/[^"]/u, "u$&");
      if (sent.path.startsWith("/v1/requests/")) return { ...sent, param: own(sent.param) };
      const key = sent.headers["Idempotency-Key"];
      if (key === undefined) return sent;
      return { ...sent, headers: { ...sent.headers, "Idempotency-Key": own(key) } };
    },
  },
];

function partsOf({ query }: Generated, ...names: readonly string[]): string[] {
  return query.filter((part) => names.some((name) => part.startsWith(`${name}=`)));
}

/** Returns a transaction's put as a request of its own, or undefined if `sent` puts no key. */
function putOf(sent: Generated): Generated | undefined {
  if (sent.method === "PUT" && sent.path.startsWith("/v1/kv")) return sent;
  const param = /"op":"put","key":"(\w+)"/u.exec(sent.body)?.[1];
  return param === undefined ? undefined : { ...sent, path: "/v1/kv/:key", param };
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
