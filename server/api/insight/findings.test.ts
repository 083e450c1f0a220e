import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { MemberView, Report } from "../../../clients/contract.ts";
import { EMPTY_DISK, OTHER_CLUSTER, OTHER_DISK } from "../../replica/peer/index.ts";
import type { BackupNote } from "../access/backup-notes.ts";
import { adviceOf } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import { findingsOf as findingsOfJudged, type Known } from "./findings.ts";
import { lackOf, verdictOf } from "./verdict.ts";

type Unjudged = Omit<ClusterView, "findings" | "verdict">;

function findingsOf(cluster: Unjudged, known: Known): ClusterView["findings"] {
  const members = cluster.members.map((each) => ({ ...each, lacks: lackOf(each, false) }));
  const verdict = verdictOf({ ...cluster, members }, known.startDoubt === undefined);
  return findingsOfJudged({ ...cluster, members, verdict }, known);
}

const REPORT: Report = {
  version: "1.0.0",
  state: "running",
  role: "follower",
  term: 1,
  leaderId: 1,
  ready: true,
  revision: 1,
  commitIndex: 1,
  lastLogIndex: 1,
  snapshotIndex: 0,
  uptimeMs: 1,
  time: 1e12,
  flushP99Ms: 2,
  electionTimeoutMs: 250,
  reaches: [1, 2, 3],
};

function member(
  id: number,
  changed: Partial<MemberView> = {},
  said: Partial<Report> = {},
): MemberView {
  return {
    id,
    role: "voter",
    peerAddress: `10.0.0.${id}:9001`,
    clientAddress: `10.0.0.${id}:8001`,
    isHeard: true,
    silentMs: 1,
    roundTripMs: 1,
    reason: null,
    clockAheadMs: 0,
    behind: 0,
    report: { ...REPORT, ...said },
    ...changed,
  };
}

function findings(
  changed: Partial<MemberView>,
  said: Partial<Report> = {},
  of = {},
  backups: readonly BackupNote[] = [],
  quotasWarned = 0,
  sessionCrowdedness = 0.79,
  historyFullness = 0.79,
): ClusterView["findings"] {
  const members = [member(1), member(2), member(3, changed, said)];
  const cluster: Unjudged = {
    nodeId: 1,
    clusterId: "c",
    term: 1,
    leaderId: 1,
    needed: 2,
    voters: 3,
    votersHeard: 3,
    members,
    upgrade: null,
    ...of,
  };
  const known = { backups, quotasWarned, sessionCrowdedness, historyFullness, wallMs: 1e12 };
  return findingsOf(cluster, known);
}

function codes(...given: Parameters<typeof findings>): string[] {
  return findings(...given).map(({ code, nodeId }) =>
    nodeId === null ? code : `${code} ${nodeId}`,
  );
}

test("quotas that evict must leave room below the limit on the state, also for other keys", () => {
  const of = (bytesMax: number, stateBytes: number) => {
    const cache = { hits: 0, misses: 0, evictions: 0, bytes: 100, bytesMax };
    return codes({}, { cache, stateBytes, stateBytesMax: 1_000 });
  };
  assert.deepEqual(
    [of(800, 150), of(950, 100), of(800, 300)],
    [[], ["cache-room 3"], ["cache-room 3"]],
  );
});

test("a healthy cluster has nothing to look at, and each trouble has its finding", () => {
  assert.deepEqual(codes({}), []);
  const unheard = { isHeard: false, reason: "ECONNREFUSED" };
  assert.deepEqual(codes(unheard, { state: "fenced" }), ["not-heard 3"]);
  assert.deepEqual(codes({}, { state: "fenced" }), ["state 3"]);
  assert.deepEqual(codes({}, {}, {}, [], 2), ["quota"]);
  assert.deepEqual(codes({}, {}, {}, [], 0, 0.85), ["sessions"]);
  assert.deepEqual(codes({}, {}, {}, [], 0, 0, 0.85), ["history"]);
  assert.deepEqual(codes({}, { flushP99Ms: 126 }), ["slow-disk 3"]);
  assert.deepEqual(codes({}, { lagMs: 0 }), ["lagging 3"]);
  assert.deepEqual(codes({}, { checkpointsFail: true }), ["disk 3"]);
  assert.deepEqual(codes({}, { hasDamagedFiles: true }), ["damaged 3"]);
  assert.deepEqual(codes({ behind: 10_001 }), ["behind 3"]);
  assert.deepEqual(codes({ clockAheadMs: -501 }), ["clock 3"]);
  assert.deepEqual(codes({}, { certificateEndsAt: 1e12 + 20 * 86_400_000 }), ["certificate 3"]);
  assert.deepEqual(codes({}, { certificateEndsAt: 1e12 + 22 * 86_400_000 }), []);
  assert.deepEqual(codes({}, { diskBytes: 100, diskFreeBytes: 9 }), ["disk 3"]);
  assert.deepEqual(codes({}, { diskLeftMs: 3_600_000 }), ["disk-runway 3"]);
  assert.deepEqual(codes({}, { stateBytes: 91, stateBytesMax: 100 }), ["state-limit 3"]);
  assert.deepEqual(codes({}, { openFiles: 91, openFilesMax: 100 }), ["open-files 3"]);
  const refusals = [{ protocol: "redis", reason: "All are in use." }];
  assert.deepEqual(codes({}, { refusals }), ["clients-refused 3"]);
  assert.deepEqual(codes({}, { admitsAdminsByName: true }), ["admin-certificate 3"]);
  assert.deepEqual(codes({}, { version: "0.9.0" }), ["versions"]);
  const upgrade = { level: 3, next: 4, waitsFor: [] };
  assert.deepEqual(codes({}, {}, { upgrade }), ["upgrade"]);
  assert.deepEqual(codes({}, {}, { upgrade: { ...upgrade, waitsFor: [2] } }), []);
  assert.deepEqual(codes({}, { reaches: [1] }), ["link 3"]);
  assert.deepEqual(codes({}, {}, { leaderId: null }), ["no-leader"]);
  assert.deepEqual(codes(unheard, {}, { needed: 3, leaderId: null }), ["no-quorum", "not-heard 3"]);
});

