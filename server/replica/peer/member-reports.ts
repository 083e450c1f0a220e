/**
 * Asks other members for their status, for users who look at the cluster through this node. It uses
 * its own connections, so that no message of Raft waits behind it. They are closed soon after the
 * last question.
 *
 * A report is text in a header.
 */
import type { Clock, Member, Timer } from "../../../raft/index.ts";
import type { Conversation, PeerCaller } from "./outbound/member-calls.ts";

export const REPORT_PATH = "/raft/report";
export const REPORT_HEADER = "x-raft-report";
export const CLIENTS_PATH = "/raft/clients";
const IDLE_MS = 10_000;
const CLIENTS_MS = 2_000;

export type Reported =
  | { readonly kind: "report"; readonly text: string; readonly roundTripMs: number }
  | { readonly kind: "silent"; readonly reason: string };

interface Asked {
  readonly member: Member;
  readonly conversation: Conversation;
  isWaiting: boolean;
}

export class MemberReports {
  readonly #caller: PeerCaller;
  readonly #clock: Clock;
  readonly #asked = new Map<number, Asked>();
  #idle: Timer | undefined;

  constructor(caller: PeerCaller, clock: Clock) {
    this.#caller = caller;
    this.#clock = clock;
  }

  /**
   * `done` is called once for each member that answers or refuses, and never for one that hangs.
   */
  ask(members: readonly Member[], done: (id: number, reported: Reported) => void): void {
    this.#idle?.cancel();
    this.#idle = this.#clock.after(IDLE_MS, () => this.close());
    for (const member of members) {
      const asked = this.#open(member);
      if (asked === undefined) done(member.id, silent("its address is invalid"));
      // Only one question is sent at a time, so this member must answer the previous one first.
      else if (!asked.isWaiting) this.#ask(asked, (reported) => done(member.id, reported));
    }
  }

  /** Asks what the member's clients do, which is too long for a header. `done` is called once. */
  askClients(member: Member, done: (reported: Reported) => void): void {
    const conversation = this.#caller.open(member);
    if (conversation === undefined) {
      done(silent("its address is invalid"));
      return;
    }
    const askedMs = this.#clock.now();
    const end = (reported: Reported): void => {
      patience.cancel();
      conversation.close();
      done(reported);
    };
    const patience = this.#clock.after(CLIENTS_MS, () => end(silent("it does not answer")));
    const call = { method: "GET", path: CLIENTS_PATH, headers: {} } as const;
    conversation.call(
      call,
      () => {},
      (outcome) => {
        if (outcome.kind === "answered") {
          end({
            kind: "report",
            text: outcome.body ?? "",
            roundTripMs: this.#clock.now() - askedMs,
          });
        } else if (outcome.kind === "upgraded") end(silent("it misunderstood"));
        else end(silent(outcome.reason));
      },
    );
  }

  close(): void {
    this.#idle?.cancel();
    for (const { conversation } of this.#asked.values()) conversation.close();
    this.#asked.clear();
  }

  #open(member: Member): Asked | undefined {
    const known = this.#asked.get(member.id);
    if (known?.member.peerAddress === member.peerAddress) return known;
    known?.conversation.close();
    const conversation = this.#caller.open(member);
    if (conversation === undefined) return undefined;
    const asked = { member, conversation, isWaiting: false };
    this.#asked.set(member.id, asked);
    return asked;
  }

  #ask(asked: Asked, done: (reported: Reported) => void): void {
    const { member, conversation } = asked;
    asked.isWaiting = true;
    let askedMs = this.#clock.now();
    const call = { method: "GET", path: REPORT_PATH, headers: {} } as const;
    const sent = (): void => {
      askedMs = this.#clock.now();
    };
    conversation.call(call, sent, (outcome) => {
      asked.isWaiting = false;
      if (outcome.kind === "answered") {
        const text = outcome.headers[REPORT_HEADER];
        const roundTripMs = this.#clock.now() - askedMs;
        done({ kind: "report", text: typeof text === "string" ? text : "", roundTripMs });
        return;
      }
      conversation.close();
      this.#asked.delete(member.id);
      done(silent(outcome.kind === "upgraded" ? "it misunderstood" : outcome.reason));
    });
  }
}

function silent(reason: string): Reported {
  return { kind: "silent", reason };
}
