/** Tests membership requests of operators on whole replicas, while leaders change. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { FEATURE_LEVEL_MAX } from "../../server/kv/index.ts";
import type { MemberAnswer, MemberWish } from "../../server/replica/index.ts";
import type { SimulatedNode } from "./simulation/node/node.ts";
import { Scene } from "./simulation/scene.ts";

type Done = Extract<MemberAnswer, { readonly kind: "done" }>;

class OperatedScene extends Scene {
  constructor(seed: number) {
    super(seed, { promotesLearners: true });
    this.until("all members know the messages", () =>
      this.cluster.nodes.every(
        ({ process }) => process?.machine.featureLevel === FEATURE_LEVEL_MAX,
      ),
    );
  }

  get followers(): readonly SimulatedNode[] {
    return this.cluster.nodes.filter((node) => node !== this.leader);
  }

  /** Sends a request to a node and waits for its answer. */
  ask(node: SimulatedNode, wish: MemberWish, isDryRun = false): MemberAnswer {
    const answers = this.begin(node, wish, isDryRun);
    this.until(`an answer to ${wish.kind}`, () => answers.length > 0);
    return answers[0] ?? assert.fail();
  }

  begin(node: SimulatedNode, wish: MemberWish, isDryRun = false): readonly MemberAnswer[] {
    const answers: MemberAnswer[] = [];
    assert.ok(node.process !== undefined);
    node.process.replica.askMembers({ wish, isDryRun }, (answer) => answers.push(answer));
    return answers;
  }

  done(node: SimulatedNode, wish: MemberWish, isDryRun = false): Done {
    const answer = this.ask(node, wish, isDryRun);
    assert.ok(answer.kind === "done", JSON.stringify(answer));
    return answer;
  }

  refusal(node: SimulatedNode, wish: MemberWish): string {
    const answer = this.ask(node, wish);
    return answer.kind === "refused" ? answer.reason : answer.kind;
  }

  /** The roles according to the leader, for example `1 2 3l`. */
  get roles(): string {
    this.until("a leader", () => this.cluster.leader !== undefined);
    const members = this.leader.process?.replica.raft.configuration.members ?? [];
    const marks = { voter: "", learner: "l", observer: "o" };
    return members.map(({ id, role }) => `${id}${marks[role]}`).join(" ");
  }
}

function place(id: number) {
  return { id, peerAddress: `node${id}:1`, clientAddress: `node${id}:2` };
}

function addition(id: number, role: "learner" | "observer" = "learner"): MemberWish {
  return { kind: "add", ...place(id), role };
}

function first(nodes: readonly SimulatedNode[]): SimulatedNode {
  return nodes[0] ?? assert.fail("no node");
}

