/**
 * A node with `--discover`: while it is not ready, it looks for the leader and asks to be a member,
 * and it answers the same questions of others (docs/design/members.md).
 *
 * - It never founds a cluster by itself, however long nobody answers. Only an order of
 *   `raft-kv found` that names its disk does that (founding.ts).
 * - A disk is assigned to a cluster once: by such an order, or when a leader has committed it as a
 *   member. No answer changes that afterwards, or deletes anything.
 */
import type { Clock, Timer } from "../../../raft/index.ts";
import { parseJson } from "../../platform/json.ts";
import type { StartDoubt } from "../members/start-doubt.ts";
import type { ReplicaLog } from "../options.ts";
import type { Survey, Surveyor } from "./survey.ts";
import {
  type Admission,
  type Applicant,
  type DiscoveryAnswer,
  type FoundingOrder,
  NEIGHBOURS_MAX,
  type Neighbour,
  questionSchema,
  type Standing,
} from "./talk.ts";
import { ASSIGNING, eventOfWaiting, explainWaiting, type Waiting } from "./waiting.ts";

const LOOK_MS = 500;
/** Most reasons pass sooner, and are not worth a line in the log. */
const NOTICE_AFTER_MS = 2_000;
const NOTICE_EVERY_MS = 60_000;
/** Keeps an answer within the limit for headers. */
const FAILURE_CHARACTERS_MAX = 1_000;

/** The node, whichever replica it runs at the moment. */
export interface DiscoveringNode {
  standing(): Standing;
  isReady(): boolean;
  /** Whether the node has taken part in an election, or followed a leader. */
  hasBegun(): boolean;
  admit(applicant: Applicant): Admission;
  /** Starts again as a new member of this cluster, with the same incarnation. */
  join(clusterId: string, done: () => void): void;
  /** Starts again as a first member. After an error, the disk is unassigned as before. */
  found(order: FoundingOrder, done: (error: Error | undefined) => void): void;
}

interface Parts {
  readonly node: DiscoveringNode;
  readonly surveyor: Surveyor;
  readonly clock: Clock;
  readonly log: ReplicaLog;
}