/** The advice of node 1, if the other two do not answer for these reasons. */
function adviceFor(...reasons: readonly (string | null)[]): string {
  const others = reasons.map((reason, at) => member(at + 2, { isHeard: reason === null, reason }));
  const members = [member(1), ...others];
  const votersHeard = members.filter(({ isHeard }) => isHeard).length;
  const leaderId = votersHeard < 2 ? null : 1;
  const cluster = { nodeId: 1, clusterId: "c", term: 1, leaderId, needed: 2, voters: 3 };
  const known = { backups: [], quotasWarned: 0, sessionCrowdedness: 0, historyFullness: 0 };
  return findingsOf({ ...cluster, votersHeard, members, upgrade: null }, { ...known, wallMs: 1e12 })
    .map(({ advice }) => advice)
    .join("\n");
}

test("after the loss of most disks, the advice is to recover, and not to start or replace", () => {
  for (const reason of [OTHER_DISK, EMPTY_DISK, OTHER_CLUSTER]) {
    assert.match(adviceFor(reason, reason), /^Too many voters.*raft-kv recover/u);
    assert.doesNotMatch(adviceFor(reason, reason), /Start|member replace|by itself/u);
    assert.doesNotMatch(adviceFor(reason, null), /Start|recover/u);
    assert.match(adviceFor(reason, "ECONNREFUSED"), /^Start the members.*raft-kv recover/u);
  }
  assert.match(adviceFor(OTHER_DISK, null), /^raft-kv member replace 2 2=/u);
});

test("A cluster with a leader has a majority, whoever fails to report", () => {
  const unheard = { isHeard: false, reason: "EMFILE" };
  assert.deepEqual(codes(unheard, {}, { needed: 3 }), ["not-heard 3"]);
});

test("A node that has lost its disk does not blame the network for the others' silence", () => {
  const silent = { isHeard: false, reason: "403 WRONG_INCARNATION" };
  const members = [member(1), member(2, silent), member(3, silent)];
  const cluster = { nodeId: 1, clusterId: "c", term: 0, leaderId: null, needed: 2, voters: 3 };
  const known = { backups: [], quotasWarned: 0, sessionCrowdedness: 0, historyFullness: 0 };
  const startDoubt = { text: "empty", advice: "Any words.", adviceKind: "lost-disk" } as const;
  const found = findingsOf(
    { ...cluster, votersHeard: 1, members, upgrade: null },
    { ...known, wallMs: 1e12, startDoubt },
  );
  assert.deepEqual(
    found.map(({ advice }) => advice),
    [startDoubt.advice],
  );
});

test("a backup that failed or never came is a finding, which says neither where nor why", () => {
  const hour = 3_600_000;
  const keptAgo = (hours: number, more: Partial<BackupNote> = {}): string[] => {
    const backup = { file: "s3://bucket/x", revision: 1, keys: 1, verified: true };
    const kept = { ...backup, time: 1e12 - hours * hour };
    return codes({}, {}, {}, [{ place: "s3://bucket", triedAt: 1e12, kept, ...more }]);
  };
  assert.deepEqual(keptAgo(999), [], "nobody says when the next one is due");
  assert.deepEqual(keptAgo(2, { everyMs: hour }), []);
  assert.deepEqual(keptAgo(2.1, { everyMs: hour }), ["backup"]);
  assert.deepEqual(keptAgo(1, { everyMs: hour, failure: "no key" }), ["backup"]);
  assert.deepEqual(keptAgo(1, { kept: undefined, everyMs: hour }), ["backup"]);
});

