/**
 * Every kind of data, by the feature level that brought it, for record-data.ts. Each kind is
 * written below the prefix `at`, in the words that its first release understood.
 */

/** Each call fails unless the node accepts it. */
export interface Writer {
  /** Sends a request such as `PUT /v1/kv/a`. Resolves with the JSON of its response. */
  http(line: string, body?: string | Buffer, more?: More): Promise<Record<string, unknown>>;
  /** The same at the port for etcd's clients. */
  etcd(path: string, request: object): Promise<Record<string, unknown>>;
  /** Sends the commands on one connection. */
  redis(...lines: readonly string[]): Promise<void>;
  /** Runs the release's command line. */
  command(line: string): void;
}

interface More {
  readonly headers?: Readonly<Record<string, string>>;
  /** The status of an expected refusal. */
  readonly status?: number;
}

export interface Kind {
  readonly since: number;
  write(writer: Writer, at: string): Promise<void>;
  /** The reads of its collections, in the forms that `repliesTo` takes. */
  reads?(at: string): readonly string[];
}

/** An export has the dates at which its keys expire, and must stay valid: about 63 years. */
const SECONDS = 2_000_000_000;

const typed = (type: string): More => ({ headers: { "Content-Type": type } });
const base64 = (text: string): string => Buffer.from(text).toString("base64");
const numbered = (count: number, words: (number: number) => string): string =>
  Array.from({ length: count }, (_, number) => words(number)).join(" ");

async function claim({ http }: Writer, queue: string, more?: More): Promise<string> {
  const { jobs } = await http(`POST /v1/queues/${queue}/claim?receipts&visibility=1h`, "", more);
  return String(Object(jobs)[0].receipt);
}

async function values({ http }: Writer, at: string): Promise<void> {
  await http(`PUT /v1/kv/${at}/text`, "first");
  await http(`PUT /v1/kv/${at}/text`, "zweite Größe");
  await http(`PUT /v1/kv/${at}/empty`, "");
  await http(`PUT /v1/kv/${at}/json`, '{"list":[1,null,"a"]}', typed("application/json"));
  const bytes = Buffer.of(0, 255, 10, 128);
  await http(`PUT /v1/kv/${at}/bytes`, bytes, typed("application/octet-stream"));
  await http(`PUT /v1/kv/${at}/%FF%00`, "under a key that is no text");
  await http(`PUT /v1/kv/${at}/deleted`, "gone");
  // The session remembers each kind of answer.
  const { id } = await http("POST /v1/sessions", "");
  const headers = (sequence: number) => ({ Session: `${id};${sequence};1` });
  await http(`PUT /v1/kv/${at}/once`, "once", { headers: headers(1) });
  await http(`DELETE /v1/kv/${at}/deleted`, undefined, { headers: headers(2) });
  const ifAbsent = { ...headers(3), "If-None-Match": "*" };
  await http(`PUT /v1/kv/${at}/text`, "refused", { headers: ifAbsent, status: 412 });
}

async function coordination({ http, redis, command }: Writer, at: string): Promise<void> {
  const { id } = await http("POST /v1/leases", '{"ttlMs":3600000}');
  await http(`PUT /v1/kv/${at}/leased?lease=${id}`, "held");
  await http(`POST /v1/leases/${id}/keepalive`, "");
  const revoked = await http("POST /v1/leases", '{"ttlMs":3600000}');
  await http(`PUT /v1/kv/${at}/revoked?lease=${revoked["id"]}`, "gone");
  await http(`DELETE /v1/leases/${revoked["id"]}`);
  const { token } = await http(`POST /v1/locks/${at}`, '{"ttlMs":3600000,"owner":"ana"}');
  await http(`PUT /v1/kv/${at}/locked`, "ana", { headers: { "If-Lock": `${at};${token}` } });
  await http(`PUT /v1/kv/${at}/keyed`, "once", { headers: { "Idempotency-Key": at } });
  const transaction = {
    compare: [{ key: `${at}/text`, target: "version", value: 2 }],
    then: [
      { op: "add", key: `${at}/count`, by: 5 },
      { op: "put", key: `${at}/range/a`, value: "gone" },
    ],
  };
  await http("POST /v1/txn", JSON.stringify(transaction));
  await http(`DELETE /v1/kv?prefix=${at}/range/`);
  await redis(`SET ${at}/expiring later EX ${SECONDS}`, `SET ${at}/expired gone PX 1`);
  await redis("MULTI", `INCRBY ${at}/count 2`, `APPEND ${at}/log a`, "EXEC");
  command(`role ${at} --allow read,write:${at}/`);
  command(`token create ${at} --role ${at} --max-requests 100`);
  command(`quota ${at}/small/ --max-keys 1`);
  await http(`PUT /v1/kv/${at}/small/a`, "1");
  command("settings history=1h answers=1h");
}

