/** How large a request and the state may be, and how a node handles a request. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Bench } from "../bench.ts";
import { type Doors, EtcdCall, etcd, http, redis, tryHttp } from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { type Group, shared } from "../row.ts";
import { assertRetriesEnd, assertValueLimit, OK, put, writeEachWay } from "../writes.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
/** Makes the HTTP server of Node.js print each request that it has parsed. */
const PRINT_REQUESTS = `require("node:diagnostics_channel").subscribe(
  "http.server.request.start",
  ({ request }) => console.error("parsed " + request.url),
);`;

const strict = shared(async (bench) => {
  const node = await bench.node();
  const preload = join(node.home, "print-requests.cjs");
  writeFileSync(preload, PRINT_REQUESTS);
  const options = {
    valueBytesMax: 4 * KIB,
    maxRequestBytes: 16 * KIB,
    maxTxnOps: 8,
    watchProgressNotifyInterval: 100,
    answersKeptMs: 1_000,
    httpFastPath: "off",
  };
  await node.start(options, ["--require", preload]);
  return node;
});

async function transact(bench: Bench, puts: number, value: string): Promise<string> {
  const success = Array.from({ length: puts }, (_, at) => ({
    request_put: { key: `key${at}`, value },
  }));
  return await etcd((await strict(bench)).doors.etcd, "Txn", { success });
}

/** For a limit of about 1 MiB. */
async function assertStateFills(doors: Doors): Promise<void> {
  const body = "x".repeat(100 * KIB);
  for (let count = 1; count <= 5; count += 1) await put(doors.http, `fits${count}`, body);
  for (let count = 1; count <= 10; count += 1) {
    await http(doors.http, `PUT /v1/kv/beyond${count}`, { body });
  }
  assertEach(await writeEachWay(doors, body), /^507|OOM|database space exceeded/u);
  assert.equal(await tryHttp(doors.http, "DELETE /v1/kv/fits1"), "ok");
}

export const REQUESTS: Group = {
  title: "Requests and their sizes",
  rows: [
    {
      option: "valueBytesMax",
      effect: "limits the values of HTTP and Redis clients",
      async observe(bench) {
        await assertValueLimit((await strict(bench)).doors, 4 * KIB);
      },
    },
    {
      option: "maxRequestBytes",
      effect: "limits a write of an etcd client",
      async observe(bench) {
        const value = "x".repeat(4 * KIB);
        assert.equal(await transact(bench, 3, value), "ok");
        assert.match(await transact(bench, 5, value), /request is too large/u);
      },
    },
    {
      option: "maxTxnOps",
      effect: "limits the operations of an etcd transaction",
      async observe(bench) {
        assert.equal(await transact(bench, 8, "x"), "ok");
        assert.match(await transact(bench, 9, "x"), /too many operations/u);
      },
    },
    {
      option: "watchProgressNotifyInterval",
      effect: "makes an idle etcd watch hear from the node again and again",
      async observe(bench) {
        const { doors } = await strict(bench);
        const watch = { key: "idle", progress_notify: true };
        const call = new EtcdCall(doors.etcd, "Watch", { create_request: watch });
        bench.atEnd(call.close);
        await eventually("the watch is told the revision thrice", () => call.answers.length > 3);
      },
    },
    {
      option: "answersKeptMs",
      effect: "ends the time in which a retry is recognized",
      async observe(bench) {
        await assertRetriesEnd((await strict(bench)).doors.http);
      },
    },
    {
      option: "httpFastPath",
      effect: "leaves frequent calls to the HTTP server of Node.js",
      async observe(bench) {
        const node = await strict(bench);
        await put(node.doors.http, "frequent");
        await eventually("Node.js parses the request", () =>
          node.process.lines.includes("parsed /v1/kv/frequent"),
        );
      },
    },
    {
      option: "stateBytesMax",
      effect: "shortens the history, and refuses writes beyond the limit on each way",
      async observe(bench) {
        const { doors } = await bench.single({ stateBytesMax: MIB });
        const first = await put(doors.http, "overwritten");
        const value = "x".repeat(60 * KIB);
        for (let count = 0; count < 90; count += 1) await put(doors.http, "overwritten", value);
        await eventually("5 MiB of history are too much", async () => {
          const answer = await http(doors.http, `GET /v1/kv/overwritten?revision=${first}`);
          return answer.status === 410;
        });
        await assertStateFills(doors);
      },
    },
    {
      option: "memoryBytes",
      effect: "lowers the limits on a value and on the state",
      async observe(bench) {
        const { doors } = await bench.single({ memoryBytes: 4 * MIB });
        assertEach(await writeEachWay(doors), OK);
        assert.match(await redis(doors.redis, ["SETRANGE", "a", `${9 * MIB}`, "x"]), /memory/u);
        await assertStateFills(doors);
      },
    },
  ],
};
