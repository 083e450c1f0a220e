import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { reportSchema } from "../../../clients/contract/insight-contract.ts";
import type { Report } from "../../../clients/contract.ts";
import type { Clock } from "../../../raft/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import type { Logger } from "../../platform/logger.ts";
import { MemoryAccount } from "../../platform/memory-account.ts";
import { PATHS } from "../http/app.ts";
import { RequestRecords } from "../http/request/request-record.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { FIGURES } from "./figures.ts";
import { Histogram, quantile } from "./histogram.ts";
import { Insight } from "./insight.ts";
import { Recorder, recordingLogger } from "./recorder.ts";
import { readReport } from "./report.ts";

const SILENT: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

const NOTHING = {
  memory: new MemoryAccount(new ManualClock()),
  etcdWatches: () => 0,
  connections: () => ({ http: 0, redis: 0, etcd: 0 }),
  etcdUrl: () => undefined,
  admitsAdminsByName: () => false,
  certificateEndsAt: () => undefined,
  certificateStatus: () => undefined,
};

function newInsight(log = SILENT, clock: Clock = new ManualClock()): Insight {
  const limits = { openFilesMax: 1024, electionTimeoutMs: 300 };
  return new Insight({
    ...limits,
    clock,
    nodeId: 1,
    log,
    version: "1.2.3",
    dataDirectory: ".",
  });
}

describe("a histogram", () => {
  test("tells below which bound a share of all lies", () => {
    const histogram = new Histogram([1, 2, 4]);
    assert.equal(quantile(histogram, 0.5), 0);
    for (const value of [0.5, 0.5, 1.5, 3, 100]) histogram.observe(value);
    assert.deepEqual([...histogram.counts], [2, 1, 1, 1]);
    assert.equal(histogram.sum, 105.5);
    assert.equal(quantile(histogram, 0.4), 1);
    assert.equal(quantile(histogram, 0.7), 3);
    assert.equal(quantile(histogram, 1), 8);
    const before = Float64Array.from(histogram.counts);
    histogram.observe(1);
    assert.equal(quantile(histogram, 0.99, before), 0.99);
  });
});

describe("the flight recorder", () => {
  test("keeps the newest thousand, counts what comes again, and hides what is secret", () => {
    let now = 0;
    const recorder = new Recorder(() => now++);
    const said: string[] = [];
    const log = recordingLogger({ ...SILENT, info: ({ event }) => said.push(event) }, recorder);
    log.debug({}, "a detail");
    for (let at = 1; at <= 5_000; at++)
      log.info({ event: "other", at, value: "secret" }, "counted");
    log.warn({ event: "link-lost", peer: 2 }, "lost the connection to a member");
    log.warn({ event: "link-lost", peer: 2 }, "lost the connection to a member");
    assert.equal(said.length, 5_000);
    assert.equal(said[0], "other");
    const events = recorder.after(0);
    assert.equal(events.length, 1_000);
    assert.deepEqual(events.at(-2)?.fields, { at: 5_000 });
    assert.deepEqual(events.at(-1), {
      id: 5_002,
      time: 5_000,
      lastTime: 5_001,
      times: 2,
      level: "warn",
      code: "link-lost",
      message: "lost the connection to a member",
      fields: { peer: 2 },
    });
    assert.equal(recorder.after(5_001).length, 1);
    assert.equal(recorder.after(5_002).length, 0);
  });
});