async function collections({ redis, etcd }: Writer, at: string): Promise<void> {
  await redis(
    `HSET ${at}/hash name Ada born 1815 extra x`,
    `HDEL ${at}/hash extra`,
    `HINCRBY ${at}/hash visits 3`,
    `EXPIRE ${at}/hash ${SECONDS}`,
    `RPUSH ${at}/list a b c d`,
    `LINSERT ${at}/list BEFORE d x`,
    `LMOVE ${at}/list ${at}/taken LEFT RIGHT`,
    `RENAME ${at}/taken ${at}/renamed`,
    `SADD ${at}/set red green blue`,
    `SREM ${at}/set green`,
    `ZADD ${at}/scores 1.5 ann -inf bob 3 cy`,
    `ZINCRBY ${at}/scores 2 ann`,
    `SETBIT ${at}/bits 1 1`,
    ...[1, 2, 3, 4, 5].map((id) => `XADD ${at}/stream ${id}-0 job ${id}`),
    `XTRIM ${at}/stream MAXLEN 4`,
    `XGROUP CREATE ${at}/stream group 0`,
    `XREADGROUP GROUP group ann COUNT 3 STREAMS ${at}/stream >`,
    `XACK ${at}/stream group 2-0`,
    `XCLAIM ${at}/stream group bob 0 4-0`,
    `XDEL ${at}/stream 5-0`,
    `EVAL "return redis.call('rpush', KEYS[1], 'scripted')" 1 ${at}/list`,
  );
  const { ID } = await etcd("lease/grant", { TTL: 3_600 });
  const put = { key: base64(`${at}/etcd`), value: base64("held"), lease: ID };
  await etcd("kv/txn", { success: [{ request_txn: { success: [{ request_put: put }] } }] });
}

async function databases({ redis, http, command }: Writer, at: string): Promise<void> {
  await redis("SELECT 3", `SET ${at}/text third`, `HSET ${at}/moved name Ada`);
  await redis("SELECT 3", `MOVE ${at}/moved 15`, `PEXPIREAT ${at}/text ${SECONDS * 2_000}`);
  await redis(`PFADD ${at}/visitors ann bob`, `GEOADD ${at}/places 13.361389 38.115556 Palermo`);
  await http(`POST /v1/queues/${at}-mails`, "to ann");
  command(`token create ${at}-nightly --backup`);
}

async function jobs(writer: Writer, at: string): Promise<void> {
  const { http, redis } = writer;
  const queue = `${at}-jobs`;
  await http(`POST /v1/queues/${queue}`, "acknowledged");
  await http(`POST /v1/queues/${queue}/ack?receipt=${await claim(writer, queue)}`, "");
  await http(`POST /v1/queues/${queue}`, "dead");
  await http(
    `POST /v1/jobs/${queue}/release?receipt=${await claim(writer, queue)}&maxDeliveries=1`,
    "",
  );
  await http(`POST /v1/queues/${queue}`, "claimed");
  await claim(writer, queue);
  await http(`POST /v1/queues/${queue}?delay=24h`, "delayed");
  await http(`POST /v1/queues/${queue}`, "waiting");
  await redis(`HSET ${at}/packed ${numbered(40, (number) => `f${number} v`)}`);
}

