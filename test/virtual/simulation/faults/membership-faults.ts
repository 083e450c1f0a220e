/**
 * An operator who changes the membership at the worst moments. New machines join with empty disks,
 * learners become voters, any member is removed, including the leader, two changes are requested at
 * once, and in the end all of the original machines may have been replaced. Like a careful
 * operator, this one repeats changes that were refused or have an unknown outcome, uses a new id
 * for every new machine, and turns a machine off only after its removal is committed. Some removed
 * machines first start again with their old disks.
 */
import type { ConfChange, Member, RaftStatus, SeededRandom } from "../../../../raft/index.ts";
import type { MembershipOutcome } from "../../../../server/replica/members/membership-changes.ts";
import { require } from "../checks/violation.ts";
import { type Cluster, clientAddressOf } from "../cluster.ts";
import { between, chance, pick, pickAny } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Process } from "../node/node-parts.ts";
import type { FaultKind, Strike, Striking } from "./faults.ts";

/** Returns the operator's next change, according to the leader's status. */
type Step = (leader: RaftStatus) => ConfChange | "done" | "abandon";

export const MEMBERSHIP_KINDS = [
  "add-learner",
  "promote",
  "remove-follower",
  "remove-leader",
  "replace-node",
  "concurrent-changes",
  "resize",
] as const;

type MembershipKind = (typeof MEMBERSHIP_KINDS)[number];

/** Clusters grow and shrink to each of these sizes. */
const SIZES = [1, 2, 3, 5] as const;
/** The maximum number of machines at a time, including removed ones that still run. */
const MACHINES_MAX = 9;
const PATIENCE_MS = 5_000;
const PAUSE_MS_MAX = 120;
const ANSWER_MS_MAX = 2_500;
const AFTERLIFE_MS_MAX = 3_000;

export function membershipStrikes(striking: Striking): readonly (readonly [FaultKind, Strike])[] {
  const operator = new Operator(striking);
  const { cluster } = striking;
  const perform =
    (kind: FaultKind, plan: (random: SeededRandom, victim: SimulatedNode) => readonly Step[]) =>
    (random: SeededRandom, victim: SimulatedNode): void => {
      if (operator.mayBegin) operator.perform(kind, random, plan(random, victim));
    };
  const mayGrow = (random: SeededRandom) => (chance(random, 0.6) ? grow(operator) : []);
  const strikes: Readonly<Record<MembershipKind, Strike>> = {
    "add-learner": perform("add-learner", () => [joins(operator.newMachine())]),
    promote: perform("promote", () => grow(operator)),
    "remove-follower": perform("remove-follower", (random) => {
      const target = pickAny(random, followersOf(cluster));
      return target === undefined ? [] : [...mayGrow(random), leaves(target)];
    }),
    "remove-leader": perform("remove-leader", (random) => [...mayGrow(random), leaderLeaves()]),
    "replace-node": perform("replace-node", (_random, { id }) => {
      const isMember = operator.members.some((member) => member.id === id);
      return isMember ? [...grow(operator), leaves(id)] : [];
    }),
    "concurrent-changes": (random) => {
      if (operator.mayBegin) operator.changeTwice(random);
    },
    resize: perform("resize", (random) => [resizes(operator, random, pick(random, SIZES))]),
  };
  return MEMBERSHIP_KINDS.map((kind) => [kind, strikes[kind]]);
}

class Operator {
  readonly #striking: Striking;
  /** A machine that was certainly not added, so that it can be used for the next addition. */
  #spare: SimulatedNode | undefined;
  /** The removed machines that will be turned off. */
  readonly #leaving = new Set<SimulatedNode>();

  constructor(striking: Striking) {
    this.#striking = striking;
  }

  /**
   * Whether a membership change may begin. wiped-disk.ts replaces members with wiped disks, and the
   * present members must be there to outvote a wrong state. Disks under repair do not prevent
   * changes.
   */
  get mayBegin(): boolean {
    return this.#striking.cluster.nodes.every(({ faults }) => !faults.isDeceived);
  }