describe("the figures", () => {
  test("are read when they are asked for, and have a label for each route and none for a key", async () => {
    const insight = newInsight();
    const records = new RequestRecords(insight.activity, PATHS);
    const gateway = new FakeGateway();
    insight.start({
      ...NOTHING,
      gateway: () => gateway,
    });
    const get = insight.activity.meters.named("redis", "get", "read");
    get.count = 7;
    get.failures.set("full", 2);
    for (const [route, method] of [
      ["/v1/kv/", "PUT"],
      ["/made/up", "GET"],
      ["/x", "BREW"],
    ]) {
      const meter = records.meterOf(PATHS.patternOf(route ?? ""), method ?? "");
      meter.byClass[2] = 1;
      meter.seconds.observe(0.0015);
    }
    insight.flushed(1);
    const text = (await insight.metrics()) ?? "";
    insight.stop();
    const lines = text.split("\n");
    for (const line of [
      'raft_kv_requests_total{route="/v1/kv/*",method="PUT",status="2xx"} 1',
      'raft_kv_requests_total{route="other",method="GET",status="2xx"} 1',
      'raft_kv_requests_total{route="other",method="other",status="2xx"} 1',
      'raft_kv_request_duration_seconds_bucket{route="/v1/kv/*",method="PUT",le="0.001"} 0',
      'raft_kv_request_duration_seconds_bucket{route="/v1/kv/*",method="PUT",le="0.002"} 1',
      'raft_kv_request_duration_seconds_bucket{route="/v1/kv/*",method="PUT",le="+Inf"} 1',
      'raft_kv_request_duration_seconds_count{route="/v1/kv/*",method="PUT"} 1',
      'raft_kv_redis_commands_total{command="get"} 7',
      'raft_kv_commands_total{protocol="redis",command="get"} 7',
      'raft_kv_command_errors_total{protocol="redis",command="get",error="full"} 2',
      'raft_kv_role{role="follower"} 1',
      'raft_kv_role{role="leader"} 0',
      "raft_kv_flush_duration_seconds_count 1",
      "# TYPE raft_kv_flush_duration_seconds histogram",
      "# TYPE raft_kv_term gauge",
      "raft_kv_term 3",
    ]) {
      assert.ok(lines.includes(line), `${line}\n\n${text}`);
    }
    gateway.statusOverrides = { term: 9 };
    assert.match((await insight.metrics()) ?? "", /^raft_kv_term 9$/mu);
  });

  test("are those of docs/monitoring.md, in the same words", () => {
    const text = readFileSync(new URL("../../../docs/monitoring.md", import.meta.url), "utf8");
    const documented = [...text.matchAll(/^\| `(\w+)` \| (\w+) \| (.*) \|$/gmu)];
    assert.deepEqual(
      documented.map(([, name, type, help]) => `${name} ${type} ${help}`),
      FIGURES.map(({ name, type, help }) => `${name} ${type} ${help}`),
    );
  });
});

test("announced work is not reported as a stall", () => {
  const stalls: unknown[] = [];
  const log = { ...SILENT, warn: (fields: object) => stalls.push(Reflect.get(fields, "stallMs")) };
  const clock = new ManualClock();
  const insight = newInsight(log, clock);
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()) });
  for (const otherMs of [10, 200]) {
    const dueMs = clock.now();
    clock.advance(3_000 + otherMs);
    insight.workedLong(3_000);
    insight.timerFired(dueMs);
    clock.runSoon();
  }
  insight.stop();
  assert.deepEqual(stalls, [200]);
});

test("a flush that only waited for long work does not count as slow", () => {
  const flushes: unknown[] = [];
  const warn = (fields: object) => "flushMs" in fields && flushes.push(fields.flushMs);
  const clock = new ManualClock();
  const insight = newInsight({ ...SILENT, warn }, clock);
  for (const otherMs of [10, 200]) {
    clock.advance(3_000);
    insight.workedLong(3_000);
    clock.advance(otherMs);
    insight.flushed(3_000 + otherMs);
  }
  assert.deepEqual(flushes, [200]);
});

test("The blocked time grows during a block of the event loop, and only then", () => {
  const clock = new ManualClock();
  const insight = newInsight(SILENT, clock);
  clock.advance(5_000);
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()) });
  for (let seconds = 0; seconds < 20; seconds++) clock.advance(1_000);
  assert.equal(insight.blockedMs, 0);
  clock.nowMs += 30_000;
  assert.equal(insight.blockedMs, 29_000);
  clock.advance(0);
  clock.advance(1_000);
  assert.equal(insight.blockedMs, 29_000);
  insight.stop();
  clock.advance(5_000);
  assert.equal(insight.blockedMs, 29_000);
});

test("A slow disk and a process that stood still are logged, but not each time", () => {
  const said: string[] = [];
  const log = {
    ...SILENT,
    warn: (fields: object, text: string) => said.push(`${text} ${JSON.stringify(fields)}`),
  };
  const clock = new ManualClock();
  const insight = newInsight(log, clock);
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()) });
  insight.flushed(149);
  for (let times = 0; times < 3; times++) insight.flushed(150);
  const fireTimer = (lateMs: number): void => {
    const dueMs = clock.now() + 100;
    clock.advance(100 + lateMs);
    insight.timerFired(dueMs);
    insight.timerFired(dueMs);
  };
  fireTimer(149);
  fireTimer(150);
  clock.runSoon();
  for (let times = 0; times < 100; times++) fireTimer(0);
  insight.flushed(200);
  insight.stop();
  clock.advance(10_000);
  assert.deepEqual(said, [
    'the disk was slow to make a write durable {"event":"slow-disk","flushMs":150}',
    'this process was not scheduled {"event":"stall","stallMs":150,"collectingMs":0}',
    'the disk was slow to make a write durable {"event":"slow-disk","flushMs":200,"timesBefore":2}',
  ]);
  assert.deepEqual(
    insight.eventsAfter(0).map(({ message }) => message),
    said.map((text) => text.replace(/ \{.*/u, "")),
  );
  const samples = insight.trendAfter(0);
  assert.equal(samples.length, 10);
  assert.equal(samples[0]?.lateMs, 150);
  assert.equal(samples[0]?.flushP99Ms, 199);
});