async function largeValues(writer: Writer, at: string): Promise<void> {
  const { http, redis, command } = writer;
  await redis(`SET ${at}/large ${"abcdefg".repeat(10_000)}`, `SETRANGE ${at}/large 8190 edited`);
  await redis(`SET ${at}/${"k".repeat(2_000)} long`);
  command(`quota ${at}/cache/ --max-keys 3 --evict allkeys`);
  await redis(`SET ${at}/cache/a cached`);
  command(`role ${at}-adder --allow add:${at}/`);
  const queue = `${at}-failed`;
  const enqueue = { op: "enqueue", key: queue, value: "declined" };
  await http("POST /v1/txn", JSON.stringify({ then: [enqueue] }));
  const receipt = await claim(writer, queue);
  await http(`POST /v1/jobs/${queue}/release?receipt=${receipt}&delay=24h&error=declined`, "");
  await http(`POST /v1/queues/${queue}?at=2099-01-31T09:00:00Z`, "dated");
}

async function repeatedClaims(writer: Writer, at: string): Promise<void> {
  const { id } = await writer.http("POST /v1/sessions", "");
  await writer.http(`POST /v1/queues/${at}-repeated`, "claimed in a session");
  await claim(writer, `${at}-repeated`, { headers: { Session: `${id};1;1` } });
  await writer.http(`PUT /v1/kv/${at}/expiring?keepExpiry`, "kept");
  await writer.redis(`XGROUP CREATECONSUMER ${at}/stream group idle`);
}

async function wallClock({ command, redis }: Writer, at: string): Promise<void> {
  command("settings clock=wall outages=redis");
  await redis(`SET ${at}/dated later EX ${SECONDS}`);
  // With this setting, the leases would have ended by the time a test runs.
  command("settings clock=off");
}

async function skippedWaiters({ http }: Writer, at: string): Promise<void> {
  const lock = `/v1/locks/${at}-door`;
  const { token } = await http(`POST ${lock}`, '{"owner":"ana","ttl":"1h"}');
  await http(`POST ${lock}`, '{"owner":"ben","ttl":"1h","wait":"100ms"}', { status: 409 });
  await http(`DELETE ${lock}?token=${token}`);
  await http(`POST ${lock}`, '{"owner":"eve","ttl":"1h"}');
  await http(`PUT /v1/kv/${at}/keyed?db=3`, "once", { headers: { "Idempotency-Key": `${at}-3` } });
}

async function expiringFields(writer: Writer, at: string): Promise<void> {
  await writer.redis(
    `HSET ${at}/fields plain 1 dated 2`,
    `HEXPIRE ${at}/fields ${SECONDS} FIELDS 1 dated`,
  );
  const queue = `${at}-postponed`;
  await writer.http(`POST /v1/queues/${queue}`, "postponed");
  const receipt = await claim(writer, queue);
  await writer.http(`POST /v1/jobs/${queue}/release?receipt=${receipt}&delay=24h&uncounted`, "");
}

async function groupedJobs(writer: Writer, at: string): Promise<void> {
  const { http } = writer;
  const queue = `${at}-pages`;
  const limits = { concurrency: 5, rate: 20, per: "1h", eachGroup: { concurrency: 2 } };
  await http(`PUT /v1/jobs/${queue}/limits`, JSON.stringify(limits));
  await http(`PUT /v1/jobs/${queue}/limits?group=bank`, '{"ordered":true}');
  for (const group of ["bank", "bank", "paused", "cancelled"]) {
    await http(`POST /v1/queues/${queue}?group=${group}`, `for ${group}`);
  }
  await http(`POST /v1/queues/${queue}?group=later&at=2099-01-31T09:00:00Z`, "dated");
  const { id } = await http(`POST /v1/queues/${queue}`, "cancelled");
  await http(`POST /v1/jobs/${queue}/cancel?id=${id}`, "");
  await http(`POST /v1/jobs/${queue}/cancel?group=cancelled`, "");
  await http(`POST /v1/jobs/${queue}/pause?group=paused`, "");
  await http(`POST /v1/jobs/${queue}/pause?for=1h`, "");
  await http(`POST /v1/jobs/${queue}/resume`, "");
  await claim(writer, queue);
  await http(`POST /v1/queues/${at}-paused`, "held back");
  await http(`POST /v1/jobs/${at}-paused/pause`, "");
  await http(`POST /v1/queues/${at}-plain`, "claimed without a receipt");
  await http(`POST /v1/queues/${at}-plain/claim?visibility=1h`, "");
}

