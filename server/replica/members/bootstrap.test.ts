import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Configuration,
  DEFAULT_RAFT_CONFIG,
  RaftNode,
  type RestoredState,
  SeededRandom,
} from "../../../raft/index.ts";
import { Bootstrap, checkMember } from "./bootstrap.ts";

const SELF = { id: 1, incarnation: 71 };
const LONG_MS = 3_600_000;
const EMPTY = {
  hardState: { term: 0, vote: 0, commitIndex: 0 },
  snapshot: undefined,
  entries: [],
};

function membersWith(...incarnations: readonly number[]): Configuration {
  return {
    members: incarnations.map((incarnation, at) => ({
      id: at + 1,
      incarnation,
      role: "voter",
      peerAddress: `node${at + 1}:1`,
      clientAddress: `node${at + 1}:2`,
    })),
  };
}

interface Asked {
  readonly absentFounders?: readonly number[];
  readonly initialConfiguration?: Configuration;
  /** The last index of the backup from which the node was restored. */
  readonly foundingIndex?: number;
  readonly listenMs?: number;
  readonly isRecalled?: boolean;
}

function restoredAt(index: number, configuration: Configuration): RestoredState {
  const place = { group: 0, term: 0, index, time: 5, configurationIndex: index, entryChecksum: 1 };
  return { ...EMPTY, snapshot: { ...place, configuration } };
}

function setUp({
  absentFounders = [],
  initialConfiguration = membersWith(0, 0, 0),
  foundingIndex = 0,
  listenMs = 0,
  isRecalled = false,
}: Asked = {}) {
  const restored = foundingIndex === 0 ? EMPTY : restoredAt(foundingIndex, initialConfiguration);
  const config = { ...DEFAULT_RAFT_CONFIG, id: SELF.id, initialTime: 0, canVote: false };
  const node = new RaftNode({ ...config, initialConfiguration }, restored, new SeededRandom(1), 0);
  const remembered: (() => void)[] = [];
  const lines: string[] = [];
  const log = (fields: object, message: string): void => {
    lines.push(`${JSON.stringify(fields)} ${message}`);
  };
  const leader = { hasBroughtUp: false };
  const linked = new Set<number>();
  const bootstrap = new Bootstrap({
    foundingIndex,
    node,
    self: SELF,
    mayVote: false,
    absentFounders,
    listenMs,
    doubted: undefined,
    isRecalled,
    place: "1=10.0.0.1:9001/10.0.0.1:8001",
    isLinked: (id) => linked.has(id),
    isCaughtUp: () => leader.hasBroughtUp,
    levelDoubt: () => undefined,
    remember: (done) => remembered.push(done),
    log: { info: log, warn: log, error: log },
    startedAtMs: 0,
  });
  const makeDurable = (): void => {
    for (const done of remembered.splice(0)) done();
  };
  return { node, bootstrap, makeDurable, lines, leader, linked };
}

/** Whether the node votes for a candidate that deserves it. */
function votes(node: RaftNode): boolean {
  const term = node.term + 1;
  const message = {
    kind: "request-vote",
    phase: "vote",
    lastLogIndex: 9,
    lastLogTerm: 9,
    transfer: false,
  } as const;
  const request = { group: 0, from: 2, to: SELF.id, term, isRecovering: false, message };
  node.step(request, 0);
  return node
    .ready()
    .messagesAfterSync.some(
      (answer) => answer.message.kind === "request-vote-response" && answer.message.granted,
    );
}

const NEW = { incarnation: 72, fresh: true, featureLevel: 2, lowestLevel: 1 };
const OLD = { incarnation: 73, fresh: false, featureLevel: 2, lowestLevel: 1 };

test("a disk that was sent the first snapshot does not vote as the founder that it names", () => {
  const initialConfiguration = membersWith(SELF.incarnation + 1);
  const { node, bootstrap, makeDurable } = setUp({ initialConfiguration, foundingIndex: 1 });
  bootstrap.tick(LONG_MS);
  makeDurable();
  assert.equal(votes(node), false);
});

test("a wiped disk does not vote once it met a member with a past (etcd 3504)", () => {
  const { node, bootstrap, makeDurable, lines } = setUp();
  bootstrap.peerUp({ id: 2, ...NEW });
  bootstrap.peerUp({ id: 3, ...OLD });
  bootstrap.tick(LONG_MS);
  makeDurable();
  assert.equal(votes(node), false);
  assert.match(lines.join(), /"members":\[3\].*other members have data/u);
});

test("a fresh member among fresh ones votes as soon as it has met them all", () => {
  const { node, bootstrap, makeDurable, lines } = setUp();
  bootstrap.peerUp({ id: 2, ...NEW });
  bootstrap.tick(1);
  assert.equal(votes(node), false, "nobody knows yet what member 3 remembers");
  bootstrap.peerUp({ id: 3, ...NEW });
  bootstrap.tick(2);
  assert.equal(votes(node), false, "not before it is written down that it may");
  makeDurable();
  assert.equal(votes(node), true);
  assert.deepEqual(lines, [], "nobody had to wait");
});