test("The advice of a part of the node is in its report", () => {
  const insight = newInsight();
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()) });
  insight.addAdviser((id) => [{ code: "dust", text: `Node ${id} is dusty.`, advice: "Wipe it." }]);
  assert.deepEqual(JSON.parse(insight.reportText()).advice, [
    { level: "warning", nodeId: 1, code: "dust", text: "Node 1 is dusty.", advice: "Wipe it." },
  ]);
  insight.stop();
});

/** Returns the report after twenty flushes of 250 ms, each with a pause of the process. */
function reportAfterFlushes(pausedMs: number, isSeenBeforeTimers: boolean): Report {
  const clock = new ManualClock();
  const insight = newInsight(SILENT, clock);
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()) });
  for (let flushes = 0; flushes < 20; flushes++) {
    clock.advance(250);
    if (isSeenBeforeTimers) insight.flushed(250);
    insight.timerFired(clock.now() - pausedMs);
    if (!isSeenBeforeTimers) insight.flushed(250);
  }
  const report = reportSchema.parse(JSON.parse(insight.reportText()));
  clock.advance(61_000);
  assert.deepEqual(JSON.parse(insight.reportText()).advice, [], "the advice ends after a minute");
  insight.stop();
  return report;
}

test("A lack of CPU is not blamed on the disk, nor a slow disk on the CPU", () => {
  for (const isSeenBeforeTimers of [false, true]) {
    const starved = reportAfterFlushes(245, isSeenBeforeTimers);
    assert.ok(starved.flushP99Ms <= 10, `${starved.flushP99Ms} ms`);
    assert.equal(starved.advice?.[0]?.code, "slow-cpu");
    const slow = reportAfterFlushes(2, isSeenBeforeTimers);
    assert.ok(slow.flushP99Ms >= 200, `${slow.flushP99Ms} ms`);
    assert.deepEqual(slow.advice, []);
  }
});

test("advice about a certificate's files fits into a header, whatever their names are", (t) => {
  const insight = newInsight();
  t.after(() => insight.stop());
  const certificateStatus = () => ({
    authorities: [
      { option: "tls-cert", subject: "CN=認証局🔑", endsAt: 0 },
      { option: "tls-client-ca", subject: "CN=later", endsAt: Date.now() + 22 * 86_400_000 },
    ] as const,
    refusal: "cannot read ключ.pem",
    clientAuthorityProblem: "no root",
  });
  insight.start({ ...NOTHING, gateway: constant(new FakeGateway()), certificateStatus });
  insight.addAdviser(() => [{ code: "long", text: "x".repeat(16_000), advice: "" }]);
  assert.match(insight.reportText(), /^[ -~]+$/u);
  assert.deepEqual(
    readReport(insight.reportText())?.advice?.map(({ text }) => text),
    [
      "The CA CN=認証局🔑 in --tls-cert of node 1 has expired.",
      "Node 1 keeps its old certificate: cannot read ключ.pem.",
      "The --tls-client-ca of node 1 is incomplete: no root.",
    ],
  );
});

test("The limit of leases is named in the advice, and once in the log", async (t) => {
  const clock = new ManualClock();
  const gateway = new FakeGateway();
  const insight = newInsight(SILENT, clock);
  const { mock } = t.mock.method(SILENT, "warn");
  insight.start({ ...NOTHING, gateway: () => gateway });
  t.after(() => insight.stop());
  const uses = t.mock.method(gateway.reader, "limitUses");
  const others = { keys: 0, locks: 0, sessions: 0, memoryBytes: 0, stateBytes: 0 };
  for (const [leases, isAdvised, lines] of [
    [79_999, false, 0],
    [80_000, true, 0],
    [99_990, true, 1],
    [90_000, true, 1],
    [100_000, true, 1],
    [10, false, 1],
    [100_000, true, 2],
  ] as const) {
    const holdings = { ...others, leases, stateBytesMax: undefined };
    gateway.statusOverrides = { holdings, members: [] };
    uses.mock.mockImplementation(() => [{ limit: "leases", used: leases, most: 100_000 }]);
    clock.advance(2_000);
    const view = await insight.cluster();
    const advice = JSON.stringify(view?.advice);
    assert.equal(advice.includes(`${leases} of at most 100000 leases`), isAdvised, advice);
    const found = view?.findings.filter(({ text }) => text.includes("lease"));
    assert.deepEqual(
      found?.map(({ code }) => code),
      leases === 100_000 ? ["limit-reached"] : [],
    );
    assert.equal(advice.includes('"lease-limit"'), isAdvised);
    const logged = mock.calls.filter((call) => call.arguments[0]?.event === "lease-limit");
    assert.equal(logged.length, lines, `at ${leases} leases`);
  }
});

function constant(gateway: FakeGateway): () => FakeGateway {
  return () => gateway;
}
