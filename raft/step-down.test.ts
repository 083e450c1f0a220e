/** One scene for each reason to step down, and for each exception in the table of step-down.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, ELECTION_TICKS, TICK_MS } from "./testing/bench.ts";
import { grant, heard, heartbeat } from "./testing/messages.ts";
import type { NodeId, StepDownReason } from "./types.ts";

const TIMEOUT_MS = ELECTION_TICKS * TICK_MS;
const REQUEST_TIMEOUT_MS = 2_000;
/** A leader takes a measurement at one tick, and judges it at the next. */
const NOTICE_MS = 2 * TICK_MS;
const LATE_MS = 1_200;
const SCENE_MS = 20_000;
const LARGE_BYTES = 64 * 1024;

/** What happens at each tick. By default, both followers answer and acknowledge at once. */
interface Scene {
  readonly leader?: () => Bench;
  readonly answering?: readonly NodeId[];
  readonly roundTripMs?: number;
  /** The size of the write at each tick. */
  readonly writeBytes?: number;
  readonly acknowledgementMs?: number;
  readonly forwardedBytes?: number;
  readonly heldBytes?: number;
  readonly diskHangs?: boolean;
}

/** The reason and the time in office, or that the leader stays. */
type End = readonly [StepDownReason, number] | "stays";

function elected(voters: readonly NodeId[] = [1, 2, 3]): Bench {
  const bench = new Bench({ voters, config: { requestTimeoutMs: REQUEST_TIMEOUT_MS } });
  bench.receive(3, 1, heartbeat());
  bench.leadAndCommit([2]);
  return bench;
}

/** The former leader refuses its vote, which shows that it has a longer log. */
function heirOfBacklog(): Bench {
  const bench = elected();
  bench.receive(3, bench.node.term, grant("vote", false));
  return bench;
}

function slowlyElected(): Bench {
  const bench = new Bench();
  bench.loseLeader();
  bench.receive(2, 1, grant("pre-vote"));
  bench.tick(4 * ELECTION_TICKS);
  bench.receive(2, 1, grant("vote"));
  return bench;
}

function soleVoter(): Bench {
  const bench = new Bench({ voters: [1] });
  bench.tick(2 * ELECTION_TICKS);
  return bench;
}

function reasonsOf({ readys }: Bench): readonly StepDownReason[] {
  return readys.flatMap(({ softState }) => softState?.stepDownReason ?? []);
}

function play(scene: Scene): End {
  const { leader = elected, answering = [2, 3], roundTripMs = 0, acknowledgementMs = 0 } = scene;
  const bench = leader();
  const { node, nowMs: startMs } = bench;
  const firstIndex = node.lastIndex;
  const rounds: number[] = [];
  const indexes: number[] = [];
  bench.isDiskManual = scene.diskHangs === true;
  while (bench.nowMs < startMs + SCENE_MS) {
    if (scene.writeBytes !== undefined) bench.propose(scene.writeBytes);
    if (scene.forwardedBytes !== undefined) node.forwarded(scene.forwardedBytes);
    if (scene.heldBytes !== undefined) node.held(scene.heldBytes);
    rounds.push(node.startRound(bench.nowMs));
    indexes.push(node.lastIndex);
    bench.tick();
    const [reason] = reasonsOf(bench);
    if (reason !== undefined) return [reason, bench.nowMs - startMs];
    for (const id of answering) {
      bench.receive(id, node.term, heard(rounds.at(-1 - roundTripMs / TICK_MS) ?? 0));
      bench.accept(id, indexes.at(-1 - acknowledgementMs / TICK_MS) ?? firstIndex);
    }
  }
  assert.equal(node.role, "leader");
  return "stays";
}

const SILENT: Scene = { answering: [] };
const LATE: Scene = { roundTripMs: LATE_MS };
const LOADED: Scene = { ...LATE, writeBytes: LARGE_BYTES, acknowledgementMs: LATE_MS };
const FULL: Scene = { ...LOADED, acknowledgementMs: REQUEST_TIMEOUT_MS + 1_000 };
const HANGING: Scene = { writeBytes: 1, diskHangs: true };

