/** Replaces the replica while a node is not a member. It refuses all requests, and says why. */
import type { MemberAnswer, MemberQuestion } from "../../replica/index.ts";
import type { ClientWrite, ReadOutcome, ReadRequest, WriteOutcome } from "../../replica/outcome.ts";
import type { Answering } from "../replica-gateway.ts";

export class NoReplica implements Answering {
  readonly leader = undefined;
  readonly isReady = false;
  readonly hasState: boolean;
  readonly #reason: "repairing" | "survivor";

  constructor(reason: "repairing" | "survivor") {
    this.hasState = reason === "survivor";
    this.#reason = reason;
  }

  submit(_write: ClientWrite, done: (outcome: WriteOutcome) => void): void {
    done({ kind: "not-applied", reason: this.#reason, leader: undefined });
  }

  read(_request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    done({ kind: "refused", reason: this.#reason, leader: undefined });
  }

  askMembers(_question: MemberQuestion, done: (answer: MemberAnswer) => void): void {
    done({ kind: "refused", reason: this.#reason });
  }

  /** Nothing is applied here. */
  onAdvance(): void {}
}