  /** The members in the leader's configuration, committed or not; empty without a leader. */
  get members(): readonly Member[] {
    return this.#striking.cluster.leader?.process?.replica.raft.configuration.members ?? [];
  }

  /** Returns undefined if there are too many machines. */
  newMachine(): SimulatedNode | undefined {
    const { cluster } = this.#striking;
    const spare = this.#spare;
    this.#spare = undefined;
    if (spare !== undefined) return spare;
    return cluster.nodes.length < MACHINES_MAX ? cluster.join() : undefined;
  }

  perform(kind: FaultKind, random: SeededRandom, steps: readonly Step[]): void {
    const { cluster } = this.#striking;
    if (steps.length === 0) return;
    cluster.hasChanged = true;
    const untilMs = cluster.scheduler.nowMs + PATIENCE_MS;
    this.#attempt({ kind, random, steps, untilMs });
  }

  /** Requests two changes at once. One of them must be refused. */
  changeTwice(random: SeededRandom): void {
    const { cluster } = this.#striking;
    const process = cluster.leader?.process;
    const machine = process === undefined ? undefined : this.newMachine();
    if (process === undefined || machine === undefined) return;
    cluster.hasChanged = true;
    const target = pickAny(random, followersOf(cluster)) ?? machine.id;
    const outcomes: MembershipOutcome["kind"][] = [];
    const note = (kind: MembershipOutcome["kind"]): void => {
      outcomes.push(kind);
      if (outcomes.length < 2) return;
      require(outcomes.includes("refused"), () => "two changes of the membership are under way");
      if (outcomes.includes("committed")) cluster.tally.count("concurrent-changes");
    };
    process.clock.deliver(() => {
      const { replica } = process;
      replica.changeMembership(additionOf(machine), ({ kind }) => {
        if (kind === "refused") this.#spare ??= machine;
        note(kind);
      });
      if (outcomes.length > 0) return;
      replica.changeMembership({ kind: "remove", id: target }, ({ kind }) => {
        if (kind !== "refused") cluster.condemned.add(target);
        note(kind);
      });
    });
    this.#sweepLater(random);
  }

  #attempt(operation: Operation): void {
    const { cluster, later } = this.#striking;
    const { kind, random, steps, untilMs } = operation;
    this.#sweep(random);
    if (cluster.scheduler.nowMs > untilMs) return;
    const process = cluster.leader?.process;
    const again = (next: Operation): void =>
      later(between(random, 1, PAUSE_MS_MAX), () => this.#attempt(next));
    if (process === undefined || !this.mayBegin) {
      again(operation);
      return;
    }
    const [step, ...rest] = steps;
    const change = step?.(process.replica.raft) ?? "done";
    if (change === "abandon") return;
    if (change !== "done") {
      if (change.kind === "remove") cluster.condemned.add(change.id);
      else if (change.kind === "add-learner" && cluster.condemned.has(change.member.id)) return;
      this.#propose(process, change, () => again(operation));
      return;
    }
    if (rest.length === 0) cluster.tally.count(kind);
    else this.#attempt({ ...operation, steps: rest });
  }

