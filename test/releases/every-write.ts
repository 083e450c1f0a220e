/**
 * Every kind of write that a client can retry with a session or an Idempotency-Key, in an order in
 * which each finds what it needs. retries.e2e.test.ts checks that no route or parameter is missing.
 *
 * `<at>` is a prefix of the keys, `<lease>` a lease, `<lock>` a held lock with its token, and
 * `<receipt>` the receipt of a newly claimed job of the queue `<at>jobs`. From feature level 14 on,
 * `<at>users/` has a unique index on `email`.
 */

export interface Write {
  /** The method and the target. */
  readonly line: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** 200 by default. */
  readonly status?: number;
}

const KEYS: readonly Write[] = [
  { line: "PUT /v1/kv/<at>text", body: "a text" },
  { line: "PUT /v1/kv/<at>empty", body: "" },
  { line: "PUT /v1/kv/<at>json", headers: { "Content-Type": "application/json" }, body: "[1, 2]" },
  {
    line: "PUT /v1/kv/<at>raw",
    headers: { "Content-Type": "application/octet-stream" },
    body: "a",
  },
  { line: "PUT /v1/kv/<at>text?prev", headers: { "If-Match": "*" }, body: "another text" },
  { line: "PUT /v1/kv/<at>new", headers: { "If-None-Match": "*" }, body: "1" },
  { line: "PUT /v1/kv/<at>none", headers: { "If-Match": '"1"' }, body: "1", status: 412 },
  { line: "PUT /v1/kv/<at>locked", headers: { "If-Lock": "<lock>" }, body: "1" },
  { line: "PUT /v1/kv/<at>apart?db=1", body: "1" },
  { line: "PUT /v1/kv/<at>hour?ttl=1h", body: "1" },
  { line: "PUT /v1/kv/<at>hours?ttlMs=7200000", body: "1" },
  { line: "PUT /v1/kv/<at>leased?lease=<lease>", body: "1" },
  { line: "PUT /v1/kv?key=<at>a/../b&db=2&prev&ttl=1h", body: "1" },
  { line: "PUT /v1/kv?key=<at>a/../c&ttlMs=7200000", body: "1" },
  { line: "PUT /v1/kv?key=<at>a/../d&lease=<lease>", body: "1" },
  { line: "DELETE /v1/kv/<at>new" },
  { line: "DELETE /v1/kv/<at>raw?prev", headers: { "If-Match": "*" } },
  { line: "DELETE /v1/kv/<at>apart?db=1" },
  { line: "DELETE /v1/kv?key=<at>a/../c" },
  { line: "DELETE /v1/kv?prefix=<at>hour&limit=1" },
  { line: "DELETE /v1/kv?start=<at>hour&end=<at>i&collections" },
  { line: "DELETE /v1/kv?all&db=2" },
];

function transaction(body: string, query = ""): Write {
  return { line: `POST /v1/txn${query}`, body };
}

const TRANSACTIONS: readonly Write[] = [
  transaction(`{"then":[
    {"op":"put","key":"<at>t/text","value":"a"},
    {"op":"put","key":"<at>t/json","value":{"b":1,"a":2},"ttlMs":3600000},
    {"op":"put","key":"<at>t/bytes","value":"/w==","type":"binary"},
    {"op":"put","key":"<at>t/leased","value":"a","lease":<lease>},
    {"op":"add","key":"<at>t/count","by":5},
    {"op":"append","key":"<at>t/log","value":"a"}]}`),
  transaction(`{"compare":[
    {"key":"<at>t/text","target":"revision","op":">","value":0},
    {"key":"<at>t/text","target":"createRevision","op":"!=","value":0},
    {"key":"<at>t/text","target":"version","value":1},
    {"key":"<at>t/text","target":"value","value":"a"},
    {"key":"<at>t/none","target":"exists","value":false}],"then":[
    {"op":"get","key":"<at>t/count"},
    {"op":"range","prefix":"<at>t/l","limit":1},
    {"op":"range","start":"<at>t/a","end":"<at>t/c"},
    {"op":"delete","key":"<at>t/text"},
    {"op":"delete","prefix":"<at>t/j"},
    {"op":"delete","start":"<at>t/x","end":"<at>t/y"}]}`),
  transaction(`{"compare":[{"prefix":"<at>t/","target":"changed","value":1}],
    "else":[{"op":"add","key":"<at>t/count","by":-1}]}`),
  transaction('{"then":[{"op":"put","key":"/w==","keyEncoding":"base64","value":"a"}]}', "?db=3"),
];

function change(key: string, body: string): Write {
  return { line: `POST /v1/collections/<at>${key}`, body };
}

/** Adds, replaces, adds again what it removes, and removes. */
function changesOf(type: string, element: (name: string) => string, naming: string): Write[] {
  const removal = (name: string): string => `{"${naming}":"${name}"}`;
  return [
    `"add":[${element("a")},${element("b")},${element("c")}]`,
    `"remove":[${removal("a")},${removal("x")},${removal("a")}],"add":[${element("d")}]`,
    `"remove":[${removal("b")}],"add":[${element("b")}]`,
    `"remove":[${removal("c")}]`,
  ].map((fields) => change(type, `{"type":"${type}",${fields}}`));
}

