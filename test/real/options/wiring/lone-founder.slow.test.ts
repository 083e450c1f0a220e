/** A cluster grows from one node only once that node's command can found no second cluster. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runRecover } from "../../../../server/node/backup/run-recover.ts";
import { createNode } from "../../../../server/node/embed/node/create-node.ts";
import type { TestNode } from "../bench.ts";
import { http, tryHttp } from "../doors.ts";
import { eventually } from "../expectations.ts";
import { InnerBench } from "../inner-node.ts";
import { addMember, founderLine, memberOf } from "../pair.ts";
import { writeSecret } from "../secrets.ts";
import { assertShows, stopPair, succeed } from "./support.ts";

async function clusterView({ doors }: TestNode): Promise<string> {
  return (await http(doors.http, "GET /v1/cluster")).body;
}

for (const hasList of [true, false]) {
  test(`A lone founder takes members only with its join line; --cluster: ${hasList}`, async (context) => {
    const bench = new InnerBench(context);
    const first = await bench.node(1);
    const second = await bench.node(2);
    const peerSecretFile = writeSecret(bench);
    const founding = { peerSecretFile, cluster: hasList ? memberOf(first) : undefined };
    const lone = await bench.serve(first, founding);
    await succeed(first.doors.http, "PUT /v1/kv/stock", "seven");
    const line = await founderLine(first, second);
    for (const query of ["", "?dryRun"]) {
      const body =
        '{"id":2,"peerAddress":"127.0.0.1:1","clientAddress":"127.0.0.1:2","role":"observer"}';
      assert.match(await tryHttp(first.doors.http, `POST /v1/members${query}`, { body }), /^409/u);
    }
    assert.doesNotMatch(await clusterView(first), /founds-alone/u);
    await lone.stop();

    const joined = await bench.serve(first, { peerSecretFile, join: line });
    const joining = { peerSecretFile, join: await addMember(first, second) };
    const other = await bench.serve(second, joining);
    await assertShows(first.doors.http, "/v1/members", /"id":2,[^}]*"voter"/u);
    assert.doesNotMatch(await clusterView(first), /founds-alone/u);
    await joined.stop();

    // A cluster that an earlier release has grown still has the old command.
    const old = await bench.serve(first, founding);
    await assertShows(first.doors.http, "/v1/kv/stock", /seven/u);
    await assertShows(second.doors.http, "/v1/cluster", /"error","code":"founds-alone"/u);
    assert.ok((await clusterView(second)).includes(`raft-kv join ${line}`));
    assert.match(await addMember(first, await bench.node(3)), /^3=/u);
    await stopPair(other, old);

    rmSync(first.data, { recursive: true });
    const wiped = await bench.open(first, { peerSecretFile, join: line });
    await eventually("the node waits for its cluster", () => wiped.events.includes("uncalled"));
    assert.match(await tryHttp(first.doors.http, "GET /v1/kv/stock"), /^503/u);
  });
}

test("The node that is restored as `recover` says grows with the printed line", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1);
  const second = await bench.node(2);
  const peerSecretFile = writeSecret(bench);
  const lost = await bench.serve(first, { peerSecretFile });
  await succeed(first.doors.http, "PUT /v1/kv/stock", "seven");
  await founderLine(first, second);
  await lost.stop();
  const restore = join(bench.directory, "rescued.backup");
  let printed = "";
  const { write } = process.stdout;
  const { mock } = context.mock.method(process.stdout, "write", (text: string | Uint8Array) => {
    // The test runner reports on the same stream.
    if (typeof text !== "string") return write.call(process.stdout, text);
    printed += text;
    return true;
  });
  assert.equal(await runRecover([first.data, restore]), 0);
  mock.restore();
  const [, cluster, line] =
    /--cluster (\S+).*raft-kv join (\S+)/su.exec(printed) ?? assert.fail(printed);
  rmSync(first.data, { recursive: true });
  const restored = await bench.serve(first, { peerSecretFile, cluster, restore });
  await founderLine(first, second);
  await restored.stop();
  await bench.serve(first, { peerSecretFile, join: line });
  await bench.serve(second, { peerSecretFile, join: await addMember(first, second) });
  await assertShows(second.doors.http, "/v1/kv/stock", /seven/u);
});

test("An embedded node grows once it has the line of the refusal as its setting", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1);
  const own = { id: 1, data: first.data };
  const wanted = { id: 2, peerAddress: "127.0.0.1:1", clientAddress: "127.0.0.1:2" };
  const lone = createNode({ ...own, cluster: memberOf(first) });
  const refusal = await lone.kv.members.add(wanted).then(() => "added", String);
  await lone.close();
  const line = /raft-kv join ([^`]+)/u.exec(refusal)?.[1] ?? assert.fail(refusal);
  const peerSecretFile = join(first.data, "peer-secret");
  const joined = createNode({ ...own, settings: { join: line, peerSecretFile } });
  try {
    assert.equal((await joined.kv.members.add(wanted, { dryRun: true })).after?.voters, 2);
  } finally {
    await joined.close();
  }
});