test("a restored member votes among restored ones, and not where the cluster runs already", () => {
  const founder = setUp({ foundingIndex: 7 });
  assert.equal(founder.node.lastIndex, 7);
  founder.bootstrap.peerUp({ id: 2, ...NEW });
  founder.bootstrap.peerUp({ id: 3, ...NEW });
  founder.bootstrap.tick(1);
  founder.makeDurable();
  // A node with a log may have promised a leader to wait, so it does not vote at once.
  for (let nowMs = 0; nowMs < 2_000; nowMs += 10) founder.node.tick(nowMs);
  assert.equal(votes(founder.node), true);
  const late = setUp({ foundingIndex: 7, absentFounders: [3] });
  late.bootstrap.peerUp({ id: 2, ...OLD });
  late.bootstrap.tick(LONG_MS);
  late.makeDurable();
  assert.equal(votes(late.node), false, "it may have forgotten what it helped to commit");
});

test("time alone gives no vote, and the log says for whom the node waits, and what to do", () => {
  const { node, bootstrap, makeDurable, lines } = setUp();
  bootstrap.tick(LONG_MS);
  bootstrap.tick(LONG_MS + 10);
  assert.equal(lines.length, 1, "once, until something changes");
  bootstrap.peerUp({ id: 2, ...NEW });
  bootstrap.tick(LONG_MS + 20);
  makeDurable();
  assert.equal(votes(node), false);
  assert.match(lines[0] ?? "", /"members":\[2,3\].*--absent-founders/u);
  assert.match(lines[1] ?? "", /"members":\[3\].*--absent-founders/u);
});

test("the operator's word replaces a founder that never comes, and no member with a past", () => {
  const founder = setUp({ absentFounders: [3] });
  founder.bootstrap.peerUp({ id: 2, ...NEW });
  founder.bootstrap.tick(1);
  founder.makeDurable();
  assert.equal(votes(founder.node), true);
  const wiped = setUp({ absentFounders: [3] });
  wiped.bootstrap.peerUp({ id: 2, ...OLD });
  wiped.bootstrap.tick(LONG_MS);
  wiped.makeDurable();
  assert.equal(votes(wiped.node), false);
});

test("who is known with another disk has a past that it forgot", () => {
  const { node, bootstrap, makeDurable, lines } = setUp({ absentFounders: [2, 3] });
  bootstrap.refusedIncarnation(2);
  bootstrap.tick(LONG_MS);
  makeDurable();
  assert.equal(votes(node), false);
  assert.match(lines.join(), /"members":\[2\].*was wiped/u);
});

test("a joined member that lost its disk names its addresses, though it knows no member", () => {
  const { bootstrap, lines } = setUp({ initialConfiguration: { members: [] } });
  bootstrap.refusedIncarnation(2);
  bootstrap.tick(LONG_MS);
  const advice = "member replace 1 1=10.0.0.1:9001/10.0.0.1:8001";
  assert.ok(lines.join().endsWith(advice), lines.join());
  assert.ok(bootstrap.startDoubt?.advice.endsWith(advice));
  assert.equal(bootstrap.startDoubt?.adviceKind, "lost-disk");
});

test("who was brought up by a leader votes, whomever it met", () => {
  const { node, bootstrap, makeDurable, leader } = setUp();
  bootstrap.peerUp({ id: 2, ...OLD });
  bootstrap.tick(1);
  leader.hasBroughtUp = true;
  bootstrap.tick(2);
  makeDurable();
  assert.equal(votes(node), true);
});

test("a new member, which knows no configuration, founds nothing", () => {
  const { node, bootstrap, makeDurable } = setUp({ initialConfiguration: { members: [] } });
  bootstrap.tick(LONG_MS);
  makeDurable();
  assert.equal(votes(node), false);
});

test("a member whose incarnation is recorded is refused with another one (etcd 10254)", () => {
  const configuration = membersWith(71, 0, 73);
  assert.equal(checkMember(configuration, 1, 71), "member");
  assert.equal(checkMember(configuration, 1, 99), "wrong-incarnation");
  assert.equal(checkMember(configuration, 2, 99), "member", "not recorded yet");
  assert.equal(checkMember(configuration, 4, 74), "unknown");
});

test("a leader records the disk that is there now, not one that it met before", () => {
  const { members } = membersWith(SELF.incarnation, 0);
  const [self, other] = members;
  assert.ok(self !== undefined && other !== undefined);
  const initialConfiguration: Configuration = { members: [self, { ...other, role: "learner" }] };
  const { node, bootstrap, leader, makeDurable, linked } = setUp({ initialConfiguration });
  leader.hasBroughtUp = true;
  bootstrap.tick(0);
  makeDurable();
  node.tick(LONG_MS);
  drive(node);
  assert.equal(node.role, "leader");
  const recorded = () => node.configuration.members.find(({ id }) => id === 2)?.incarnation;
  bootstrap.peerUp({ id: 2, ...OLD });
  bootstrap.tick(LONG_MS);
  assert.equal(recorded(), 0, "its link is lost, and its disk perhaps, too");
  bootstrap.peerUp({ id: 2, ...NEW });
  linked.add(2);
  bootstrap.tick(LONG_MS);
  assert.equal(recorded(), NEW.incarnation);
});