const COLLECTIONS: readonly Write[] = [
  ...changesOf("list", (name) => `{"value":"${name}"}`, "value"),
  ...changesOf("hash", (name) => `{"name":"${name}","value":{"base64":"/w=="}}`, "name"),
  ...changesOf("set", (name) => `{"name":"${name}"}`, "name"),
  ...changesOf("sorted-set", (name) => `{"name":"${name}","score":1.5}`, "name"),
  change("moved", '{"type":"set","moveFrom":"<at>set"}'),
  change("moved?ttl=1h", '{"type":"set"}'),
  change("set?db=1&ttlMs=3600000", '{"type":"set","add":[{"name":"a"}]}'),
  { ...change("hash", '{"type":"set","add":[{"name":"a"}]}'), status: 409 },
  { ...change("hash", '{"type":"hash"}'), headers: { "If-None-Match": "*" }, status: 412 },
  {
    ...change("hash", '{"type":"hash","remove":[{"name":"d"}]}'),
    headers: { "If-Match": "*", "If-Lock": "<lock>" },
  },
  change("stream", '{"type":"stream","add":[{"id":"1-0","fields":[["a","1"]]}]}'),
  change("stream", '{"type":"stream","stream":{"lastId":"5-0","deletedId":"0-0","added":5}}'),
  change("stream", '{"type":"stream","groups":[{"name":"g","lastId":"1-0","read":1}]}'),
  change("stream", '{"type":"stream","consumers":[{"group":"g","name":"c"}]}'),
  change(
    "stream",
    `{"type":"stream","pending":[{"group":"g","consumer":"c","id":"1-0","idleMs":5,"deliveries":2}]}`,
  ),
  change(
    "stream",
    '{"type":"stream","remove":[{"id":"1-0"}],"add":[{"fields":[["a","2"]]}],"maxLength":9}',
  ),
];

const JOBS: readonly Write[] = [
  { line: "POST /v1/queues/<at>mails", body: "to ann" },
  {
    line: "POST /v1/queues/<at>mails?db=1",
    headers: { "Content-Type": "application/json" },
    body: '{"to":"bob"}',
  },
];

/** The writes of release 0.3.0. */
export const WRITES_OF_LEVEL_6: readonly Write[] = [
  ...KEYS,
  ...TRANSACTIONS,
  ...COLLECTIONS,
  ...JOBS,
];

/** The writes that release 0.4.0 added. */
export const WRITES_OF_LEVEL_7: readonly Write[] = [
  { line: "POST /v1/queues/<at>later?delay=1h", body: "a" },
  { line: "POST /v1/queues/<at>later?delayMs=3600000", body: "b" },
  { line: "POST /v1/queues/<at>jobs/ack?receipt=<receipt>&db=0" },
  { line: "POST /v1/queues/<at>jobs/ack?receipt=1-0.1", status: 412 },
  { line: "POST /v1/queues/<at>jobs/renew?receipt=<receipt>&visibility=2h&db=0" },
  { line: "POST /v1/queues/<at>jobs/renew?receipt=<receipt>&visibilityMs=7200000" },
  { line: "POST /v1/jobs/<at>jobs/release?receipt=<receipt>&delay=1h&db=0" },
  { line: "POST /v1/jobs/<at>jobs/release?receipt=<receipt>&delayMs=3600000" },
  { line: "POST /v1/jobs/<at>jobs/release?receipt=<receipt>&maxDeliveries=1&deadLetter=<at>dead" },
  change(
    "timed",
    `{"type":"stream","add":[{"id":"1-0","fields":[["value","a"]]}],
    "groups":[{"name":"workers","lastId":"1-0"}]}`,
  ),
  change(
    "timed",
    `{"type":"stream","pending":[
    {"group":"workers","consumer":"http:claimed","id":"1-0","idleMs":0,
    "dueInMs":3600000,"deliveries":1}]}`,
  ),
];

/** The writes that need feature level 8. */
export const WRITES_OF_LEVEL_8: readonly Write[] = [
  { line: "POST /v1/jobs/<at>jobs/release?receipt=<receipt>&delay=1h&error=failed" },
  { line: "POST /v1/queues/<at>later?at=2099-01-31T09:00:00Z", body: "c" },
  { line: "POST /v1/queues/<at>later?atMs=4102444800000", body: "d" },
  transaction(`{"then":[
    {"op":"enqueue","key":"<at>mails","value":{"to":"ann"}},
    {"op":"enqueue","key":"<at>mails","value":"later","delay":"1h"},
    {"op":"ack","key":"<at>jobs","receipt":"<receipt>"}]}`),
  { ...transaction('{"then":[{"op":"ack","key":"<at>jobs","receipt":"1-0.1"}]}'), status: 412 },
];

