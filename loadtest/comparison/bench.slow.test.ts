import assert from "node:assert/strict";
import { test } from "node:test";
import { keyChooser, seededRandom } from "../loads/key-space.ts";
import type { Load, Sample } from "../loads/load.ts";
import { httpRequest } from "../loads/requests.ts";
import { readOutcome } from "./clients.ts";
import { perSecond, ratio } from "./figures.ts";
import { regressionsOf } from "./regressions.ts";
import { tableText } from "./report.ts";
import { merged } from "./results.ts";
import type { MeasuredRow, MeasuredTable } from "./run.ts";
import { ownTable } from "./scenarios.ts";
import { BUILD, COMPARED, OURS, SKELETON } from "./tables.ts";

const LOAD: Load = {
  via: "redis",
  operation: "write",
  connections: 5,
  pipeline: 1,
  valueBytes: 3,
  keys: 100,
};

const REDIS_BENCHMARK = `SET: rps=0.0 (overall: 0.0) avg_msec=nan (overall: nan)\r
====== SET ======
  2000 requests completed in 0.10 seconds
  5 parallel clients

Latency by percentile distribution:
0.000% <= 0.055 milliseconds (cumulative count 1)
99.805% <= 3.359 milliseconds (cumulative count 1997)
99.902% <= 3.415 milliseconds (cumulative count 1999)
100.000% <= 3.455 milliseconds (cumulative count 2000)

Cumulative distribution of latencies:
100.000% <= 4.103 milliseconds (cumulative count 2000)

Summary:
  throughput summary: 20202.02 requests per second
  latency summary (msec):
          avg       min       p50       p95       p99       max
        0.159     0.048     0.143     0.247     0.303     3.455
`;

const ETCD_BENCHMARK = `Summary:
  Total:\t0.5000 secs.
  Slowest:\t0.0185 secs.
  Requests/sec:\t1692.0585

Response time histogram:
  0.0009 [1]\t|

Latency distribution:
  50% in 0.0024 secs.
  99% in 0.0162 secs.

Error distribution:
  [3]\tetcdserver: request timed out
`;

test("what the clients print is read, each in its own form", () => {
  assert.deepEqual(readOutcome(LOAD, REDIS_BENCHMARK), {
    requests: 2_000,
    seconds: 0.1,
    failed: 0,
    p50Ms: 0.143,
    p99Ms: 0.303,
    p999Ms: 3.415,
    maxMs: 3.455,
  });
  assert.deepEqual(readOutcome({ ...LOAD, via: "grpc" }, ETCD_BENCHMARK), {
    requests: 846,
    seconds: 0.5,
    failed: 3,
    p50Ms: 2.4,
    p99Ms: 16.2,
    p999Ms: 18.5,
    maxMs: 18.5,
  });
  assert.throws(() => readOutcome(LOAD, "Could not connect"), /Could not connect/u);
});

test("a request over HTTP is one of this store, or one of etcd's gateway", () => {
  const write = { ...LOAD, via: "http" } as const;
  assert.deepEqual(httpRequest(write, 42), {
    method: "PUT",
    path: "/v1/kv/key:000000000042",
    body: "xxx",
    headers: { "content-type": "text/plain" },
  });
  assert.deepEqual(httpRequest({ ...write, operation: "read" }, 42), {
    method: "GET",
    path: "/v1/kv/key:000000000042",
  });
  const { path, body } = httpRequest({ ...write, via: "gateway" }, 42);
  assert.equal(path, "/v3/kv/put");
  assert.deepEqual(JSON.parse(String(body)), { key: btoa("key:000000000042"), value: btoa("xxx") });
});

function samples(...rates: readonly number[]): readonly Sample[] {
  const times = { p50Ms: 1, p99Ms: 2, p999Ms: 3, maxMs: 4 };
  const costs = { cpuMicros: 5, flushes: 6 };
  return rates.map((requests) => ({ requests, seconds: 1, failed: 0, ...times, ...costs }));
}

