/**
 * An operator who gives a member a new address, as `raft-kv member move` does: first the change,
 * then a restart at the new address. Members that are down or repair their disks meanwhile only
 * know the old one. If one of them cannot find the others any more, it is missing at the end.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { MembershipOutcome } from "../../../../server/replica/members/membership-changes.ts";
import { type Cluster, clientAddressOf } from "../cluster.ts";
import { between } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Strike } from "./faults.ts";

const DOWN_MS_MAX = 500;
const ASK_MS_MIN = 20;
const ASK_MS_MAX = 200;
/** A leader that has ended does not answer. */
const ANSWER_MS = 2_500;

/** A move that has begun is completed even after the other faults have ended. */
export function movedMember(cluster: Cluster): Strike {
  let moves = 0;
  const moving = new Set<number>();
  return (random, { id }) => {
    if (moving.has(id) || cluster.returning.size > 0 || !cluster.membership.isMember(id)) return;
    moves += 1;
    moving.add(id);
    cluster.hasChanged = true;
    move(cluster, random, { id, peerAddress: `node${id}:${1 + moves}` }, () => moving.delete(id));
  };
}

type Place = Pick<SimulatedNode, "id" | "peerAddress">;

function move(cluster: Cluster, random: SeededRandom, place: Place, done: () => void): void {
  const { scheduler, membership, condemned } = cluster;
  const { id } = place;
  if (!membership.isMember(id)) {
    done();
    return;
  }
  // The leader may have ended after the change and before its answer. Then perhaps nobody can lead
  // until the member is at its new address, so the operator looks at what the others know.
  if (hasMoved(cluster, place)) {
    restart(cluster, random, place);
    // Another leader may replace such a change while the moved member, out of reach, keeps the
    // entry. So the operator repeats the change until a node has applied it.
    if (membership.peerAddressOf(id) === place.peerAddress) {
      done();
      return;
    }
  }
  // The operator asks for no move of a member that is to be removed. An earlier request may still
  // take effect, and the removal may need that member's vote.
  if (condemned.has(id)) {
    scheduler.after(ASK_MS_MAX, () => move(cluster, random, place, done));
    return;
  }
  let isOver = false;
  const settle = (outcome: MembershipOutcome["kind"]): void => {
    if (isOver) return;
    isOver = true;
    cluster.openChanges -= 1;
    if (outcome === "committed") {
      // The leader answers within its turn, which it would finish even after a crash.
      scheduler.after(0, () => {
        restart(cluster, random, place);
        done();
      });
      return;
    }
    scheduler.after(between(random, ASK_MS_MIN, ASK_MS_MAX), () =>
      move(cluster, random, place, done),
    );
  };
  cluster.openChanges += 1;
  scheduler.after(ANSWER_MS, () => settle("unknown"));
  const process = cluster.leader?.process;
  const change = { kind: "move", ...place, clientAddress: clientAddressOf(id) } as const;
  process?.clock.deliver(() =>
    process.replica.changeMembership(change, ({ kind }) => settle(kind)),
  );
}

function hasMoved({ nodes }: Cluster, { id, peerAddress }: Place): boolean {
  return nodes.some(({ process }) =>
    process?.replica.members.some((one) => one.id === id && one.peerAddress === peerAddress),
  );
}

/** The machine may have been replaced by another one with the same id. */
function restart(cluster: Cluster, random: SeededRandom, { id, peerAddress }: Place): void {
  const node = cluster.nodes.find((candidate) => candidate.id === id);
  if (node === undefined || node.peerAddress === peerAddress) return;
  cluster.tally.count("moved-member");
  cluster.trace.note(`node ${id} moves to ${peerAddress}`);
  node.peerAddress = peerAddress;
  node.crash("everything");
  cluster.scheduler.after(between(random, 0, DOWN_MS_MAX), () => node.start());
}