/** The key of an element has only the start of such a name. */
const LONG_NAME = "n".repeat(1_000);

async function exactWrites({ http, redis }: Writer, at: string): Promise<void> {
  await redis(`SET ${at}/left abc`, `SET ${at}/right 9`, `RPUSH ${at}/replaced a`);
  await redis(
    `BITOP XOR ${at}/draft ${at}/left ${at}/right`,
    `RENAME ${at}/draft ${at}/combined`,
    `ZADD ${at}/long ${numbered(5, (number) => `0 ${LONG_NAME}${number}`)}`,
    `ZPOPMIN ${at}/long`,
  );
  await http(`PUT /v1/kv/${at}/long`, "refused", { status: 409 });
  const transaction = {
    compare: [{ key: `${at}/right`, target: "value", op: "<", value: 10 }],
    then: [
      { op: "put", key: `${at}/replaced`, value: "a value", collections: true },
      { op: "put", key: `${at}/left`, value: "lasting", ttl: `${SECONDS}s`, keepExpiry: true },
      { op: "put", key: `${at}/window`, value: "new", ttl: `${SECONDS}s`, keepExpiry: true },
    ],
  };
  await http("POST /v1/txn", JSON.stringify(transaction));
}

/** Two tokens use the same Idempotency-Key. */
async function ownedKeys({ http }: Writer, at: string): Promise<void> {
  const bearers: Record<string, string>[] = [];
  for (const name of [`${at}-shop`, `${at}-bank`]) {
    const { token } = await http("POST /v1/tokens", JSON.stringify({ name, admin: true }));
    bearers.push({ Authorization: `Bearer ${token}` });
  }
  await http("PATCH /v1/cluster/settings", '{"tokensRequired":true}');
  for (const [number, bearer] of bearers.entries()) {
    const headers = { ...bearer, "Idempotency-Key": `${at}-owned` };
    await http(`PUT /v1/kv/${at}/owned/${number}`, "once", { headers });
  }
  const headers = { ...bearers[0] };
  await http("PATCH /v1/cluster/settings", '{"tokensRequired":false}', { headers });
}

async function decidedByNode({ http }: Writer, at: string): Promise<void> {
  const rule = { key: `${at}/rate`, limit: 1, window: `${SECONDS}s` };
  for (const name of ["allowed", "denied"]) {
    const headers = { "Idempotency-Key": `${at}-${name}` };
    await http("POST /v1/rate-limit", JSON.stringify(rule), { headers });
  }
  await http(`PUT /v1/kv/${at}/state`, '"open"', typed("application/json"));
  const compare = ["open", "closed"].map((value) => ({
    key: `${at}/state`,
    target: "value",
    value,
  }));
  const failing = JSON.stringify({ compare, else: [{ op: "put", key: `${at}/else`, value: "1" }] });
  await http("POST /v1/txn", failing, { headers: { "Idempotency-Key": `${at}-failed` } });
  await http(`POST /v1/queues/${at}-deleted`, "gone");
  await http(`DELETE /v1/kv/${at}-deleted`, undefined, { status: 409 });
  await http(`DELETE /v1/kv/${at}-deleted?collections`);
}

async function exactJobs(writer: Writer, at: string): Promise<void> {
  const { http } = writer;
  const queue = `${at}-exact`;
  await http(`PUT /v1/jobs/${queue}/limits`, '{"rate":50,"per":"1h","eachGroup":{"ordered":true}}');
  for (const group of ["redriven", "dead"]) {
    await http(`POST /v1/queues/${queue}?group=${group}`, group);
    const receipt = await claim(writer, queue);
    await http(`POST /v1/jobs/${queue}/release?receipt=${receipt}&maxDeliveries=1`, "");
  }
  await http(`POST /v1/queues/${queue}?group=cancelled`, "keeps its slot");
  await http(`POST /v1/jobs/${queue}/rerun?receipt=${await claim(writer, queue)}`, "");
  await http(`POST /v1/jobs/${queue}/cancel?group=cancelled`, "");
  await http(`POST /v1/jobs/${queue}/redrive?limit=1`, "");
}

