/**
 * Every HTTP route and etcd method that shows keys must answer during a backlog as it does once the
 * log has removed all that is due.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { REST_PATHS } from "../etcd/methods.ts";
import { closeServer, startServer } from "../etcd/testing/etcd-port.ts";
import { GrpcClient } from "../etcd/testing/grpc-client.ts";
import { openInnerPort } from "../etcd/testing/inner-port.ts";
import { RANGE_REQUEST, RANGE_STREAM_RESPONSE } from "../etcd/wire/kv-messages.ts";
import { ROUTES } from "../http/app.ts";
import type { FakeGateway } from "../http/testing/fake-gateway.ts";
import { startFixture } from "../http/testing/http-fixture.ts";
import { Talker } from "../resp/testing/talker.ts";
import { repliesTo, type Stage, storeAt } from "../testing/backlog.ts";

type Ask = (gateway: FakeGateway) => Promise<string>;
type Examples = Readonly<Record<string, readonly Ask[]>>;

/** These depend on how many entries the removal has taken. */
const REVISIONS = /"(?:revision|version)":"?\d+"?|\bid: \d+/gu;

function http(path: string, body?: object): Ask {
  return async (gateway) => {
    const fixture = await startFixture({}, gateway);
    try {
      return await textOf(`http://127.0.0.1:${fixture.port}${path}`, body);
    } finally {
      await fixture.close();
    }
  };
}

function etcd(name: string, body: object): Ask {
  return async (gateway) => {
    const server = await startServer(gateway);
    try {
      return await textOf(`http://127.0.0.1:${server.port}${REST_PATHS[name]?.[0]}`, body);
    } finally {
      await closeServer(server);
    }
  };
}

/** A watch is read up to the end of its snapshot, and an election up to its first leader. */
async function textOf(url: string, body: object | undefined): Promise<string> {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(
    url,
    body && { method: "POST", headers, body: JSON.stringify(body) },
  );
  let text = `${response.status} `;
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (/event: synced|^200 \{"result".*\n/u.test(text)) break;
  }
  return text.replace(REVISIONS, "");
}

const streamRange: Ask = async (gateway) => {
  const server = await startServer(gateway);
  const client = new GrpcClient(server.port);
  const types = [RANGE_REQUEST, RANGE_STREAM_RESPONSE] as const;
  const answer = await client.call("KV/RangeStream", types, { key: "due:", range_end: "due;" });
  await client.close();
  await closeServer(server);
  return JSON.stringify(answer).replace(REVISIONS, "");
};

/** Of the claimed job in the store that was prepared last. */
let receipt = "";

const HTTP_EXAMPLES: Examples = {
  getKey: [http("/v1/kv/due:text"), http("/v1/kv/due:text?history=true&limit=1")],
  listKeys: [http("/v1/kv?prefix=due:"), http("/v1/kv?count=true"), http("/v1/kv?key=due:text")],
  transact: [
    http("/v1/txn", { then: [{ op: "get", key: "due:text" }] }),
    http("/v1/txn", { then: [{ op: "range", prefix: "due:" }] }),
  ],
  watch: [http("/v1/watch?prefix=due:&snapshot=true")],
  listAllKeys: [http("/v1/keys?prefix=due:"), http("/v1/keys?prefix=mixed")],
  getCollection: [http("/v1/collections/due:list"), http("/v1/collections/mixed")],
  exportKeys: [http("/v1/export?prefix=mixed"), http("/v1/export?allDatabases=true")],
  claimJobs: [http("/v1/queues/due:text/claim", {})],
  waitForJob: [http("/v1/jobs/due:queue/ready")],
  waitForMany: [http("/v1/waits", { waits: [{ queue: "due:queue" }] })],
  countJobs: [http("/v1/queues/due:queue")],
  listQueues: [http("/v1/queues?prefix=due:")],
  getLimits: [http("/v1/jobs/due:queue/limits")],
  checkReceipts: [
    async (gateway) =>
      (await http(`/v1/jobs/due:queue/held?receipt=${receipt}`)(gateway)).replace(receipt, "R"),
  ],
  listJobGroups: [http("/v1/jobs/due:queue/groups")],
  getJob: [
    (gateway) =>
      http(`/v1/jobs/due:queue/get?id=${receipt.split(".")[0]}`)(gateway).then((text) =>
        text.replace(/\d{10,}-\d+/u, "ID"),
      ),
  ],
  listJobs: [http("/v1/jobs/due:queue/list?state=waiting")],
};
/** Other routes than those of GET write, and the routes of Redis use the table of commands. */
const WITHOUT_KEYS =
  /^\/(?!v1\/)|^\/v1\/(?:leases|locks|requests|tokens|roles|quotas|indexes|backups?$|cluster|members|journal|status|clients|events)/u;

