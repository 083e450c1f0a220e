/**
 * A survivor never raises its level, so stale reads must work on a state of any earlier level. The
 * Redis port has only linearizable reads, which a survivor refuses.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { encodeOperation, encodePut, FEATURE_LEVEL_MAX } from "../kv/index.ts";
import { COLLECTIONS_LEVEL, HISTORY_LEVEL } from "../kv/testing/levels.ts";
import { withPort } from "./etcd/testing/etcd-port.ts";
import { RANGE_REQUEST, RANGE_RESPONSE } from "./etcd/wire/kv-messages.ts";
import { FakeGateway } from "./http/testing/fake-gateway.ts";
import { startFixture } from "./http/testing/http-fixture.ts";

const OLD_LEVELS = Array.from({ length: FEATURE_LEVEL_MAX }, (_, level) => level);
const LONG_KEY = "k".repeat(2_000);

function write(gateway: FakeGateway, command: Buffer): Promise<unknown> {
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

/** Has the data that a cluster of the level `dataLevel` can have, and then takes no writes. */
async function survivorAt(level: number, dataLevel = level): Promise<FakeGateway> {
  const gateway = FakeGateway.at(level);
  for (let at = 0; at < 3; at += 1) {
    await write(gateway, encodePut({ key: `k${at}`, value: `value ${at}`, type: "text" }));
  }
  if (dataLevel >= COLLECTIONS_LEVEL) {
    const id = { kind: "now" } as const;
    const change = { does: "add", id, value: "job", onlyExisting: false, trim: undefined } as const;
    await write(gateway, encodeOperation({ kind: "change-stream", key: "q", change }, {}));
  }
  gateway.writeOutcome = { kind: "not-applied", reason: "survivor", leader: undefined };
  return gateway;
}

async function httpAnswers(context: TestContext, gateway: FakeGateway): Promise<string[]> {
  const { port, close, errors } = await startFixture({}, gateway);
  context.after(close);
  const get = async (path: string): Promise<string> => {
    const stale = `${path}${path.includes("?") ? "&" : "?"}consistency=stale`;
    const response = await fetch(`http://127.0.0.1:${port}/v1/${stale}`);
    const { status } = response;
    const body = await response.text();
    assert.ok(status === 200 || status === 404, `${path}: ${body}`);
    return body;
  };
  const { cursor } = JSON.parse(await get("kv?limit=1"));
  const paths = ["kv/k1", `kv/${LONG_KEY}`, "kv/k1?db=1", `kv?cursor=${cursor}`, "kv?count"];
  paths.push("keys", "export", "collections/q", "queues", "queues/q", "leases", "locks", "quotas");
  const answers: string[] = [];
  for (const path of paths) answers.push(await get(path));
  assert.match(await get("backup"), /value 2/u);
  const watch = await fetch(`http://127.0.0.1:${port}/v1/watch?prefix=k&from=2`);
  const lines = watch.body?.getReader() ?? assert.fail();
  let told = "";
  while (!/value 2|compacted/iu.test(told)) {
    told += Buffer.from((await lines.read()).value ?? assert.fail(told)).toString();
  }
  await lines.cancel();
  assert.deepEqual(errors, []);
  return answers;
}

for (const level of OLD_LEVELS) {
  test(`HTTP shows a state of level ${level} like one of the newest level`, async (context) => {
    assert.deepEqual(
      await httpAnswers(context, await survivorAt(level)),
      await httpAnswers(context, await survivorAt(FEATURE_LEVEL_MAX, level)),
    );
  });
}

for (const level of OLD_LEVELS.filter((one) => one > HISTORY_LEVEL)) {
  test(`etcd reads a large range in a state of level ${level}`, async () => {
    const gateway = FakeGateway.at(level);
    for (let at = 0; at < 12; at += 1) {
      await write(
        gateway,
        encodePut({ key: `k${at}`, value: "v".repeat(1_000_000), type: "text" }),
      );
    }
    const range = { key: "k", range_end: "l", serializable: true };
    await withPort(
      async ({ client }) => {
        const answer = await client.call("KV/Range", [RANGE_REQUEST, RANGE_RESPONSE], range);
        assert.match(JSON.stringify(answer).slice(-99), /"count":12\b/u);
      },
      {},
      gateway,
    );
  });
}
