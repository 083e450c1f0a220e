/** Creates the parts of a replica with which operators change the membership. */
import type { MonotonicMs, RaftNode } from "../../../raft/index.ts";
import { foundingIndexOf } from "../../../storage/index.ts";
import type { LeaderDuties } from "../health/leader-duties.ts";
import type { ReplicaOptions } from "../options.ts";
import type { ReplicaMessage } from "../peer/index.ts";
import { Admissions } from "./admissions.ts";
import { MembersAtLeader } from "./at-leader.ts";
import type { FeatureLevels } from "./feature-levels.ts";
import type { MembershipChanges } from "./membership-changes.ts";
import { OwnRemoval } from "./own-removal.ts";
import { Promotions } from "./promotions.ts";
import { MemberQuestions } from "./questions.ts";

interface Deps<Result> {
  readonly node: RaftNode;
  readonly changes: MembershipChanges;
  readonly leaderDuties: LeaderDuties<Result>;
  readonly featureLevels: FeatureLevels<Result>;
  readonly askTurn: () => void;
  readonly tell: (message: ReplicaMessage) => void;
}

export class Members<Result> {
  readonly questions: MemberQuestions;
  readonly ownRemoval: OwnRemoval;
  readonly admissions: Admissions;
  readonly #atLeader: MembersAtLeader;
  readonly #promotions: Promotions | undefined;

  constructor(options: ReplicaOptions<Result>, deps: Deps<Result>) {
    const { log, timing, storage, processIncarnation, foundsAlone = false } = options;
    const { nodeId: self } = storage.identity;
    const { electionTimeoutMs } = timing;
    const hearMembersMs = 2 * electionTimeoutMs;
    this.admissions = new Admissions({ ...deps, log, electionTimeoutMs });
    this.#atLeader = new MembersAtLeader({ ...deps, hearMembersMs, foundsAlone });
    this.questions = new MemberQuestions({
      ...deps,
      self,
      firstId: processIncarnation,
      timeoutMs: timing.requestTimeoutMs,
      atLeader: this.#atLeader,
    });
    this.ownRemoval = new OwnRemoval({
      node: deps.node,
      self,
      foundingIndex: foundingIndexOf(storage.snapshot),
      removed: () => {
        this.questions.ownRemoval(self);
        options.onRemoved?.();
      },
    });
    this.#promotions = options.promotesLearners ? new Promotions({ ...deps, log }) : undefined;
  }

  tick(nowMs: MonotonicMs): void {
    this.#atLeader.tick(nowMs);
    this.questions.tick(nowMs);
    this.admissions.tick(nowMs);
    this.#promotions?.tick(nowMs);
  }
}