/** Nodes up to release 0.5.0 refuse these parameters, which need no feature level. */
export const WRITES_AFTER_0_5_0: readonly Write[] = [
  { line: "PUT /v1/kv/<at>leased?keepExpiry", body: "2" },
  { line: "PUT /v1/kv?key=<at>a/../b&keepExpiry", body: "2" },
];

/** The writes of release 1.1.0. Its nodes accept `showTtl` at any level. */
export const WRITES_OF_LEVEL_12: readonly Write[] = [
  { line: "POST /v1/jobs/<at>jobs/release?receipt=<receipt>&delay=1h&uncounted" },
  change("fields", '{"type":"hash","add":[{"name":"a","value":"1","ttlMs":3600000}]}'),
  change(
    "fields",
    `{"type":"hash","remove":[{"name":"a"}],"add":[
    {"name":"b","value":"2","expiresAt":4102444800000},{"name":"c","value":"3"}]}`,
  ),
  // The key has no expiry, since the remaining time differs between an answer and its repetition.
  transaction('{"then":[{"op":"add","key":"<at>t/count","by":1}]}', "?showTtl"),
];

function rateLimit(fields: string, query = ""): Write {
  return { line: `POST /v1/rate-limit${query}`, body: `{"key":"<at>rate",${fields}}` };
}

/** The writes of release 2.0.0. */
export const WRITES_OF_LEVEL_13: readonly Write[] = [
  { line: "POST /v1/queues/<at>pages?group=a", body: "a" },
  transaction('{"then":[{"op":"enqueue","key":"<at>pages","value":"b","group":"b"}]}'),
  { line: "PUT /v1/jobs/<at>pages/limits?db=0", body: '{"eachGroup":{"rate":5,"per":"1s"}}' },
  { line: "PUT /v1/jobs/<at>pages/limits?group=a", body: '{"ordered":true}' },
  { line: "POST /v1/jobs/<at>pages/pause?for=1h&db=0" },
  { line: "POST /v1/jobs/<at>pages/pause?group=a&forMs=3600000" },
  { line: "POST /v1/jobs/<at>pages/resume?group=a&db=0" },
  { line: "POST /v1/jobs/<at>pages/cancel?group=a&db=0" },
  { line: "POST /v1/jobs/<at>pages/cancel?group=a&continue" },
  { line: "POST /v1/jobs/<at>pages/cancel?id=1-1" },
  change(
    "imported",
    '{"type":"stream","add":[{"id":"1-0","fields":[["job:group","a"],["value","a"]]}]}',
  ),
  change(
    "imported",
    `{"type":"stream","limits":[{"concurrency":2,"paused":true},
    {"group":"a","ordered":true,"paused":true,"resumesInMs":3600000}]}`,
  ),
  change("imported", '{"type":"stream","grouped":true}'),
  transaction(`{"compare":[{"key":"<at>t/count","target":"value","op":"<","value":10.5}],"then":[
    {"op":"put","key":"<at>t/leased","value":"b","keepExpiry":true},
    {"op":"put","key":"<at>t/window","value":"1","ttl":"1h","keepExpiry":true}]}`),
  {
    ...transaction(`{"compare":[{"key":"<at>t/log","target":"value","op":">=","value":0}],
    "then":[{"op":"delete","key":"<at>t/log"}]}`),
    status: 409,
  },
  { line: "PUT /v1/kv/<at>pages", body: "over a queue", status: 409 },
  { ...transaction('{"then":[{"op":"put","key":"<at>pages","value":"a"}]}'), status: 409 },
  transaction(`{"then":[
    {"op":"put","key":"<at>list","value":"a","collections":true},
    {"op":"delete","prefix":"<at>sorted","collections":true}]}`),
];

/** The writes that need feature level 14. */
export const WRITES_OF_LEVEL_14: readonly Write[] = [
  rateLimit('"limit":3,"window":"1h"'),
  rateLimit('"limit":3,"cost":3,"windowMs":3600000'),
  { ...rateLimit('"limit":3,"window":"2h"'), status: 409 },
  { ...rateLimit('"limit":3,"window":"2h"', "?db=1"), headers: { "If-Lock": "<lock>" } },
  transaction(`{"compare":[
    {"key":"<at>rate","target":"exists","value":true},
    {"key":"<at>rate","target":"version","value":0},
    {"prefix":"<at>rate","target":"changed","value":1}],
    "else":[{"op":"delete","key":"<at>rate"}]}`),
  { line: "DELETE /v1/kv/<at>pages?collections" },
  transaction('{"then":[{"op":"put","key":"<at>users/ann","value":{"email":"a"}}]}'),
  {
    ...transaction('{"then":[{"op":"put","key":"<at>users/bob","value":{"email":"a"}}]}'),
    status: 409,
  },
  { line: "PUT /v1/kv/<at>users/bob", body: "no JSON", status: 422 },
  ...[200, 412].map((status) => ({
    line: "PUT /v1/jobs/<at>swapped/limits",
    body: `{"concurrency":${status}}`,
    headers: { "If-Match": '"0.0.0.0-0.0.0.0"' },
    status,
  })),
];