describe("members, asked on any node", () => {
  test("a new member votes by itself once it has caught up, and adding it again changes nothing", () => {
    const scene = new OperatedScene(31);
    const node = scene.cluster.join();
    const added = scene.done(first(scene.followers), addition(node.id));
    assert.equal(added.hasChanged, true);
    assert.deepEqual([added.before.voters, added.after.voters, added.after.mayFail], [3, 4, 1]);
    scene.until("it votes", () => scene.roles === "1 2 3 4");
    assert.equal(scene.done(scene.leader, addition(node.id)).hasChanged, false);
    const { members } = scene.done(node, { kind: "look" });
    assert.deepEqual(
      members.map(({ id, isReachable }) => [id, isReachable]),
      [1, 2, 3, 4].map((id) => [id, true]),
    );
  });

  test("an observer stays one until somebody promotes it", () => {
    const scene = new OperatedScene(32);
    const { id } = scene.cluster.join();
    scene.done(scene.leader, addition(id, "observer"));
    scene.run(3_000);
    assert.equal(scene.roles, "1 2 3 4o");
    scene.done(first(scene.followers), { kind: "promote", id });
    assert.equal(scene.roles, "1 2 3 4");
  });

  test("a member that never came can be removed, and removed again", () => {
    const scene = new OperatedScene(33);
    scene.done(scene.leader, addition(9));
    assert.equal(scene.roles, "1 2 3 9l");
    assert.equal(scene.refusal(scene.leader, { kind: "promote", id: 9 }), "not-caught-up");
    assert.equal(scene.done(scene.leader, { kind: "remove", id: 9 }).hasChanged, true);
    assert.equal(scene.done(scene.leader, { kind: "remove", id: 9 }).hasChanged, false);
    assert.equal(scene.roles, "1 2 3");
  });

  test("a dry run says who would lead when the leader goes, and leaves it there", () => {
    const scene = new OperatedScene(34);
    const { id } = scene.leader;
    const { leaderId, after } = scene.done(first(scene.followers), { kind: "remove", id }, true);
    assert.ok(leaderId !== id && after.voters === 2, `${leaderId}`);
    assert.equal(scene.leader.id, id);
    assert.equal(scene.roles, "1 2 3");
  });

  test("the leader hands over before it is removed, whoever is asked", () => {
    for (let seed = 40; seed < 50; seed += 1) {
      const scene = new OperatedScene(seed);
      const old = scene.leader;
      const asked = seed % 2 === 0 ? old : first(scene.followers);
      const beganMs = scene.cluster.scheduler.nowMs;
      const answers = scene.begin(asked, { kind: "remove", id: old.id });
      scene.until("it is removed", () => scene.cluster.membership.isRemoved(old.id));
      assert.ok(scene.cluster.scheduler.nowMs - beganMs < 1_000);
      if (asked === old) continue;
      scene.until("an answer", () => answers.length > 0);
      const [answer] = answers;
      assert.ok(answer?.kind === "done" && answer.hasChanged, JSON.stringify(answer));
    }
  });

  test("leadership goes to whom it is given", () => {
    const scene = new OperatedScene(34);
    const [to, asked] = scene.followers;
    assert.ok(to !== undefined && asked !== undefined);
    const told = scene.done(asked, { kind: "transfer", to: to.id });
    assert.deepEqual([told.leaderId, told.hasChanged], [to.id, true]);
    assert.equal(scene.leader, to);
    assert.equal(scene.done(asked, { kind: "transfer", to: to.id }).hasChanged, false);
    assert.equal(scene.refusal(asked, { kind: "transfer", to: 9 }), "unknown-member");
    const next = scene.done(asked, { kind: "transfer" });
    assert.ok(next.hasChanged && next.leaderId !== to.id);
  });

  test("a dry run says what would come of it, and changes nothing", () => {
    const scene = new OperatedScene(35);
    const { leader } = scene;
    const { before, after } = scene.done(leader, { kind: "remove", id: leader.id }, true);
    assert.deepEqual([before.mayFail, after.voters, after.majority, after.mayFail], [1, 2, 2, 0]);
    const other = first(scene.followers);
    assert.equal(scene.done(leader, { kind: "transfer", to: other.id }, true).leaderId, other.id);
    scene.run(1_000);
    assert.equal(scene.leader, leader);
    assert.equal(scene.roles, "1 2 3");
  });

  test("what would leave no majority is refused, and the dead one can go", () => {
    const scene = new OperatedScene(36);
    const [dead, alive] = scene.followers;
    assert.ok(dead !== undefined && alive !== undefined);
    dead.crash("everything");
    scene.run(1_000);
    const { leader } = scene;
    assert.equal(scene.refusal(alive, { kind: "remove", id: alive.id }), "majority-away");
    assert.equal(scene.refusal(leader, { kind: "remove", id: leader.id }), "majority-away");
    const move = { kind: "move", ...place(alive.id), peerAddress: "elsewhere:1" } as const;
    assert.equal(scene.refusal(leader, move), "majority-away");
    assert.equal(scene.refusal(leader, { kind: "transfer", to: dead.id }), "member-away");
    scene.done(alive, { kind: "remove", id: dead.id });
    assert.equal(scene.roles, `${[leader.id, alive.id].sort((a, b) => a - b).join(" ")}`);
  });

  test("Beside a hanging disk, no change and no dry run may leave too few voters that store", () => {
    type Wish = (scene: OperatedScene, sound: number) => MemberWish;
    const wishes: readonly Wish[] = [
      (_, id) => ({ kind: "remove", id }),
      ({ leader }) => ({ kind: "remove", id: leader.id }),
      (_, id) => ({ kind: "move", id, peerAddress: "elsewhere:1" }),
    ];
    for (const wishOf of wishes) {
      for (const isDryRun of [true, false]) {
        const scene = new OperatedScene(41);
        const [sick, sound] = scene.followers;
        assert.ok(sick !== undefined && sound !== undefined);
        // The cluster is idle, so nothing shows the hang before the request.
        scene.run(1_000);
        sick.drive.hungUntilMs = scene.cluster.scheduler.nowMs + 600_000;
        for (const asked of [scene.leader, sound]) {
          const answer = scene.ask(asked, wishOf(scene, sound.id), isDryRun);
          assert.deepEqual(answer, { kind: "refused", reason: "majority-away" });
        }
        assert.equal(scene.roles, "1 2 3");
      }
    }
  });

  test("A voter whose disk hangs does not count as up, and can be removed", () => {
    const scene = new OperatedScene(42);
    for (const voters of [3, 2]) {
      const { leader } = scene;
      const sick = first(scene.followers.filter(({ id }) => scene.roles.includes(`${id}`)));
      scene.run(1_000);
      sick.drive.hungUntilMs = scene.cluster.scheduler.nowMs + 600_000;
      if (voters === 3) assert.equal(scene.done(leader, addition(9), true).before.reachable, 2);
      const { before, after } = scene.done(leader, { kind: "remove", id: sick.id });
      assert.deepEqual([before.voters, before.reachable], [voters, voters - 1]);
      assert.deepEqual([after.voters, after.reachable], [voters - 1, voters - 1]);
    }
  });

  test("A disk that pauses for over half of the request timeout prevents no change", () => {
    for (const share of [0.05, 0.3, 0.6]) {
      const scene = new OperatedScene(43);
      const [slow, other] = scene.followers;
      assert.ok(slow !== undefined && other !== undefined);
      const pauseMs = share * scene.cluster.shape.timing.requestTimeoutMs;
      slow.drive.hungUntilMs = scene.cluster.scheduler.nowMs + pauseMs;
      const { after } = scene.done(scene.leader, { kind: "remove", id: other.id });
      assert.deepEqual([after.voters, after.reachable], [2, 2]);
    }
  });

  test("a member that is silent for a moment prevents no change", () => {
    for (const kind of ["remove", "transfer"] as const) {
      const scene = new OperatedScene(39);
      const { leader, cluster } = scene;
      const [silent, other] = scene.followers;
      assert.ok(silent !== undefined && other !== undefined);
      cluster.network.cut(silent.id, leader.id);
      scene.run(400);
      const wish = kind === "remove" ? { kind, id: other.id } : { kind, to: silent.id };
      const answers = scene.begin(leader, wish);
      scene.run(50);
      cluster.network.mend(silent.id, leader.id);
      scene.until("an answer", () => answers.length > 0);
      assert.equal(answers[0]?.kind, "done", JSON.stringify(answers));
    }
  });

  test("ids and addresses belong to one member each", () => {
    const scene = new OperatedScene(37);
    const other = { ...addition(2), clientAddress: "elsewhere:2" } as MemberWish;
    assert.equal(scene.refusal(scene.leader, other), "member-differs");
    const taken = { ...addition(9), peerAddress: place(2).peerAddress } as MemberWish;
    assert.equal(scene.refusal(scene.leader, taken), "address-taken");
    const move = { kind: "move", id: 1, clientAddress: place(2).clientAddress } as const;
    assert.equal(scene.refusal(scene.leader, move), "address-taken");
  });

  test("where a member is told to be counts more than the settings of the nodes", () => {
    const scene = new OperatedScene(38);
    const { id } = first(scene.followers);
    scene.done(scene.leader, { kind: "move", id, clientAddress: "elsewhere:2" });
    scene.until("all have it", () =>
      scene.cluster.nodes.every(({ process }) => {
        const member = process?.replica.members.find((each) => each.id === id);
        return member?.clientAddress === "elsewhere:2" && member.peerAddress === `node${id}:1`;
      }),
    );
  });

  test("a question outlives the leader that it was put to", () => {
    for (let seed = 60; seed < 70; seed += 1) {
      const scene = new OperatedScene(seed);
      const [asked, other] = scene.followers;
      assert.ok(asked !== undefined && other !== undefined);
      const { id } = scene.cluster.join();
      const old = scene.leader;
      const answers = scene.begin(asked, addition(id));
      scene.run(seed - 60);
      old.crash("everything");
      scene.until("an answer", () => answers.length > 0);
      const [answer] = answers;
      assert.ok(answer?.kind === "done", JSON.stringify(answer));
      scene.until("it votes", () => scene.roles === "1 2 3 4");
    }
  });

  test("while nobody leads, a question is refused when its time is over", () => {
    const scene = new OperatedScene(39);
    const [one, other] = scene.cluster.nodes;
    one?.crash("everything");
    other?.crash("everything");
    const asked = scene.cluster.nodes[2] ?? assert.fail();
    scene.until("nobody leads", () => asked.process?.replica.leader === undefined);
    assert.equal(scene.refusal(asked, { kind: "look" }), "no-leader");
  });
});
