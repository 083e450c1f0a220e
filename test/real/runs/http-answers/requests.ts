/**
 * Seeded requests for the routes that both builds declare, of which about half get a fault.
 * Nothing that they create expires during a run. Words like `LEASE` stand for the ids that a node
 * chose last.
 */
import assert from "node:assert/strict";
import * as z from "zod";
import type { SeededRandom } from "../../../../raft/index.ts";
import { ROUTES } from "../../../../server/api/http/app.ts";
import { parametersOf } from "../../../../server/api/http/openapi/document.ts";

export interface Generated {
  method: string;
  path: string;
  param: string;
  query: string[];
  headers: Record<string, string>;
  body: string;
  token: "ADMIN" | "USER" | "";
}

type Choices = Readonly<Record<string, readonly string[]>>;

const KEYS = ["a", "a/b", "a//b", "..", "a%2Fc", "%FF", "a+b", "b", "renew", "%2541"];
const FLAGS = ["", "true", "false", "1", "0"];
const ODD = ["", "-1", "01", "1e3", "x", "%", "%zz", "%FF", "9007199254740992", "k".repeat(1_025)];
const ODD_BODIES = [
  "",
  "{",
  "[]",
  "null",
  "{}",
  '{"x":1}',
  '{"ttl":5}',
  "\uFEFF{}",
  " ".repeat(9_000),
];
const ODD_HEADERS = [
  "If-Match",
  "If-None-Match",
  "If-Unmodified-Since",
  "If-Lock",
  "Session",
  "Idempotency-Key",
  "Content-Range",
  "Content-Encoding",
  "Origin",
  "Host",
  "Last-Event-ID",
];
const TYPES = ["application/json", "application/octet-stream", "application/x-ndjson", "text/html"];

/** By the name of a parameter or a header. All others are flags. */
const VALUES: Choices = {
  key: KEYS,
  prefix: ["", ...KEYS],
  start: KEYS,
  end: KEYS,
  name: KEYS,
  place: KEYS,
  db: ["0", "1"],
  limit: ["1", "50"],
  revision: ["0", "1"],
  minRevision: ["0", "1"],
  ttl: ["9h"],
  ttlMs: ["32400000"],
  visibility: ["9h"],
  visibilityMs: ["32400000"],
  wait: ["400ms"],
  waitMs: ["400"],
  lease: ["LEASE", "7"],
  token: ["TOKEN", "7"],
  id: ["JOB"],
  delay: ["9h"],
  delayMs: ["32400000"],
  maxDeliveries: ["3"],
  receipt: ["1-1.1"],
  consistency: ["stale", "linearizable"],
  cursor: ["AQAAAWE"],
  delimiter: ["/"],
  group: ["workers"],
  types: ["put", "delete,put"],
  after: ["0", "1"],
  trend: ["0"],
  "If-Match": ["*", '"1"'],
  "If-None-Match": ["*"],
  "If-Lock": ["a;TOKEN"],
  Session: ["SESSION;1;1"],
  "Idempotency-Key": ["a", '"b"'],
  "Last-Event-ID": ["1"],
};
/** By resource. The tokens 1 and 2 are those of the run. */
const IDS: Choices = {
  leases: ["LEASE", "7"],
  sessions: ["SESSION"],
  tokens: ["0", "3", "9", "40"],
  members: ["1", "2"],
  queues: ["a/q", "q", "a"],
  collections: ["a/h", "a/q", "a", "%FE"],
};
const ROLES = '"roles":[{"prefix":"a","may":["read"]}]';
const VALUE_BODIES = ["text", '{"n": 1.0}', "7", "v".repeat(40_000)];
const BODIES: Choices = {
  putKey: VALUE_BODIES,
  putKeyByQuery: VALUE_BODIES,
  addJob: VALUE_BODIES,
  transact: [
    '{"then":[{"op":"put","key":"a","value":[1.0]},{"op":"get","key":"b"}]}',
    '{"compare":[{"key":"a","target":"exists","value":true}],"else":[{"op":"range","prefix":"a"}]}',
  ],
  changeCollection: ['{"type":"hash","add":[{"name":"a","value":"1"}]}', '{"type":"set"}'],
  grantLease: ['{"ttl":"9h"}'],
  acquireLock: ['{"owner":"ana","ttl":"9h"}', '{"owner":"ben","ttl":"9h"}'],
  renewLock: ['{"token":TOKEN}'],
  createToken: [`{"name":"n",${ROLES}}`, '{"name":"n"}'],
  limitToken: ['{"limits":{"watches":3}}'],
  createTicket: ['{"prefix":"a","ttl":"1h"}', '{"prefix":"b","ttl":"1h"}'],
  setRole: [`{${ROLES}}`],
  redisCommand: ['["GET","a"]', '["INCR","b"]'],
  redisPipeline: ['[["GET","a"],["INCR","b"]]'],
  redisTransaction: ['[["GET","a"],["INCR","b"]]'],
  setQuota: ['{"keysMax":1000}'],
  putBackupNote: ['{"failure":"full"}'],
  changeSettings: ['{"sessionsMax":90000}', '{"sessionsMax":null}'],
  addMember: ['{"id":2,"peerAddress":"127.0.0.1:9002","clientAddress":"127.0.0.1:8002"}'],
  moveMember: ['{"clientAddress":"127.0.0.1:8002"}'],
  transferLeadership: ["", '{"to":1}'],
};