/** Executes the requests of the node at once. */
function drive(node: RaftNode): void {
  while (node.hasReady()) {
    const { persistSequence, hasPersist, committedEntries } = node.ready();
    if (hasPersist) node.synced(persistSequence);
    const last = committedEntries.at(-1);
    if (last !== undefined) node.applied(last.index);
  }
}

const CLAIM = {
  clusterId: "another",
  incarnation: 5,
  isProven: false,
  caller: { id: 4, incarnation: 44, peerAddress: "node4:1", configurationIndex: 9 },
};

test("a single founder listens before it begins, and does not begin when it is known", () => {
  const alone = membersWith(0);
  for (const isKnown of [false, true]) {
    const { node, bootstrap, makeDurable, lines } = setUp({
      initialConfiguration: alone,
      listenMs: 700,
    });
    bootstrap.tick(10);
    bootstrap.tick(690);
    makeDurable();
    assert.ok(!votes(node));
    if (isKnown) assert.ok(bootstrap.doubt(CLAIM));
    bootstrap.tick(710);
    makeDurable();
    assert.equal(votes(node), !isKnown);
    assert.equal(bootstrap.hasFounded, !isKnown);
    assert.equal(bootstrap.doubt(CLAIM), isKnown, "a founder that has begun has no doubts");
    bootstrap.tick(LONG_MS);
    assert.equal(bootstrap.startDoubt !== undefined, isKnown);
    if (isKnown)
      assert.match(lines.join(), /"members":\[4\].*member replace 1 1=node1:1\/node1:2$/u);
  }
});

const NO_MEMBERS = { initialConfiguration: membersWith() };

for (const [who, asked, before, after] of [
  ["A new member", NO_MEMBERS, /same peer secret/u, /members that are down/u],
  ["A late founder", {}, /members that are down/u, /members that are down/u],
  ["A recalled node", { ...NO_MEMBERS, isRecalled: true }, /member replace/u, /member replace/u],
] as const) {
  test(`${who} asks the operator to act only while it has no leader`, () => {
    const { node, bootstrap, lines, makeDurable } = setUp(asked);
    bootstrap.peerUp({ id: 2, incarnation: 72, fresh: false, featureLevel: 1, lowestLevel: 1 });
    let nowMs = 0;
    const adviceAfter = (ms: number): string => {
      for (const untilMs = nowMs + ms; nowMs < untilMs; nowMs += 10) {
        node.tick(nowMs);
        bootstrap.tick(nowMs);
      }
      return bootstrap.startDoubt?.advice ?? "";
    };
    assert.match(adviceAfter(3_000), before);
    const message = { kind: "heartbeat", commitIndex: 0, readRound: 0, time: 0 } as const;
    node.step({ group: 0, from: 2, to: SELF.id, term: 1, isRecovering: false, message }, nowMs);
    assert.match(adviceAfter(10), /^Wait/u);
    assert.match(adviceAfter(1_500), /^Wait/u, "an election is no reason to act");
    assert.deepEqual([node.leaderId, lines.length], [0, 2]);
    assert.match(lines[1] ?? "", /catching-up/u);
    assert.match(adviceAfter(3_000), after);
    makeDurable();
    assert.equal(votes(node), false);
  });
}

const CALLER = { id: 3, incarnation: 73, peerAddress: "node3:1", configurationIndex: 9 };
const OF_RESTORED = { clusterId: "c-restored", caller: CALLER, incarnation: 70, isProven: true };

test("A wiped member of a restored cluster is not advised to found a cluster", () => {
  const { node, bootstrap, makeDurable } = setUp();
  bootstrap.peerUp({ id: 2, ...NEW });
  bootstrap.claimed(OF_RESTORED);
  bootstrap.tick(LONG_MS);
  assert.match(bootstrap.startDoubt?.advice ?? "", /raft-kv join.*member replace 1 1=/u);
  assert.doesNotMatch(bootstrap.startDoubt?.advice ?? "", /absent-founders/u);
  bootstrap.peerUp({ id: 3, ...NEW });
  bootstrap.tick(LONG_MS + 10);
  makeDurable();
  assert.equal(votes(node), true, "the claim changes only the advice");
});

test("A founder is advised to name absent founders, and is told what that may lose", () => {
  for (const [asked, claim] of [
    [{}, { ...OF_RESTORED, isProven: false }],
    [{}, { ...OF_RESTORED, incarnation: 0 }],
    [{ foundingIndex: 5 }, OF_RESTORED],
  ] as const) {
    const { bootstrap } = setUp(asked);
    bootstrap.claimed(claim);
    bootstrap.tick(LONG_MS);
    assert.match(bootstrap.startDoubt?.advice ?? "", /--absent-founders.*lacks all data/u);
  }
});