const DUE_RANGE = { key: btoa("due:"), range_end: btoa("due;") };
const ETCD_EXAMPLES: Examples = {
  "KV/Range": [
    etcd("KV/Range", { key: btoa("due:text") }),
    etcd("KV/Range", DUE_RANGE),
    etcd("KV/Range", { key: btoa("\0"), range_end: btoa("\0"), count_only: true }),
  ],
  "KV/RangeStream": [streamRange],
  "KV/Txn": [
    etcd("KV/Txn", { success: [{ request_range: DUE_RANGE }] }),
    etcd("KV/Txn", {
      compare: [{ key: btoa("due:text"), target: "VERSION", version: 0 }],
      success: [{ request_range: { key: btoa("absent") } }],
    }),
  ],
  "Election/Leader": [etcd("Election/Leader", { name: btoa("office") })],
  "Election/Observe": [etcd("Election/Observe", { name: btoa("office") })],
};
/** These write, show changes, or show no keys with deadlines. */
const OTHER_METHODS =
  /^(?:KV\/(?:Put|DeleteRange|Compact)|Lease\/Lease(?:Grant|Revoke|KeepAlive|TimeToLive|Leases)|Election\/(?:Campaign|Proclaim|Resign)|Lock\/(?:Lock|Unlock)|Watch\/Watch|(?:Cluster|Maintenance|Auth|Health)\/.*)$/u;

async function prepare(gateway: FakeGateway): Promise<void> {
  const fixture = await startFixture({}, gateway);
  const send = (method: string, path: string, body = "") =>
    fetch(`http://127.0.0.1:${fixture.port}/v1/${path}`, { method, body });
  try {
    for (const job of ["1", "2"]) await send("POST", "queues/due:queue?group=a", job);
    await send("PUT", "jobs/due:queue/limits", '{"concurrency":5}');
    const claimed = await send("POST", "queues/due:queue/claim?receipts");
    receipt = Object(await claimed.json()).jobs[0].receipt;
  } finally {
    await fixture.close();
  }
  const lines = ["PEXPIRE due:queue 200", "SET office/1 old PX 200", "SET office/2 next"];
  await repliesTo(new Talker(gateway), lines);
}

async function wrongOnes(examples: Examples): Promise<readonly string[]> {
  const wrong: string[] = [];
  for (const [name, asks] of Object.entries(examples)) {
    for (const [at, ask] of asks.entries()) {
      const answerAt = async (stage: Stage): Promise<string> => ask(await storeAt(stage, prepare));
      const right = await answerAt("removed");
      if ((await answerAt("early")) === right) wrong.push(`${name} ${at} shows nothing: ${right}`);
      const answer = await answerAt("due");
      if (answer !== right) wrong.push(`${name} ${at}: ${answer.slice(0, 200)}`);
    }
  }
  return wrong;
}

test("Each route and method that may show keys has an example", () => {
  const routes = ROUTES.filter(({ method, path }) => method === "GET" && !WITHOUT_KEYS.test(path));
  const methods = openInnerPort().methods.names.filter((name) => !OTHER_METHODS.test(name));
  const names = [...routes.map(({ id, path }) => id ?? path), ...methods];
  assert.deepEqual(
    names.filter((name) => !(name in HTTP_EXAMPLES || name in ETCD_EXAMPLES)),
    [],
  );
});

test("No HTTP route shows or counts a due key or field", async () => {
  assert.deepEqual(await wrongOnes(HTTP_EXAMPLES), []);
});

test("No etcd method shows or counts a due key", async () => {
  assert.deepEqual(await wrongOnes(ETCD_EXAMPLES), []);
});

test("On a full disk, only the reads of the present that include a due key are refused", async () => {
  const gateway = await storeAt("due");
  // The first call at etcd's port writes.
  await etcd("Maintenance/Status", {})(gateway);
  const { revision } = gateway.reader;
  gateway.writeOutcome = { kind: "not-applied", reason: "disk-full", leader: undefined };
  assert.match(await http("/v1/kv/due:text")(gateway), /^507 .*DISK_FULL.*expired key/u);
  assert.match(await etcd("KV/Range", DUE_RANGE)(gateway), /space exceeded/u);
  for (const ask of [
    http("/v1/kv/live:text"),
    http("/v1/kv?prefix=live:"),
    http("/v1/kv/due:text?consistency=stale"),
    http(`/v1/kv/due:text?revision=${revision}`),
    http("/v1/backup"),
    etcd("KV/Range", { ...DUE_RANGE, revision }),
    etcd("KV/Range", { ...DUE_RANGE, serializable: true }),
  ]) {
    assert.match(await ask(gateway), /^200 /u);
  }
});