test("A node that is short of CPU has a slow disk only if its flushes take seconds", () => {
  const advice = [{ level: "warning", nodeId: 3, code: "slow-cpu", text: "", advice: "" } as const];
  assert.deepEqual(codes({}, { flushP99Ms: 497, advice }), []);
  assert.match(codes({}, { flushP99Ms: 3_000, advice }).join(), /slow-disk/u);
});

test("The leader is advised to move only if a majority has much faster disks", () => {
  const advised = (...reports: readonly Partial<Report>[]): readonly string[] => {
    const members = reports.map((said, at) => member(at + 1, {}, said));
    return adviceOf({ members, leaderId: 1, needed: 2 }).map(({ advice }) => advice);
  };
  const slow = { flushP99Ms: 130 };
  assert.deepEqual(advised(slow, {}, { flushP99Ms: 1 }), ["raft-kv transfer 3"]);
  assert.deepEqual(advised({ flushP99Ms: 100 }, {}, {}), []);
  assert.deepEqual(advised({}, slow, {}), []);
  for (const unfit of [slow, { flushP99Ms: 120 }, { flushP99Ms: 0 }, { ready: false }]) {
    assert.deepEqual(advised(slow, {}, unfit), [], JSON.stringify(unfit));
  }
});

test("Failed dials to a member that nobody hears add nothing to that member's finding", () => {
  const failed = {
    level: "warning",
    code: "dial-failed",
    nodeId: 1,
    text: "",
    advice: "",
  } as const;
  const advised = (third: Partial<MemberView>, reaches: number[], leaderId: number | null) => {
    const members = [member(1, {}, { reaches, advice: [failed] }), member(2), member(3, third)];
    return adviceOf({ members, leaderId, needed: 2 }).map(({ code }) => code);
  };
  const stopped = { isHeard: false, reason: "ECONNREFUSED" };
  assert.deepEqual(advised(stopped, [2], 2), []);
  assert.deepEqual(advised({}, [2], 2), ["dial-failed"], "node 3 runs");
  assert.deepEqual(advised(stopped, [], 2), ["dial-failed"], "node 2 runs");
  assert.deepEqual(advised(stopped, [2], null), ["dial-failed"], "node 1 may be cut off");
});

test("docs/troubleshooting.md has a heading for every finding and all advice", () => {
  const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
  const ofCommand = ["doctor", "other-clusters"].map((name) => `../../../clients/cli/${name}.ts`);
  const source = ["./findings.ts", "./advice.ts", "./limits.ts", ...ofCommand].map(read).join();
  const documented = read("../../../docs/troubleshooting.md");
  const found = [...source.matchAll(/code: "([\w-]+)"/gu)].map(([, code = ""]) => code);
  assert.ok(found.length >= 12);
  const headed = documented.match(/(?<=^### ).+/gmu)?.flatMap((heading) => heading.split(", "));
  assert.deepEqual(
    found.filter((code) => headed?.includes(code) !== true),
    [],
  );
});

test("A new member that receives its snapshot shows the progress, and no broken link", () => {
  const empty = { lastLogIndex: 0, reaches: [], lagMs: 9_000 };
  const snapshotProgress = { from: 1, receivedBytes: 1 << 20, fileBytes: 8 << 20 };
  const [only, ...others] = findings({}, { ...empty, snapshotProgress });
  assert.match(only?.text ?? "", /has received 1\.0 of 8\.0 MiB/u);
  assert.deepEqual(others, []);
  const broken = ["lagging 3", "link 3", "link 3"];
  assert.deepEqual(codes({}, empty), broken);
  assert.deepEqual(codes({}, { ...empty, lastLogIndex: 5, snapshotProgress }), broken);
});

test("A slow disk gets a longer election timeout only up to five seconds", () => {
  const advised = (flushP99Ms: number) => findings({}, { flushP99Ms })[0]?.advice ?? "";
  assert.match(advised(126), /--election-timeout-ms 600$/u);
  assert.match(advised(1_250), /--election-timeout-ms 5000$/u);
  for (const flushMs of [1_251, 19_700]) assert.match(advised(flushMs), /^Check that disk/u);
});

test("A lone founder's start command is an error only once the cluster has other members", () => {
  const said = { foundsAlone: true };
  const [{ level, code, advice } = assert.fail()] = findings({}, said);
  assert.deepEqual([level, code], ["error", "founds-alone"]);
  assert.match(advice, /raft-kv join 3=10.0.0.3:9001\/10.0.0.3:8001@c`/u);
  const alone = { members: [member(1, {}, said)], needed: 1, voters: 1, votersHeard: 1 };
  assert.deepEqual(codes({}, {}, alone), []);
});
