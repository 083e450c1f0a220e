/** Writes and reads keys. A limit or a permission must hold on every way to the store. */
import assert from "node:assert/strict";
import { recordSchema } from "../../../clients/contract.ts";
import { calledBy, type Door, type Doors, etcd, http, Line, redis, tryHttp } from "./doors.ts";
import { assertEach, eventually } from "./expectations.ts";

export const OK = /^ok$/u;
const TOO_LARGE = /TOO_LARGE|--value-bytes-max/u;

/** Resolves with "ok" or the refusal for each way. The name of a way is also the key. */
export async function writeEachWay(doors: Doors, value = "x"): Promise<Record<string, string>> {
  const post = (door: Door, path: string, json: unknown): Promise<string> =>
    tryHttp(door, `POST ${path}`, { body: JSON.stringify(json) });
  const operation = { op: "put", key: "transaction", value };
  const reply = await redis(doors.redis, ["SET", "redis", value]);
  return {
    http: await tryHttp(doors.http, "PUT /v1/kv/http", { body: value }),
    transaction: await post(doors.http, "/v1/txn", { then: [operation] }),
    redis: reply === "+OK" ? "ok" : reply,
    "redis-over-http": await post(doors.http, "/v1/redis", ["SET", "redis-over-http", value]),
    etcd: await etcd(doors.etcd, "Put", { key: "etcd", value }),
    "etcd-json": await post(doors.etcd, "/v3/kv/put", {
      key: btoa("etcd-json"),
      value: btoa(value),
    }),
  };
}

/** `target` is a key, perhaps with a query. Resolves with the revision of the write. */
export async function put(door: Door, target: string, body = "x"): Promise<number> {
  const answer = await http(door, `PUT /v1/kv/${target}`, { body });
  assert.equal(answer.status, 200, answer.body);
  return Number(answer.headers["x-raft-kv-revision"]);
}

export async function get(door: Door, target: string) {
  const answer = await http(door, `GET /v1/kv/${target}`);
  assert.equal(answer.status, 200, answer.body);
  return recordSchema.parse(JSON.parse(answer.body));
}

/** The port refuses a declared length by itself, before any route sees the request. */
async function assertBodyNotInvited(door: Door, bytes: number): Promise<void> {
  const headers = `Host: localhost\r\nExpect: 100-continue\r\nContent-Length: ${bytes}\r\n`;
  const line = new Line(door);
  const head = `PUT /v1/kv/a HTTP/1.1\r\n${headers}\r\n`;
  const answer = await line.ask(head, (received) => received.includes("\r\n"));
  line.close();
  assert.match(answer, /^HTTP\/1\.1 413/u);
}

export async function assertValueLimit(doors: Doors, bytesMax: number): Promise<void> {
  const largest = "x".repeat(bytesMax);
  assertEach(await writeEachWay(doors, largest), OK);
  // The limit on a value never lowers that of the etcd port below its default.
  const outcomes = Object.entries(await writeEachWay(doors, `${largest}x`));
  assertEach(Object.fromEntries(outcomes.filter(([way]) => !way.startsWith("etcd"))), TOO_LARGE);
  await assertBodyNotInvited(doors.http, bytesMax + 1);
  // The value that these commands would make is not in the request.
  const script = "return redis.call('APPEND', KEYS[1], 'x')";
  assert.match(await redis(doors.redis, ["APPEND", "redis", "x"]), TOO_LARGE);
  assert.match(await redis(doors.redis, ["EVAL", script, "1", "redis"]), TOO_LARGE);
}

/** For answers that are kept much shorter than by default. */
export async function assertRetriesEnd(door: Door): Promise<void> {
  const call = { headers: { "idempotency-key": "once" }, body: "x" };
  const write = async (): Promise<string> => {
    const answer = await http(door, "PUT /v1/kv/retried", call);
    assert.equal(answer.status, 200, answer.body);
    return answer.body;
  };
  const first = await write();
  await eventually("a retry is a new write", async () => (await write()) !== first);
}

export async function assertTokensNeeded(doors: Doors): Promise<void> {
  const tokenless = calledBy({ token: undefined }, doors);
  assertEach(await writeEachWay(tokenless), /^401|NOAUTH|user name is empty/u);
  assert.match(await redis(tokenless.sentinel, ["SENTINEL", "masters"]), /^-NOAUTH/u);
  assert.match(await tryHttp(tokenless.http, "GET /v1/backup"), /^401/u);
}