/** The leader has sent less for four rounds, and the answers are late all the same. */
const UNLOADED: End = ["slow-links", 4 * (LATE_MS + TICK_MS) + TICK_MS];

const SCENES: readonly (readonly [title: string, Scene, End])[] = [
  ["A leader with quick followers stays", { writeBytes: LARGE_BYTES }, "stays"],

  [
    "Writes that time out on full links end a leadership",
    FULL,
    ["backlog", 2 * REQUEST_TIMEOUT_MS],
  ],
  ["The heir of a backlog outlasts that backlog", { ...FULL, leader: heirOfBacklog }, UNLOADED],
  [
    "A leader that no majority could replace outlasts its backlog",
    { ...FULL, leader: () => elected([1, 2]) },
    UNLOADED,
  ],

  ["A silent quorum ends a leadership", SILENT, ["no-quorum", TIMEOUT_MS]],
  ["A silent minority ends no leadership", { answering: [2] }, "stays"],
  [
    "A leader waits longer for answers behind forwarded writes",
    { ...SILENT, forwardedBytes: LARGE_BYTES },
    ["no-quorum", 8 * TIMEOUT_MS],
  ],
  [
    "A new leader waits longer while it sends an inherited backlog",
    { ...SILENT, leader: heirOfBacklog, writeBytes: LARGE_BYTES },
    ["no-quorum", 32 * TIMEOUT_MS],
  ],
  [
    "A new leader waits longer while it holds an inherited backlog",
    { ...SILENT, leader: heirOfBacklog, heldBytes: LARGE_BYTES },
    ["no-quorum", 32 * TIMEOUT_MS],
  ],
  [
    "An heir without writes waits no longer",
    { ...SILENT, leader: heirOfBacklog },
    ["no-quorum", TIMEOUT_MS],
  ],
  [
    "Held writes alone make no leader wait longer",
    { ...SILENT, heldBytes: LARGE_BYTES },
    ["no-quorum", TIMEOUT_MS],
  ],
  [
    "A slowly elected leader waits longer for its first answers",
    { ...SILENT, leader: slowlyElected },
    ["no-quorum", 8 * TIMEOUT_MS],
  ],

  ["A quorum that answers late ends a leadership", LATE, ["slow-links", LATE_MS + NOTICE_MS]],
  ["A leader waits while its own entries may have delayed the answers", LOADED, UNLOADED],
  ["A leader waits while held writes arrive", { ...LATE, heldBytes: LARGE_BYTES }, "stays"],

  ["A hanging flush ends a leadership", HANGING, ["slow-disk", 4 * TIMEOUT_MS + NOTICE_MS]],
  [
    "The only voter stays although its flush hangs",
    { ...HANGING, ...SILENT, leader: soleVoter },
    "stays",
  ],
];

for (const [title, scene, end] of SCENES) {
  test(title, () => assert.deepEqual(play(scene), end));
}

test("A later term ends a leadership, and counts as the transfer that is under way", () => {
  for (const reason of ["later-term", "transfer"]) {
    const bench = elected();
    if (reason === "transfer") bench.node.transferLeadership(2, bench.nowMs);
    bench.receive(2, bench.node.term + 1, heartbeat());
    // No later change of the role repeats the reason.
    bench.loseLeader();
    assert.deepEqual(reasonsOf(bench), [reason]);
  }
});

test("A leader steps down when its own removal is committed", () => {
  const bench = elected();
  bench.accept(3, bench.node.lastIndex);
  const { kind } = bench.node.proposeConfChange({ kind: "remove", id: 1 }, bench.nowMs);
  bench.work();
  for (const id of [2, 3]) bench.accept(id, bench.node.lastIndex);
  assert.deepEqual([kind, reasonsOf(bench)], ["appended", ["removed"]]);
});
