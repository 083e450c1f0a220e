/**
 * Makes learners voters once they have caught up; observers stay as they are. The core decides
 * whether a learner has caught up, and only one change runs at a time, so this part simply repeats
 * its attempt.
 */
import type { MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { ReplicaLog } from "../options.ts";
import type { MembershipChanges } from "./membership-changes.ts";

interface Deps {
  readonly node: Pick<RaftNode, "role" | "configuration">;
  readonly changes: Pick<MembershipChanges, "propose" | "refusalOf">;
  readonly log: Pick<ReplicaLog, "info">;
}

export class Promotions {
  readonly #deps: Deps;
  #isUnderWay = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  tick(nowMs: MonotonicMs): void {
    const { node, changes, log } = this.#deps;
    if (this.#isUnderWay || node.role !== "leader") return;
    for (const { id, role, incarnation } of node.configuration.members) {
      // Until its disk is known, another one could replace it.
      if (role !== "learner" || incarnation === 0) continue;
      const change = { kind: "promote", id } as const;
      if (changes.refusalOf(change, nowMs) !== undefined) continue;
      this.#isUnderWay = true;
      changes.propose(change, nowMs, ({ kind }) => {
        this.#isUnderWay = false;
        if (kind === "committed")
          log.info(
            { event: "member-promoted", member: id },
            "a new member has all data: it becomes a voter",
          );
      });
      return;
    }
  }
}
