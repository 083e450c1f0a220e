/**
 * The gate checks each call at the peer port before anything else happens. A refused call has no
 * effect; in particular, no term is adopted from it. A caller that has not proven the cluster's
 * secret learns only which versions of the protocol this node speaks.
 */
import type { Clock } from "../../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import type { MemberProcesses } from "../processes/member-processes.ts";
import type { Caller, Claim, PeerInfo } from "../transport.ts";
import type { CallLine, Headers, ReceivedHeaders } from "../wire.ts";
import type { BareClaim } from "./bare-claim.ts";
import { Challenges } from "./challenges.ts";
import {
  answerHeaders,
  type Calling,
  CallProof,
  CHALLENGE_HEADER,
  callerOf,
  commonVersion,
  formatVersions,
  type Handshake,
  type LocalPeer,
  type Membership,
  PROTOCOL_VERSIONS,
  type ProvenRefusal,
  readHandshake,
  type UnprovenRefusal,
  VERSIONS_HEADER,
} from "./handshake.ts";
import type { SessionKeys } from "./seal.ts";

export type GateCheck =
  | {
      readonly kind: "accepted";
      readonly handshake: Handshake;
      readonly keys: SessionKeys;
      /** Headers for the answer, also when the call is refused later. */
      readonly headers: Headers;
    }
  | {
      readonly kind: "refused";
      readonly status: 400 | 401 | 403 | 426;
      readonly code: UnprovenRefusal | ProvenRefusal;
      readonly headers: Headers;
    };

type Refused = Extract<GateCheck, { readonly kind: "refused" }>;

interface Proven {
  readonly kind: "proven";
  readonly handshake: Handshake;
  readonly proof: CallProof;
}

export interface GateOptions {
  readonly self: LocalPeer;
  readonly clock: Pick<Clock, "now">;
  readonly processes: Pick<MemberProcesses, "accepts" | "note">;
  membership(caller: Caller): Membership;
  isFresh(): boolean;
  /** Called for refused calls under this node's id that expect another cluster or another disk. */
  claimed(claim: Claim): void;
}

export class HandshakeGate {
  readonly #options: GateOptions;
  readonly #challenges: Challenges;

  constructor(options: GateOptions) {
    this.#options = options;
    this.#challenges = new Challenges(options.clock);
  }

  /** Issues a challenge, to anybody. */
  challenge(): Headers {
    return { [CHALLENGE_HEADER]: this.#challenges.issue() };
  }

  /** `source` is the IP address from which the call has come. */
  check(line: CallLine, headers: ReceivedHeaders, source: string): GateCheck {
    const proven = this.#checkSecret(line, headers);
    if (proven.kind === "refused") return proven;
    const { handshake, proof } = proven;
    const refusal = this.#refusalOf(handshake, source);
    const answer = { ...this.#answer(proof, refusal), ...this.challenge() };
    if (refusal !== undefined) {
      this.#hear(handshake, true);
      return { kind: "refused", status: 403, code: refusal, headers: answer };
    }
    const note = proof.provenNote(this.#options.processes.note());
    return { kind: "accepted", handshake, keys: proof.keys, headers: { ...answer, ...note } };
  }

  /**
   * Answers the question in the query of a call, for a caller that has the secret and need not be a
   * member (discovery/talk.ts). The proof of a call covers its query.
   */
  answerAnybody(
    line: CallLine,
    headers: ReceivedHeaders,
    answer: (question: string) => string,
  ): Refused | { readonly kind: "answered"; readonly headers: Headers } {
    const proven = this.#checkSecret(line, headers);
    if (proven.kind === "refused") return proven;
    const { proof } = proven;
    const [, query = ""] = line.path.split("?");
    const note = proof.provenNote(answer(Buffer.from(query, "base64url").toString()));
    return { kind: "answered", headers: { ...this.#answer(proof, undefined), ...note } };
  }

  #checkSecret(line: CallLine, headers: ReceivedHeaders): Refused | Proven {
    if (commonVersion(headers) === undefined) return refusedUnproven(426, "NO_COMMON_VERSION");
    const handshake = readHandshake(headers);
    if (handshake === undefined) return refusedUnproven(400, "BAD_HANDSHAKE");
    if (!this.#challenges.isOpen(handshake.challenge)) {
      return refusedUnproven(401, "STALE_CHALLENGE");
    }
    const proof = this.#options.self.secrets
      .map((secret) => new CallProof(secret, line, headers))
      .find((candidate) => candidate.isProven(headers));
    if (proof === undefined) {
      this.#hear(handshake, false);
      return refusedUnproven(403, "WRONG_SECRET");
    }
    this.#challenges.use(handshake.challenge);
    return { kind: "proven", handshake, proof };
  }

  /** Handles the claim of a caller at this address that failed in the TLS handshake. */
  hear(claim: BareClaim, fromAddress: string): void {
    const unsaid = { fromIncarnation: 0, toIncarnation: 0, configurationIndex: 0 };
    this.#hear({ ...claim, ...unsaid, fromAddress }, false);
  }

  #hear(call: Calling, isProven: boolean): void {
    const { self, claimed } = this.#options;
    const { clusterId, from, to, toIncarnation: incarnation } = call;
    if (to !== self.id || from === to) return;
    const isMeant = clusterId === self.clusterId && [0, self.incarnation].includes(incarnation);
    if (!isMeant) claimed({ clusterId, caller: callerOf(call), incarnation, isProven });
  }

  #refusalOf(handshake: Handshake, source: string): ProvenRefusal | undefined {
    const { self, membership, processes } = this.#options;
    const { from, to, toIncarnation } = handshake;
    if (handshake.clusterId !== self.clusterId) return "WRONG_CLUSTER";
    const isTarget = to === self.id && (toIncarnation === 0 || toIncarnation === self.incarnation);
    if (!isTarget || from === to) return "WRONG_TARGET";
    switch (membership(callerOf(handshake))) {
      case "member":
      case "guest":
        return processes.accepts(handshake, source) ? undefined : "DUPLICATE_MEMBER";
      case "unknown":
        return "UNKNOWN_MEMBER";
      case "wrong-incarnation":
        return "WRONG_INCARNATION";
      case "of-another-cluster":
        return "WRONG_CLUSTER";
    }
  }

  #answer(proof: CallProof, refusal: ProvenRefusal | undefined): Headers {
    const { self, isFresh } = this.#options;
    const { id, incarnation, featureLevel, resultBytesMax, isUnpacked } = self;
    const info: PeerInfo = {
      id,
      incarnation,
      featureLevel,
      lowestLevel: LOWEST_SERVED_LEVEL,
      resultBytesMax,
      isUnpacked,
      fresh: isFresh(),
      needsTokens: self.needsTokens?.(),
      revokedTokens: self.revokedTokens?.(),
    };
    return proof.provenAnswer(answerHeaders({ info, refusal }));
  }
}

function refusedUnproven(status: 400 | 401 | 403 | 426, code: UnprovenRefusal): Refused {
  const headers = { [VERSIONS_HEADER]: formatVersions(PROTOCOL_VERSIONS) };
  return { kind: "refused", status, code, headers };
}
