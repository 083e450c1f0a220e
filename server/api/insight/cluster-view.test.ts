import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterResponseSchema } from "../../../clients/contract/insight-contract.ts";
import type { Report } from "../../../clients/contract.ts";
import type { Member } from "../../../raft/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import {
  EMPTY_DISK,
  OTHER_CLUSTER,
  OTHER_DISK,
  OTHER_SECRET,
  type Reported,
} from "../../replica/peer/index.ts";
import type { BackupNote } from "../access/backup-notes.ts";
import { cluster } from "../http/openapi/insight-answers.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { type ClusterView, ClusterWatch, type Patience } from "./cluster-view.ts";
import { canAppend, canLead } from "./verdict.ts";

const REPORT: Report = {
  version: "1.0.0",
  state: "running",
  role: "follower",
  term: 3,
  leaderId: 1,
  ready: true,
  revision: 1,
  commitIndex: 9,
  lastLogIndex: 9,
  snapshotIndex: 0,
  uptimeMs: 1,
  time: 1_000,
  flushP99Ms: 2,
  electionTimeoutMs: 250,
  reaches: [1, 2, 3],
};

function member(id: number, role: Member["role"] = "voter"): Member {
  const address = `h:${id}`;
  return { id, incarnation: 1, role, peerAddress: address, clientAddress: address };
}

/** Node 1 of three. A test answers its questions to the others. */
class Watched {
  readonly clock = new ManualClock();
  readonly gateway = new FakeGateway();
  /** The members whose links answer. */
  linked: readonly number[] = [];
  own: Report = REPORT;
  backups: readonly BackupNote[] = [];
  wallMs = 1_000;
  questions = 0;
  #done: (id: number, reported: Reported) => void = () => {};
  readonly #watch: ClusterWatch;

  constructor(third = member(3)) {
    const { gateway } = this;
    gateway.statusOverrides = { members: [member(1), member(2), third], leaderId: 1 };
    this.#watch = new ClusterWatch({
      clock: this.clock,
      wallTimeMs: () => this.wallMs,
      status: () => gateway.status(),
      report: () => this.own,
      backups: () => this.backups,
      quotasWarned: () => 0,
      sessionCrowdedness: () => 0,
      historyFullness: () => 0,
      limitUses: () => [],
    });
    const ask = (_members: readonly Member[], done: typeof this.answerOf): void => {
      this.questions += 1;
      this.#done = done;
    };
    this.#watch.connect({ reports: { ask }, reaches: (id) => this.linked.includes(id) });
  }

  answerOf = (id: number, reported: Reported): void => this.#done(id, reported);

  hear(id: number, said: Partial<Report> = {}): void {
    this.#done(id, {
      kind: "report",
      text: JSON.stringify({ ...REPORT, ...said }),
      roundTripMs: 4,
    });
  }

  /** Requests a view. The returned list gets it when it is available. */
  look(patience?: Patience): { readonly views: readonly ClusterView[] } {
    const views: ClusterView[] = [];
    this.#watch.look((view) => views.push(view), patience);
    return { views };
  }
}

test("all who look share one question, and get its answers as soon as they are there", () => {
  const watched = new Watched();
  const one = watched.look();
  const other = watched.look();
  watched.hear(2, { lastLogIndex: 4, time: 1_500 });
  assert.equal(one.views.length, 0);
  watched.hear(3);
  assert.equal(watched.questions, 1);
  assert.deepEqual(one.views, other.views);
  const [view] = one.views;
  assert.equal(view?.votersHeard, 3);
  const second = view?.members.find(({ id }) => id === 2);
  assert.equal(second?.behind, 5);
  assert.equal(second?.clockAheadMs, 502);
  assert.equal(watched.look().views.length, 1);
  assert.equal(watched.questions, 1);
});