/** An export has no definitions, so only the hashes and `stored/` show the indexes themselves. */
async function indexes({ http }: Writer, at: string): Promise<void> {
  const put = (id: string, item: object, more?: More) =>
    http(`PUT /v1/kv/${at}/users/${id}`, JSON.stringify(item), {
      ...typed("application/json"),
      ...more,
    });
  const declare = (name: string, definition: object) =>
    http(
      `PUT /v1/indexes/${at}.${name}`,
      JSON.stringify({ prefix: `${at}/users/`, ...definition }),
    );
  await put("ann", { email: "änn\0", age: -1.5, admin: true });
  await put("bob", { email: null, admin: true });
  await declare("byMail", { on: ["email"], unique: true });
  await declare("byAge", { on: ["admin", "age"], optional: true });
  await declare("failed", { on: ["admin"], unique: true });
  await declare("dropped", { on: ["email"] });
  await put("cy", { email: "cy", age: 7, admin: false });
  await put("eve", { email: "cy" }, { status: 409 });
  await put("gone", { email: "gone" });
  await http(`DELETE /v1/kv/${at}/users/gone`);
  await http(`DELETE /v1/indexes/${at}.dropped`);
}

const readsOfQueue = (queue: string): readonly string[] => [
  `0 XRANGE ${queue} - +`,
  `0 XPENDING ${queue} workers`,
];

export const KINDS: readonly Kind[] = [
  { since: 0, write: values },
  { since: 3, write: coordination },
  {
    since: 5,
    write: collections,
    reads: (at) => [
      `0 HGETALL ${at}/hash`,
      `0 TTL ${at}/hash`,
      `0 LRANGE ${at}/list 0 -1`,
      `0 LRANGE ${at}/renamed 0 -1`,
      `0 SMEMBERS ${at}/set`,
      `0 ZRANGE ${at}/scores 0 -1 WITHSCORES`,
      `0 XRANGE ${at}/stream - +`,
      `0 XPENDING ${at}/stream group`,
    ],
  },
  {
    since: 6,
    write: databases,
    reads: (at) => [
      `15 HGETALL ${at}/moved`,
      `0 ZRANGE ${at}/places 0 -1 WITHSCORES`,
      `0 XRANGE ${at}-mails - +`,
    ],
  },
  {
    since: 7,
    write: jobs,
    reads: (at) => [
      ...readsOfQueue(`${at}-jobs`),
      `0 XRANGE ${at}-jobs:dead - +`,
      `0 HGETALL ${at}/packed`,
    ],
  },
  { since: 8, write: largeValues, reads: (at) => readsOfQueue(`${at}-failed`) },
  { since: 9, write: repeatedClaims, reads: (at) => readsOfQueue(`${at}-repeated`) },
  { since: 10, write: wallClock },
  { since: 11, write: skippedWaiters },
  {
    since: 12,
    write: expiringFields,
    reads: (at) => [
      `0 HGETALL ${at}/fields`,
      `0 HTTL ${at}/fields FIELDS 2 plain dated`,
      ...readsOfQueue(`${at}-postponed`),
    ],
  },
  {
    since: 13,
    write: groupedJobs,
    reads: (at) => [
      ...readsOfQueue(`${at}-pages`),
      ...readsOfQueue(`${at}-plain`),
      `/v1/jobs/${at}-pages/limits concurrency rate perMs eachGroup`,
      `/v1/jobs/${at}-pages/limits?group=bank ordered`,
      `/v1/queues/${at}-pages waiting delayed claimed`,
      `/v1/queues/${at}-paused waiting paused limitedBy`,
    ],
  },
  { since: 13, write: exactWrites, reads: (at) => [`0 ZRANGE ${at}/long 0 -1`] },
  { since: 13, write: ownedKeys },
  { since: 14, write: decidedByNode },
  {
    since: 14,
    write: exactJobs,
    reads: (at) => [
      `0 XRANGE ${at}-exact:dead - +`,
      `/v1/queues/${at}-exact waiting delayed claimed`,
    ],
  },
  { since: 14, write: indexes },
];