export class Discovery {
  readonly #parts: Parts;
  #timer: Timer;
  #isAssigning = false;
  #isClosed = false;
  #failure: Standing["failure"];
  #neighbours: Neighbour[] | null = null;
  #waiting: Waiting | undefined;
  #doubt: StartDoubt | undefined;
  #noticeAtMs = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#timer = parts.clock.after(0, () => this.#look());
  }

  /** What the node waits for, if it is not simply a member without a leader. */
  get doubt(): StartDoubt | undefined {
    const { node } = this.#parts;
    if (this.#isClosed || node.isReady()) return undefined;
    return this.#isAssigning ? ASSIGNING : this.#doubt;
  }

  /** Returns an empty text for a question that is not valid. */
  answer(text: string): string {
    const { node } = this.#parts;
    const question = questionSchema.safeParse(parseJson(text)).data;
    if (question === undefined) return "";
    const own = node.standing();
    const neighbours = own.clusterId === undefined ? this.#neighbours : undefined;
    const standing = { ...own, neighbours, failure: this.#failure };
    if (question.kind === "found") this.#found(question.order, standing);
    const isAsked = question.kind === "join" && question.clusterId === standing.clusterId;
    const answer: DiscoveryAnswer = {
      standing,
      admission: isAsked ? node.admit(question.applicant) : undefined,
    };
    return JSON.stringify(answer);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#parts.surveyor.close();
  }

  #found(order: FoundingOrder, self: Standing): void {
    const { node, log } = this.#parts;
    const isNamed = order.founders.some(
      ({ id, incarnation }) => id === self.id && incarnation === self.incarnation,
    );
    if (!isNamed || !this.#isFree) return;
    this.#isAssigning = true;
    const { clusterId: cluster, restore: file, attempt } = order;
    log.info(
      { event: "founding", cluster, file },
      "founding a cluster, as raft-kv found has ordered",
    );
    node.found(order, (error) => {
      this.#isAssigning = false;
      const message = error?.message.slice(0, FAILURE_CHARACTERS_MAX);
      this.#failure = message === undefined ? undefined : { attempt, message };
      if (error !== undefined) {
        log.error({ event: "founding-failed", error: message }, "could not found the cluster");
      }
    });
  }

  #join(clusterId: string): void {
    const { node, log } = this.#parts;
    if (!this.#isFree) return;
    this.#isAssigning = true;
    log.info(
      { event: "joining", cluster: clusterId },
      "joining the cluster that has added this node",
    );
    node.join(clusterId, () => {
      this.#isAssigning = false;
    });
  }

  get #isFree(): boolean {
    const isUnassigned = this.#parts.node.standing().clusterId === undefined;
    return isUnassigned && !this.#isAssigning && !this.#isClosed;
  }

  #look(): void {
    const { node, surveyor } = this.#parts;
    if (node.isReady() || this.#isAssigning) this.#wait(undefined);
    else surveyor.survey((survey) => this.#apply(survey));
  }

  #apply(survey: Survey): void {
    const { node, surveyor } = this.#parts;
    const self = node.standing();
    this.#neighbours = neighboursIn(survey);
    const leaders = new Map<string, string>();
    for (const { clusterId, leader } of survey.nodes) {
      if (clusterId !== undefined && leader !== undefined) leaders.set(clusterId, leader);
    }
    const [only] = leaders.size === 1 ? leaders.keys() : [];
    const clusterId = self.clusterId ?? only;
    const leader = clusterId === undefined ? undefined : leaders.get(clusterId);
    if (clusterId === undefined || leader === undefined) {
      this.#wait(this.#withoutLeader(self, survey, leaders.size), survey.silent.join("; "));
      return;
    }
    surveyor.ask(leader, { kind: "join", clusterId, applicant: self }, (reply) => {
      if (reply.kind === "silent") {
        this.#wait(self.hasData ? undefined : "leader-silent", `${leader}: ${reply.reason}`);
        return;
      }
      const { admission = "pending" } = reply;
      if (admission === "member") this.#join(clusterId);
      // A member with data is not ready for other reasons, which its replica knows.
      this.#wait(self.hasData && admission !== "removed" ? undefined : admission);
    });
  }

  /** `clusters` is the number of clusters with a leader, to none of which this disk belongs. */
  #withoutLeader(self: Standing, { nodes }: Survey, clusters: number): Waiting | undefined {
    if (clusters > 0) return self.clusterId === undefined ? "several-clusters" : "other-cluster";
    if (self.hasData) return this.#parts.node.hasBegun() ? undefined : "unfinished-founding";
    const isKnown = [self, ...nodes].some(({ clusterId }) => clusterId !== undefined);
    return isKnown ? "no-leader" : "no-cluster";
  }

  #wait(waiting: Waiting | undefined, detail = ""): void {
    const { node, clock, log } = this.#parts;
    this.#timer = clock.after(LOOK_MS, () => this.#look());
    if (waiting !== this.#waiting) this.#noticeAtMs = clock.now() + NOTICE_AFTER_MS;
    this.#waiting = waiting;
    this.#doubt = waiting && explainWaiting(waiting, node.standing(), detail);
    if (waiting === undefined || this.#doubt === undefined) return;
    if (clock.now() < this.#noticeAtMs) return;
    this.#noticeAtMs = clock.now() + NOTICE_EVERY_MS;
    log.warn(
      { event: eventOfWaiting(waiting), reason: waiting },
      `${this.#doubt.text}. ${this.#doubt.advice}`,
    );
  }
}

function neighboursIn({ nodes, withoutDiscover }: Survey): Neighbour[] {
  const found = new Map<string | undefined, Neighbour>();
  for (const address of withoutDiscover) found.set(undefined, { address });
  for (const { address, clusterId } of nodes) {
    if (clusterId !== undefined) found.set(clusterId, { address, clusterId });
  }
  return [...found.values()].slice(0, NEIGHBOURS_MAX);
}