test("what is shown is put together once for many, and anew when there is news", () => {
  const watched = new Watched();
  watched.look();
  watched.hear(2);
  watched.hear(3);
  const [first] = watched.look().views;
  assert.equal(watched.look().views[0], first);
  watched.clock.advance(100);
  assert.notEqual(watched.look().views[0], first);
  watched.clock.advance(300);
  const { views } = watched.look();
  watched.hear(2, { role: "leader" });
  watched.hear(3);
  assert.equal(views[0]?.members[1]?.report?.role, "leader");
});

test("who hangs is not waited for; its last words stay with their age", () => {
  const watched = new Watched();
  watched.look();
  watched.hear(2);
  watched.hear(3);
  watched.clock.advance(2_000);
  const { views } = watched.look();
  watched.hear(2);
  assert.equal(views.length, 0);
  watched.clock.advance(300);
  assert.equal(views.length, 1);
  const third = views[0]?.members.find(({ id }) => id === 3);
  assert.equal(third?.isHeard, false);
  assert.equal(third?.silentMs, 2_300);
  assert.equal(third?.report?.term, 3);
  assert.deepEqual(
    views[0]?.findings.map(({ code, nodeId }) => `${code} ${nodeId}`),
    ["not-heard 3"],
  );
});

function findingsIn([view]: readonly ClusterView[]): readonly string[] | undefined {
  return view?.findings.map(({ code, nodeId }) => `${code} ${nodeId}`);
}

function leading(watched: Watched, active: readonly number[]): void {
  const matched = { state: "replicate", matchIndex: 9, nextIndex: 10 } as const;
  const progress = [2, 3].map((id) => ({ ...matched, id, active: active.includes(id) }));
  Object.assign(watched.gateway.statusOverrides, { role: "leader", progress });
}

test("Distant members that Raft reaches get more time for their reports", () => {
  const watched = new Watched();
  leading(watched, [2, 3]);
  const { views } = watched.look();
  for (const ms of [300, 200]) watched.clock.advance(ms);
  watched.hear(2);
  watched.hear(3, { diskBytes: 100, diskFreeBytes: 1 });
  assert.deepEqual(findingsIn(views), ["disk 3"]);
});

test("A late report is only a late report, and only Raft says who is missing", () => {
  const cases: readonly (readonly [(watched: Watched) => unknown, readonly string[]])[] = [
    [(watched) => leading(watched, [2, 3]), ["late-report 2", "late-report 3"]],
    [(watched) => leading(watched, [2]), ["late-report 2", "not-heard 3"]],
    [(watched) => following(watched, 2, [3]), ["late-report 2", "late-report 3"]],
    [(watched) => following(watched, 2, []), ["late-report 2", "not-heard 3"]],
    [(watched) => following(watched, 0, [2]), ["no-leader null", "late-report 2", "not-heard 3"]],
    [(watched) => following(watched, 0, []), ["no-quorum null", "not-heard 2", "not-heard 3"]],
  ];
  for (const [arrange, expected] of cases) {
    const watched = new Watched();
    arrange(watched);
    const { views } = watched.look();
    for (const ms of [300, 700]) watched.clock.advance(ms);
    assert.deepEqual(findingsIn(views), expected);
  }
});

test("A brief look ends before a caller's timeout of one second, and a full one waits on", () => {
  const watched = new Watched();
  leading(watched, [2, 3]);
  const brief = watched.look("brief");
  const full = watched.look();
  watched.hear(2);
  for (const ms of [300, 500]) watched.clock.advance(ms);
  assert.deepEqual([findingsIn(brief.views), full.views], [["late-report 3"], []]);
});

function following(watched: Watched, leaderId: number, linked: readonly number[]): void {
  Object.assign(watched.gateway.statusOverrides, { role: "follower", leaderId });
  watched.linked = linked;
}

test("A member that has its disk back is not to be replaced because of an earlier refusal", () => {
  const watched = new Watched();
  const { views: before } = watched.look();
  watched.hear(2);
  watched.answerOf(3, { kind: "silent", reason: OTHER_DISK });
  assert.match(before[0]?.findings[0]?.advice ?? "", /member replace 3/u);
  watched.clock.advance(60_000);
  leading(watched, [2, 3]);
  const { views } = watched.look();
  watched.hear(2);
  for (const ms of [300, 700]) watched.clock.advance(ms);
  assert.deepEqual(findingsIn(views), ["late-report 3"]);
});