function row(name: string, ...rates: readonly number[]): MeasuredRow {
  return { name, guarantee: `of ${name}`, load: LOAD, samples: samples(...rates) };
}

test("a ratio is the median of the rounds' own, since a round hits both sides alike", () => {
  const busy = row("a", 10, 100, 90);
  const calm = row("b", 20, 100, 300);
  assert.deepEqual(ratio(busy, calm, perSecond), { median: 0.5, min: 0.3, max: 1 });
  assert.equal(ratio(busy, undefined, perSecond), undefined);
  assert.equal(ratio(busy, row("b", 20), perSecond), undefined, "a round without its other side");
});

test("a table shows each row with its ratio and its guarantee", () => {
  const set: MeasuredTable = {
    id: "set",
    title: "SET",
    rows: [row(OURS, 800, 900), row(SKELETON, 1_000, 1_000)],
  };
  assert.match(
    tableText(set),
    /^empty skeleton +1,000 .+ 0\.80 \(0\.80 to 0\.90\) {2}of empty skeleton$/mu,
  );
});

test("a table shows the main threads' time per request, unless a round lacks it", () => {
  const timed = samples(100, 200, 400).map((sample) => ({
    ...sample,
    leaderMicros: 8_000,
    followerMicros: 3_000,
  }));
  const rows = [
    { ...row("calm"), samples: timed },
    { ...row("election"), samples: [...timed.slice(1), ...samples(100)] },
  ];
  const [, names = "", ...lines] = tableText({ id: "a", title: "a", rows }).split("\n");
  const cellsOf = (line: string): readonly string[] =>
    line.slice(names.indexOf("leader"), names.indexOf("flushes")).trim().split(/ +/u).slice(0, 2);
  assert.deepEqual(lines.map(cellsOf), [
    ["40.0", "15.0"],
    ["-", "-"],
  ]);
});

test("a build has become slower only if it lost a quarter in every round", () => {
  const beside = (...rates: readonly number[]) =>
    regressionsOf([{ id: "a", title: "SET", rows: [row(OURS, ...rates), row(BUILD, 100, 100)] }]);
  assert.deepEqual(beside(10, 75), []);
  assert.deepEqual(beside(60, 74), [
    "SLOWER: SET: 0.60 (0.60 to 0.74) of the rate of the other build",
  ]);
  assert.deepEqual(regressionsOf([{ id: "a", title: "SET", rows: [row(OURS, 1)] }]), []);
});

test("a table that is measured again takes the place of the one before", () => {
  const older = { id: "set", title: "older", rows: [] };
  const newer = { id: "set", title: "newer", rows: [] };
  const other = { id: "put", title: "other", rows: [] };
  const kept = merged(COMPARED, [older, other], [newer]);
  assert.deepEqual(kept, [newer, other]);
});

test("a load of one's own is each combination of what was named, beside the skeleton", () => {
  const nothing = {
    connections: undefined,
    mix: undefined,
    value: undefined,
    keys: undefined,
    keyCount: undefined,
    nodes: undefined,
    lease: false,
  };
  assert.equal(ownTable(nothing), undefined);
  const table = ownTable({ ...nothing, connections: [1, 8], mix: ["mixed"], nodes: 5 });
  assert.deepEqual(
    table?.rows.map(({ name, system }) => [name, system.nodes]),
    [
      ["raft-kv, mixed c=1 3 B uniform", 5],
      ["empty skeleton, mixed c=1 3 B uniform", undefined],
      ["raft-kv, mixed c=8 3 B uniform", 5],
      ["empty skeleton, mixed c=8 3 B uniform", undefined],
    ],
  );
});

test("a few keys get most requests when the choice is skewed", () => {
  const share = (isSkewed: boolean): number => {
    const next = keyChooser(isSkewed, 100_000, seededRandom(1));
    return Array.from({ length: 10_000 }, next).filter((key) => key < 100).length / 10_000;
  };
  assert.ok(share(true) > 0.35, `${share(true)}`);
  assert.ok(share(false) < 0.01, `${share(false)}`);
});
