/** Redis and etcd clients may read and delete the keys of an index, but store no JSON there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation, rangeOfSelection } from "../kv/index.ts";
import { BY_MAIL, declaring, putOfItem } from "../kv/testing/indexed-log.ts";
import { closeServer, startServer } from "./etcd/testing/etcd-port.ts";
import { FakeGateway } from "./http/testing/fake-gateway.ts";
import { Talker } from "./resp/testing/talker.ts";

const REFUSAL = /the index \\?"mail\\?" on \\?"email\\?" covers this key.*application\/json/u;

async function indexedStore(): Promise<FakeGateway> {
  const gateway = new FakeGateway();
  const puts = ["a", "b", "c", "d"].map((id) => putOfItem(`users/${id}`, { email: id }));
  for (const command of [
    declaring("mail", BY_MAIL),
    ...puts.map((put) => encodeOperation(put, {})),
  ])
    await new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
  return gateway;
}

function indexedKeys({ reader }: FakeGateway): readonly string[] {
  return reader.indexes.flatMap((index) =>
    index.entriesIn(rangeOfSelection({ equal: [] }), 10).map((entry) => index.keyOf(entry)),
  );
}

test("No Redis command writes a value under an index, and none is done in part", async () => {
  const gateway = await indexedStore();
  const talker = new Talker(gateway);
  await talker.command("SET", "other", '{"email":"z"}');
  await talker.say("SELECT 1\r\nSET users/z 1\r\n");
  assert.match(await talker.command("MOVE", "users/z", "0"), REFUSAL);
  await talker.command("SELECT", "0");
  const dump = (await talker.command("DUMP", "users/a")).replace(/^\$\d+\r\n/u, "").slice(0, -2);
  const { revision } = gateway.reader;
  const lines = [
    "SET users/z 1",
    "SET users/a 1 KEEPTTL",
    "MSET first 1 users/z 1",
    "MSETNX first 1 users/z 1",
    "GETSET users/a 1",
    "APPEND users/a x",
    "SETRANGE users/a 0 x",
    "SETBIT users/a 0 1",
    "BITFIELD users/z SET u8 0 1",
    "BITOP OR users/z other",
    "INCR users/z",
    "INCRBYFLOAT users/z 1",
    "PFADD users/z 1",
    "RENAME other users/z",
    "RENAME users/a users/z",
    "COPY users/a users/z",
  ];
  const commands = [
    ...lines.map((line) => line.split(" ")),
    ["RESTORE", "users/b", "0", dump, "REPLACE"],
    ["EVAL", "redis.call('SET', KEYS[1], 1)", "1", "users/z"],
  ];
  for (const words of commands) assert.match(await talker.command(...words), REFUSAL, words[0]);
  for (const line of ["MULTI", "SET first 1", "SET users/z 1"])
    await talker.command(...line.split(" "));
  assert.match(await talker.command("EXEC"), REFUSAL);
  assert.equal(gateway.reader.revision, revision);
});

test("Each way of Redis to remove a value removes its entry", async () => {
  const gateway = await indexedStore();
  const talker = new Talker(gateway);
  for (const line of ["SADD set 1", "EXPIRE users/a 100", "RENAME users/b b", "GETDEL users/c"])
    await talker.command(...line.split(" "));
  assert.deepEqual(indexedKeys(gateway), ["users/a", "users/d"]);
  await talker.command("SUNIONSTORE", "users/d", "set");
  assert.deepEqual(indexedKeys(gateway), ["users/a"]);
  await talker.command("FLUSHDB");
  assert.deepEqual(indexedKeys(gateway), []);
});

test("An etcd client cannot put a value under an index, but can delete one", async (t) => {
  const gateway = await indexedStore();
  const server = await startServer(gateway);
  t.after(() => closeServer(server));
  const call = async (path: string, body: object): Promise<string> => {
    const url = `http://127.0.0.1:${server.port}/v3/kv/${path}`;
    const headers = { "Content-Type": "application/json" };
    return (await fetch(url, { method: "POST", headers, body: JSON.stringify(body) })).text();
  };
  const put = { key: btoa("users/z"), value: btoa('{"email":"z"}') };
  assert.match(await call("put", put), REFUSAL);
  const success = [{ request_put: { ...put, key: btoa("first") } }, { request_put: put }];
  assert.match(await call("txn", { success }), REFUSAL);
  assert.equal(gateway.reader.get("first"), undefined);
  assert.match(await call("put", { key: btoa("users/a"), ignore_value: true }), /"header"/u);
  await call("deleterange", { key: btoa("users/b"), range_end: btoa("users/d") });
  assert.deepEqual(indexedKeys(gateway), ["users/a", "users/d"]);
});