test("what is no report is no reason to fail", () => {
  const watched = new Watched();
  const { views } = watched.look();
  watched.answerOf(2, { kind: "report", text: "", roundTripMs: 1 });
  watched.answerOf(3, { kind: "silent", reason: "404 NOT_FOUND" });
  const reasons = views[0]?.members.map(({ reason }) => reason);
  assert.deepEqual(reasons, [null, "it cannot report its state yet", "404 NOT_FOUND"]);
});

test("an observer is called one, and the document knows the word", () => {
  const watched = new Watched(member(3, "observer"));
  const { views } = watched.look();
  watched.hear(2);
  watched.hear(3);
  const shown = clusterResponseSchema.parse(cluster.parse({ ...views[0], lastEventId: 1 }));
  assert.equal(shown.voters, 2);
  assert.equal(shown.members[2]?.role, "observer");
});

test("The advice of a member is no finding, and ends when its report is out of date", () => {
  const watched = new Watched();
  const advice = [{ level: "warning", code: "dust", nodeId: 2, text: "", advice: "" }] as const;
  const { views } = watched.look();
  watched.hear(2, { advice });
  watched.hear(3);
  assert.deepEqual([views[0]?.findings, views[0]?.advice], [[], advice]);
  watched.answerOf(2, { kind: "silent", reason: "ECONNREFUSED" });
  assert.deepEqual(watched.look().views[0]?.advice, []);
});

test("a node that is no member yet shows its advice, which may say why", () => {
  const watched = new Watched();
  const advice = [{ level: "warning", code: "any", nodeId: 1, text: "", advice: "" }] as const;
  watched.own = { ...REPORT, advice };
  watched.gateway.statusOverrides = { members: [] };
  assert.deepEqual(watched.look().views[0]?.advice, advice);
});

const FULL = { diskLacks: "space" } as const;
const DOWN = "ECONNREFUSED";
/** A report, the reason of a silence, or undefined for a report that is late. */
type Answer = Partial<Report> | string | undefined;

function viewAfter(watched: Watched, ...answers: readonly Answer[]): ClusterView {
  const { views } = watched.look();
  for (const [at, answer] of answers.entries()) {
    if (typeof answer === "string") watched.answerOf(at + 2, { kind: "silent", reason: answer });
    else if (answer !== undefined) watched.hear(at + 2, answer);
  }
  for (const ms of [300, 700, 1_000]) watched.clock.advance(ms);
  return views[0] ?? assert.fail("no view");
}

function summaryOf({ verdict }: ClusterView): string {
  return `${verdict.obstacle}, ${verdict.usableVoters} usable, ${verdict.mayFail} may fail`;
}

test("A voter counts only if it is up, has its data, and has room", () => {
  const unsaved = { checkpointsFail: true, ready: false };
  const cases: readonly (readonly [Partial<Report>, Answer, Answer, string])[] = [
    [{}, {}, {}, "null, 3 usable, 1 may fail"],
    [{}, {}, DOWN, "null, 2 usable, 0 may fail"],
    [{}, {}, FULL, "null, 2 usable, 0 may fail"],
    [{}, {}, OTHER_DISK, "null, 2 usable, 0 may fail"],
    [{}, {}, { state: "recovering" }, "null, 2 usable, 0 may fail"],
    [{}, {}, { lastLogIndex: 0 }, "null, 2 usable, 0 may fail"],
    [{}, FULL, { diskLacks: "inodes" }, "no-room, 1 usable, 0 may fail"],
    [{}, FULL, DOWN, "no-room, 1 usable, 0 may fail"],
    [FULL, {}, {}, "no-room, 2 usable, 0 may fail"],
    [{ ...unsaved, role: "leader" }, {}, {}, "no-room, 2 usable, 0 may fail"],
    [{ state: "disputed" }, {}, {}, "disputed, 2 usable, 0 may fail"],
    // These followers still append to their logs.
    [{}, unsaved, { isFull: true, version: "0.6.0" }, "null, 3 usable, 1 may fail"],
    // The report is from just before the promotion.
    [{}, {}, { lastLogIndex: 0, role: "learner" }, "null, 3 usable, 1 may fail"],
  ];
  for (const [own, second, third, expected] of cases) {
    const watched = new Watched();
    watched.own = { ...REPORT, ...own };
    leading(watched, third === DOWN ? [2] : [2, 3]);
    const view = viewAfter(watched, second, third);
    assert.equal(summaryOf(view), expected, JSON.stringify([own, second, third]));
    const isFound = view.findings.some((one) => one.code === "no-room" && one.level === "error");
    assert.equal(isFound, expected.startsWith("no-room"));
  }
});