const operationSchema = z.object({
  operationId: z.string(),
  parameters: z.array(z.object({ name: z.string() })).default([]),
});
const documentSchema = z.object({
  paths: z.record(z.string(), z.record(z.string(), operationSchema)),
});

interface Declared {
  readonly route: (typeof ROUTES)[number];
  readonly parameters: ReturnType<typeof parametersOf>;
}

/** Returns the routes and parameters of this build that the other build's API document has, too. */
export function sharedWith(document: unknown): readonly Declared[] {
  const operations = Object.values(documentSchema.parse(document).paths).flatMap((methods) =>
    Object.values(methods),
  );
  return ROUTES.flatMap((route) => {
    const all = parametersOf(route);
    // Files such as the dashboard's are not in the document.
    if (route.id === undefined) return { route, parameters: all };
    const known = operations.find(({ operationId }) => operationId === route.id)?.parameters;
    if (known === undefined) return [];
    return { route, parameters: all.filter(({ name }) => known.some((one) => one.name === name)) };
  });
}

export function generate(random: SeededRandom, declared: readonly Declared[]): Generated {
  const pick = <Item>(items: readonly Item[]): Item =>
    items[random.below(items.length)] ?? assert.fail();
  const { route, parameters } = pick(declared);
  const { method, path, id = "" } = route;
  const param = pick(IDS[path.split("/")[2] ?? ""] ?? KEYS);
  const body = pick(BODIES[id] ?? [""]);
  const sent: Generated = { method, path, param, query: [], headers: {}, body, token: "ADMIN" };
  for (const { name, in: place, required } of parameters) {
    const isLeftOut = required !== true && random.below(6) > 0;
    if (place === "path" || name === "dryRun" || isLeftOut) continue;
    const value = pick(VALUES[name] ?? FLAGS);
    if (place === "header") sent.headers[name] = value;
    else sent.query.push(`${name}=${value}`);
  }
  if (random.below(4) === 0) sent.headers[body === "" ? "Accept" : "Content-Type"] = pick(TYPES);
  const names = parameters.filter((each) => each.in === "query").map(({ name }) => name);
  const faults: readonly Partial<Generated>[] = [
    { method: pick(["HEAD", "HEAD", "GET", "POST", "PATCH", "OPTIONS"]) },
    { path: path + pick(["/", "x", "/renew"]) },
    { param: pick(ODD) },
    { query: [] },
    { query: [...sent.query, `${pick([...names, "key", "recurse"])}=${pick(ODD)}`] },
    { query: [...sent.query.slice(1), `${pick([...names, "x"])}=${pick(ODD)}`] },
    { headers: { ...sent.headers, [pick(ODD_HEADERS)]: pick(["x", "*", '"1"']) } },
    { body: method === "GET" ? "" : pick(ODD_BODIES) },
    { token: "USER" },
    { token: pick(["USER", ""]) },
  ];
  const request = { ...sent, ...faults[random.below(2 * faults.length)] };
  // The only member must stay as it is.
  if (names.includes("dryRun")) request.query.push("dryRun");
  return request;
}
