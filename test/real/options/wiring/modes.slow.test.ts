/** A node that changes its mode builds its parts again, while its client ports stay open. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import { RepairSession } from "../../../../server/node/repair/repair-session.ts";
import { formatHostPort } from "../../../../server/platform/address.ts";
import { flipBitIn } from "../../runs/repair/damage.ts";
import type { TestNode } from "../bench.ts";
import { beginHttp, http, isOpen, Line, tryHttp } from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { InnerBench } from "../inner-node.ts";
import { addMember, founderLine } from "../pair.ts";
import { ADMIN_TOKEN, writeAdminToken, writeSecret } from "../secrets.ts";
import { assertTokensNeeded, get, put } from "../writes.ts";
import { assertShows, clusterOf, contentsOf, stopPair, succeed } from "./support.ts";

function hasFiles({ data }: TestNode, prefix: string): boolean {
  return readdirSync(data).some((name) => name.startsWith(prefix));
}

test("A repairing node learns from its peers that callers need tokens", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1, { token: ADMIN_TOKEN });
  const second = await bench.node(2, { token: ADMIN_TOKEN });
  const together = clusterOf(bench, [first, second]);
  const [, node] = await Promise.all([
    bench.serve(first, { ...together, adminTokenFile: writeAdminToken(bench) }),
    bench.serve(second, together),
  ]);
  for (const key of ["a", "b", "c"])
    await succeed(first.doors.http, `PUT /v1/kv/${key}`, `<${key}>`.repeat(9));
  await assertShows(second.doors.http, "/v1/kv/c?consistency=stale", /<c>/u);
  await node.stop();
  flipBitIn(second.data, "<a><a>");

  // The repair would otherwise be over before a caller can ask.
  const { mock } = context.mock.method(RepairSession.prototype, "answered", () => {});
  const { gateway } = await bench.open(second, together);
  await eventually("a peer has answered", () => mock.callCount() > 0);
  const ask = (port: "http" | "etcd", path: string): Promise<string> =>
    tryHttp({ ...second.doors[port], token: undefined }, `GET ${path}`);
  assert.equal(gateway().status().state, "repairing");
  const outcomes = { http: await ask("http", "/v1/status"), etcd: await ask("etcd", "/metrics") };
  assertEach(outcomes, /^(?:401|503) /u);

  mock.restore();
  await assertShows(second.doors.http, "/v1/kv/a", /<a><a>/u);
  await assertTokensNeeded(second.doors);
  await eventually("the damaged files are removed", () => !hasFiles(second, "damaged-"));
});

test("A recalled node ends all connections to the cluster that it gives up", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1);
  const second = await bench.node(2);
  const { doors } = first;
  const alone = clusterOf(bench, [first]);
  const lone = await bench.serve(first, alone);
  const own = { join: await founderLine(first, second), peerSecretFile: alone.peerSecretFile };
  await lone.stop();
  const founder = await bench.serve(first, own);
  const joining = { join: await addMember(first, second), peerSecretFile: alone.peerSecretFile };
  const joiner = await bench.serve(second, joining);
  const { clusterId } = founder.gateway().status();
  await eventually("the second node votes", () =>
    [founder, joiner].every(({ gateway }) => gateway().status().members[1]?.role === "voter"),
  );
  await stopPair(joiner, founder);
  rmSync(first.data, { recursive: true });

  const refounded = await bench.serve(first, alone);
  assert.notEqual(refounded.gateway().status().clusterId, clusterId);
  await put(doors.http, "stray");
  const open = new Set(["http", "redis", "etcd"]);
  const stream = await beginHttp(doors.http, "GET /v1/watch");
  stream.on("close", () => open.delete("http")).resume();
  const line = new Line(doors.redis);
  assert.match(await line.command(["SUBSCRIBE", "news"]), /subscribe/u);
  const session = connect(`http://${formatHostPort(doors.etcd)}`);
  session.on("error", () => session.destroy()).on("close", () => open.delete("etcd"));
  await once(session, "remoteSettings");
  try {
    await bench.open(second, joining);
    await eventually("the node is recalled", () => refounded.events.includes("recalled"));
    assert.match(await line.command(["PING"]), /^closed/u);
    open.delete("redis");
    await eventually("the other connections end", () => open.size === 0);
  } finally {
    stream.destroy();
    line.close();
    session.destroy();
  }
  assert.match(await tryHttp(doors.http, "GET /v1/kv/stray?consistency=stale"), /^503/u);
  assert.ok(hasFiles(first, "refounded-"), "the stray write is not kept as evidence");
  assert.equal((await http(doors.http, "GET /livez")).headers["x-raft-kv-cluster"], clusterId);
  assert.deepEqual(refounded.failures, []);
});

test("A lone founder listens for its former cluster before it serves", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const beganMs = performance.now();
  await bench.serve(place, clusterOf(bench, [place]));
  assert.ok(performance.now() - beganMs >= 700);
});

test("A survivor changes no file, and opens no peer port", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node();
  const options = { peerSecretFile: writeSecret(bench) };
  const node = await bench.serve(place, options);
  await put(place.doors.http, "a", "left");
  await node.stop();
  const before = contentsOf(place.data);
  const survivor = await bench.open(place, { ...options, survivor: true });
  assert.equal((await get(place.doors.http, "a?consistency=stale")).value, "left");
  assert.match(await tryHttp(place.doors.http, "GET /v1/kv/a"), /^503/u);
  assert.equal(await isOpen(place.peer), false);
  await survivor.stop();
  assert.deepEqual(contentsOf(place.data), before);

  const data = join(place.home, "mistyped");
  await assert.rejects(bench.open(place, { ...options, data, survivor: true }), /identity/u);
  assert.ok(!existsSync(join(data, "actual-memory")));
});