const HANGS = { standstill: { flushMs: 7_000 } } as const;
const STALLED = { standstill: { commitMs: 7_000 }, ready: false } as const;

test("A voter whose disk hangs does not count, and a leader must be able to commit", () => {
  const cases: readonly (readonly [Partial<Report>, Answer, Answer, string])[] = [
    [{}, {}, HANGS, "null, 2 usable, 0 may fail"],
    [STALLED, HANGS, HANGS, "no-commit, 1 usable, 0 may fail"],
    [STALLED, HANGS, DOWN, "no-commit, 1 usable, 0 may fail"],
    // The leader applies only what its own disk has, even if the followers commit.
    [HANGS, {}, {}, "no-commit, 2 usable, 0 may fail"],
    // The cause may be unknown, or the followers may run an older version.
    [STALLED, {}, {}, "no-commit, 3 usable, 0 may fail"],
    [STALLED, undefined, undefined, "no-commit, 3 usable, 0 may fail"],
    // The flushes of a full disk wait, too, but the remedy is another.
    [STALLED, { ...FULL, ...HANGS }, DOWN, "no-room, 1 usable, 0 may fail"],
    // A leader is not ready for a moment when it stops, or after its election.
    [{ ready: false }, {}, {}, "null, 3 usable, 1 may fail"],
    // This follower catches up.
    [{}, {}, { ...STALLED, lagMs: 9_000 }, "null, 3 usable, 1 may fail"],
  ];
  for (const [own, second, third, expected] of cases) {
    const watched = new Watched();
    watched.own = { ...REPORT, role: "leader", ...own };
    leading(watched, third === DOWN ? [2] : [2, 3]);
    const view = viewAfter(watched, second, third);
    assert.equal(summaryOf(view), expected, JSON.stringify([own, second, third]));
    const errors = view.findings.filter(({ level }) => level === "error").map(({ code }) => code);
    assert.deepEqual(errors, view.verdict.obstacle === null ? [] : [view.verdict.obstacle]);
  }
});

test("A follower sees that its leader cannot commit, but only in a current report", () => {
  const watched = new Watched();
  following(watched, 2, [2, 3]);
  assert.equal(viewAfter(watched, STALLED, {}).verdict.obstacle, "no-commit");
  assert.equal(viewAfter(watched, undefined, {}).verdict.obstacle, null);
});

test("The advice names the hanging disks, also under an older leader or without a leader", () => {
  for (const leaderId of [2, 0]) {
    const watched = new Watched();
    watched.own = { ...REPORT, ...HANGS };
    following(watched, leaderId, [2, 3]);
    const { findings } = viewAfter(watched, {}, HANGS);
    assert.equal(findings[0]?.code, "no-commit");
    assert.match(findings[0]?.advice ?? "", /node 1 and node 3 do not return/u);
    const named = findings.filter(({ code }) => code === "hanging-disk");
    assert.deepEqual(
      named.map(({ nodeId }) => nodeId),
      [1, 3],
    );
    assert.doesNotMatch(JSON.stringify(findings), /recover/u, "no disk is lost");
  }
});

test("A hanging disk explains the lag of its node, which is not said to vote", () => {
  const { findings } = viewAfter(new Watched(), {}, { ...HANGS, lagMs: 7_000 });
  assert.deepEqual(
    findings.map(({ code }) => code),
    ["hanging-disk"],
  );
});