  /** A process that has ended does not answer, so there is a timeout. */
  #propose(process: Process, change: ConfChange, done: () => void): void {
    const { cluster, later } = this.#striking;
    let isOver = false;
    cluster.openChanges += 1;
    const settle = (what: string): void => {
      if (isOver) return;
      isOver = true;
      cluster.openChanges -= 1;
      cluster.tally.count(`${change.kind} ${what}`);
      cluster.trace.note(`membership: ${change.kind} ${what}`);
      done();
    };
    later(ANSWER_MS_MAX, () => settle("without an answer"));
    process.clock.deliver(() =>
      process.replica.changeMembership(change, (outcome) =>
        settle(outcome.kind === "refused" ? `refused: ${outcome.reason}` : outcome.kind),
      ),
    );
  }

  #sweepLater(random: SeededRandom): void {
    this.#striking.later(between(random, 1, PAUSE_MS_MAX), () => this.#sweep(random));
  }

  /**
   * Lets a removed machine run for a while, or restarts it once with its old disk, before it is
   * turned off.
   */
  #sweep(random: SeededRandom): void {
    const { cluster, later } = this.#striking;
    for (const node of cluster.nodes) {
      const isGone = cluster.membership.isRemoved(node.id) && !cluster.returning.has(node);
      if (!isGone || this.#leaving.has(node)) continue;
      this.#leaving.add(node);
      const lifeMs = between(random, 50, AFTERLIFE_MS_MAX);
      if (chance(random, 0.4)) {
        node.crash("everything");
        later(lifeMs / 2, () => {
          cluster.tally.count("a removed node is back");
          node.start();
        });
      }
      later(lifeMs, () => {
        // By now the machine may be a member again, or another one may have its id.
        this.#leaving.delete(node);
        const isStillGone = cluster.nodes.includes(node) && cluster.membership.isRemoved(node.id);
        if (isStillGone) cluster.retire(node);
      });
    }
  }
}

interface Operation {
  readonly kind: FaultKind;
  readonly random: SeededRandom;
  readonly steps: readonly Step[];
  readonly untilMs: number;
}

function joins(machine: SimulatedNode | undefined): Step {
  return ({ configuration }) => {
    if (machine === undefined) return "abandon";
    const isMember = configuration.members.some(({ id }) => id === machine.id);
    return isMember ? "done" : additionOf(machine);
  };
}

/** Promotes a learner, or adds a new one first if there is none. */
function grow(operator: Operator): readonly Step[] {
  const waiting = operator.members.find(({ role }) => role === "learner");
  if (waiting !== undefined) return [rises(waiting.id)];
  const machine = operator.newMachine();
  return machine === undefined ? [] : [joins(machine), rises(machine.id)];
}

function rises(id: number): Step {
  return ({ configuration }) => {
    const member = configuration.members.find((candidate) => candidate.id === id);
    if (member === undefined) return "abandon";
    return member.role === "voter" ? "done" : { kind: "promote", id };
  };
}

function leaves(id: number): Step {
  return ({ configuration: { members } }) => {
    if (!members.some((member) => member.id === id)) return "done";
    const others = members.filter((member) => member.role === "voter" && member.id !== id);
    return others.length === 0 ? "abandon" : { kind: "remove", id };
  };
}

/** Removes the node that leads when this step begins. */
function leaderLeaves(): Step {
  let step: Step | undefined;
  return (leader) => {
    step ??= leaves(leader.id);
    return step(leader);
  };
}

/** Changes one member at a time until there are this many voters (M4). */
function resizes(operator: Operator, random: SeededRandom, wanted: number): Step {
  let machine: SimulatedNode | undefined;
  return ({ configuration: { members } }) => {
    const voters = members.filter(({ role }) => role === "voter");
    if (voters.length === wanted) return "done";
    if (voters.length > wanted) {
      const target = pickAny(random, voters);
      return target === undefined ? "abandon" : { kind: "remove", id: target.id };
    }
    const learner = members.find(({ role }) => role === "learner");
    if (learner !== undefined) return { kind: "promote", id: learner.id };
    if (machine === undefined || members.some(({ id }) => id === machine?.id)) {
      machine = operator.newMachine();
    }
    return machine === undefined ? "abandon" : additionOf(machine);
  };
}

/**
 * The incarnation is known if the machine runs. Otherwise the leader learns it when they first
 * connect.
 */
export function additionOf({ id, process, peerAddress }: SimulatedNode): ConfChange {
  const incarnation = process?.storage.identity.incarnation ?? 0;
  const addresses = { peerAddress, clientAddress: clientAddressOf(id) };
  return { kind: "add-learner", member: { id, incarnation, role: "learner", ...addresses } };
}

function followersOf({ leader }: Cluster): readonly number[] {
  const members = leader?.process?.replica.raft.configuration.members ?? [];
  return members.filter(({ id }) => id !== leader?.id).map(({ id }) => id);
}
