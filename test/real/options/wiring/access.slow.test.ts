/** All client ports of a node must judge a caller by the same tokens, limits and certificates. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as z from "zod";
import {
  beginHttp,
  calledBy,
  type Door,
  EtcdCall,
  etcd,
  http,
  Line,
  redis,
  tryHttp,
} from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { InnerBench } from "../inner-node.ts";
import { ADMIN_TOKEN, writeAdminToken } from "../secrets.ts";
import { clusterOf, KNOWN, stopPair, succeed, withTls } from "./support.ts";

async function createToken(door: Door, wanted: object): Promise<string> {
  await eventually("the node serves", async () => (await tryHttp(door, "GET /readyz")) === "ok");
  const { status, body } = await http(door, "POST /v1/tokens", { body: JSON.stringify(wanted) });
  assert.equal(status, 201, body);
  return z.object({ token: z.string() }).parse(JSON.parse(body)).token;
}

for (const [etcdCertificateTokens, isAdmin, expected] of [
  ["all", true, /^ok$/u],
  [undefined, true, /user name is empty/u],
  [undefined, false, /^ok$/u],
  ["none", false, /user name is empty/u],
] as const) {
  const mode = etcdCertificateTokens ?? "by default";
  const whose = isAdmin ? "an admin" : "a program";
  test(`A certificate with the name of ${whose} gets ${expected.source}: ${mode}`, async (context) => {
    const bench = new InnerBench(context);
    const place = await bench.node(1, { tls: KNOWN, token: ADMIN_TOKEN });
    const adminTokenFile = writeAdminToken(bench);
    await bench.serve(place, { ...withTls(bench), adminTokenFile, etcdCertificateTokens });
    const rights = isAdmin ? { admin: true } : { roles: [{ prefix: "", may: ["write"] }] };
    await createToken(place.doors.http, { name: "client", ...rights });
    const byName = calledBy({ token: undefined }, place.doors);
    assert.match(await etcd(byName.etcd, "Put", { key: "a", value: "x" }), expected);
    const body = JSON.stringify({ key: btoa("a"), value: btoa("x") });
    assert.match(await tryHttp(byName.etcd, "POST /v3/kv/put", { body }), expected);
    assert.match(await tryHttp(byName.http, "PUT /v1/kv/a", { body }), /^401/u);
  });
}

test("The audit log has each certificate that a handshake refuses", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: { ca: KNOWN.ca } });
  const auditLog = join(place.home, "audit.log");
  await bench.serve(place, { ...withTls(bench), auditLog });
  for (const port of ["redis", "etcd"] as const) {
    assert.match(await new Line(place.doors[port]).command(["PING"]), /^closed/u);
    await eventually(`the refusal at the ${port} port is logged`, () =>
      new RegExp(`"${port}".*"certificate"`, "u").test(readFileSync(auditLog, "utf8")),
    );
  }
});

test("Without a certificate, only the two health checks are answered", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { tls: { ca: KNOWN.ca } });
  await bench.serve(place, withTls(bench));
  const answered: string[] = [];
  for (const path of ["/livez", "/readyz", "/", "/metrics", "/v1/status", "/v1/kv?at=/livez"]) {
    if ((await http(place.doors.http, `GET ${path}`)).status !== 401) answered.push(path);
  }
  assert.deepEqual(answered, ["/livez", "/readyz"]);
});

test("No port describes old data before the cluster has a new admin's token", async (context) => {
  const bench = new InnerBench(context);
  const first = await bench.node(1);
  const second = await bench.node(2);
  const together = clusterOf(bench, [first, second]);
  const nodes = await Promise.all([bench.serve(first, together), bench.serve(second, together)]);
  for (const key of ["a", "b"]) await succeed(first.doors.http, `PUT /v1/kv/${key}`, "secret");
  await stopPair(...nodes);

  const { gateway } = await bench.open(first, {
    ...together,
    adminTokenFile: writeAdminToken(bench),
  });
  await eventually("the node has its old state", () => gateway().hasState());
  const status = await tryHttp(first.doors.http, "GET /v1/status");
  const metrics = await tryHttp(first.doors.etcd, "GET /metrics");
  assertEach({ status, metrics }, /^(?:401|503) /u);
  assert.match(await redis(first.doors.redis, ["INFO"]), /^\$# Persistence\s+loading:1\s+$/u);
});

test("A token's limit on watches counts those of all ports together", async (context) => {
  const bench = new InnerBench(context);
  const place = await bench.node(1, { token: ADMIN_TOKEN });
  await bench.serve(place, { adminTokenFile: writeAdminToken(bench) });
  const limited = { name: "limited", admin: true, limits: { watches: 1 } };
  const token = await createToken(place.doors.http, limited);
  const doors = calledBy({ token }, place.doors);
  const stream = await beginHttp(doors.http, "GET /v1/watch");
  const call = new EtcdCall(doors.etcd, "Watch", { create_request: { key: "a" } });
  try {
    assert.equal(stream.statusCode, 200);
    assert.match(await redis(doors.redis, ["SUBSCRIBE", "news"]), /^-/u);
    await eventually("the etcd port answers the watch", () => call.answers.length > 0);
    assert.equal(call.answers[0]?.["canceled"], true);
  } finally {
    stream.destroy();
    call.close();
  }
});