test("A node whose checkpoints fail can append, but cannot lead", () => {
  const reports = [{}, { checkpointsFail: true }, FULL].map((said) => ({ ...REPORT, ...said }));
  assert.deepEqual(reports.map(canAppend), [true, true, false]);
  assert.deepEqual(reports.map(canLead), [true, false, false]);
});

test("A member that the leader reaches counts while its report is late or missing", () => {
  const watched = new Watched();
  leading(watched, [2, 3]);
  for (const third of [undefined, "404 NOT_FOUND", "EMFILE"]) {
    assert.equal(viewAfter(watched, FULL, FULL).verdict.obstacle, "no-room");
    assert.equal(summaryOf(viewAfter(watched, FULL, third)), "null, 2 usable, 0 may fail");
  }
  following(watched, 2, [2]);
  watched.own = { ...REPORT, ...FULL };
  assert.equal(viewAfter(watched, { reaches: [1, 3] }, DOWN).verdict.obstacle, null);
  assert.equal(viewAfter(watched, { reaches: [1] }, DOWN).verdict.obstacle, "no-room");
});

test("The full disk of an observer does not change the verdict", () => {
  const view = viewAfter(new Watched(member(3, "observer")), {}, FULL);
  assert.equal(summaryOf(view), "null, 2 usable, 0 may fail");
});

test("A majority is lost only if the silent and the repairing members could not restore it", () => {
  const watched = new Watched();
  following(watched, 0, []);
  const obstacleOf = (...answers: Answer[]) => viewAfter(watched, ...answers).verdict.obstacle;
  assert.equal(obstacleOf(OTHER_DISK, EMPTY_DISK), "majority-lost");
  assert.equal(obstacleOf(OTHER_DISK, DOWN), "no-quorum");
  assert.equal(obstacleOf(OTHER_DISK, { state: "repairing" }), "no-quorum");
  assert.equal(obstacleOf(OTHER_DISK, {}), "no-leader");
  for (const third of [OTHER_DISK, DOWN]) {
    const [first] = viewAfter(watched, OTHER_DISK, third).findings;
    assert.match(first?.advice ?? "", /raft-kv recover.*only the lost disks had are lost/u);
  }
  Object.assign(watched.gateway.statusOverrides, { startDoubt: { text: "", advice: "" } });
  assert.equal(obstacleOf(OTHER_DISK, OTHER_DISK), "not-begun");
});

test("An empty node that has computed another cluster id is led to raft-kv join", () => {
  const watched = new Watched();
  const { findings, clusterId } = viewAfter(watched, {}, EMPTY_DISK);
  assert.deepEqual(findings[0]?.advice.match(/(?<=`)raft-kv [^`]+/gu), [
    `raft-kv join 3=h:3/h:3@${clusterId}`,
    "raft-kv member replace 3 3=h:3/h:3",
  ]);
});

test("The advice for a member that may have lost its disk has a kind", () => {
  for (const reason of [OTHER_DISK, EMPTY_DISK, OTHER_CLUSTER, OTHER_SECRET, DOWN]) {
    const [found] = viewAfter(new Watched(), {}, reason).findings;
    assert.equal(found?.adviceKind, reason === DOWN ? undefined : "lost-disk", reason);
  }
});

test("A wrong clock is not reported as a late backup, and hides no failed one", () => {
  const hour = 3_600_000;
  const isFound = (clockMs: number, failure?: string): boolean => {
    const watched = new Watched();
    const kept = { file: "f", time: 6 * hour, revision: 1, keys: 1, verified: true };
    watched.backups = [{ place: "p", everyMs: hour, triedAt: 0, kept, failure }];
    watched.wallMs = 9 * hour;
    const { findings } = viewAfter(watched, { time: clockMs }, { time: 9 * hour });
    return findings.some(({ code }) => code === "backup");
  };
  assert.deepEqual(
    [isFound(6 * hour), isFound(9 * hour), isFound(6 * hour, "no key")],
    [false, true, true],
  );
});
