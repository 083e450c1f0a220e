/**
 * The handshake: the headers of each call between two members and of its answer, and the proofs
 * that they are true. gate.ts decides which callers a node accepts.
 *
 * - The cluster id separates two clusters that were given each other's addresses by mistake.
 * - The caller names its incarnation, so that a node with a wiped disk cannot act as the member
 *   that it was. It also names the target, with the incarnation that it knows, to detect an address
 *   that is used by another node now.
 * - The caller names the index of the newest configuration that it knows, and its own address,
 *   because a member that was down does not know all members that may lead now (thesis 4.1).
 * - Both name the versions of this protocol that they support, and use the newest common one. The
 *   callee names the highest feature level of the log that it supports.
 * - The callee issues a challenge, and the caller adds a nonce. Each proves that it has the
 *   cluster's secret by an HMAC over both and over all of the above. The keys that seal the
 *   following data (seal.ts) are derived from the same text, so relaying a proof is useless.
 *
 * The text does not cover the TLS connection (its exporter). Adding that requires a new version.
 */

import { createHmac, timingSafeEqual } from "node:crypto";
import * as z from "zod";
import { otherMeaningOf, swapProvisional } from "../../../../storage/index.ts";
import type { Caller, PeerInfo } from "../transport.ts";
import type { CallLine, Headers, ReceivedHeaders } from "../wire.ts";
import type { SessionKeys } from "./seal.ts";

/**
 * Each member has two channels to each other one, so that a large append never delays a heartbeat.
 * A third one is for what is not part of Raft (asides.ts).
 */
export type ChannelName = "control" | "entries" | "asides";

export const UPGRADE_PROTOCOL = "raft-kv";

export interface VersionRange {
  readonly oldest: number;
  readonly newest: number;
}

/** Version 1, of raft-kv 0.1.0, had no proofs and is not supported. */
export const PROTOCOL_VERSIONS: VersionRange = { oldest: 2, newest: 2 };

/** Identifies caller and callee. */
export interface Calling {
  readonly clusterId: string;
  readonly from: number;
  readonly fromIncarnation: number;
  readonly fromAddress: string;
  /** The log index of the newest configuration that the caller knows. */
  readonly configurationIndex: number;
  readonly to: number;
  /** 0 when the caller does not know it yet. */
  readonly toIncarnation: number;
}

export interface Handshake extends Calling {
  /** Whether the caller's log is empty and never lost anything. */
  readonly fresh: boolean;
  readonly challenge: string;
  readonly nonce: string;
}

/** What a handshake says about this process. */
export interface LocalPeer {
  readonly id: number;
  readonly incarnation: number;
  readonly clusterId: string;
  /** Where other members reach it. */
  readonly peerAddress: string;
  /** The highest feature level of the log that this build understands. */
  readonly featureLevel: number;
  /** See `PeerInfo`. */
  readonly resultBytesMax?: number;
  readonly isUnpacked?: boolean | undefined;
  readonly needsTokens?: (() => boolean) | undefined;
  readonly revokedTokens?: (() => readonly string[]) | undefined;
  /** The cluster's secret; two while it is being replaced. */
  readonly secrets: readonly string[];
}

/**
 * What a replica says about a caller. A guest is in no configuration known here, and claims to know
 * a newer one (docs/design/members.md).
 */
export type Membership =
  | "member"
  | "guest"
  | "unknown"
  | "wrong-incarnation"
  | "of-another-cluster";

/** Refusals of a caller that has not proven the secret. They say nothing about this node. */
export type UnprovenRefusal =
  | "NO_COMMON_VERSION"
  | "BAD_HANDSHAKE"
  | "STALE_CHALLENGE"
  | "WRONG_SECRET";

/** Refusals of a caller that has proven the secret. The answer carries a proof, too. */
export type ProvenRefusal =
  | "WRONG_CLUSTER"
  | "WRONG_TARGET"
  | "UNKNOWN_MEMBER"
  | "WRONG_INCARNATION"
  | "DUPLICATE_MEMBER";

const ACCEPTED = "ACCEPTED";
const VERDICTS = [
  ACCEPTED,
  "WRONG_CLUSTER",
  "WRONG_TARGET",
  "UNKNOWN_MEMBER",
  "WRONG_INCARNATION",
  "DUPLICATE_MEMBER",
] as const satisfies readonly (ProvenRefusal | typeof ACCEPTED)[];

/** What the callee says about itself and about the call. */
export interface HandshakeAnswer {
  readonly info: PeerInfo;
  readonly refusal: ProvenRefusal | undefined;
}

export const CHALLENGE_HEADER = "x-raft-challenge";
export const VERSIONS_HEADER = "x-raft-versions";
/** The caller's id. A call proves it; a request for a challenge only claims it. */
export const FROM_HEADER = "x-raft-from";
const PROOF_HEADER = "x-raft-proof";
const NOTE_HEADER = "x-raft-note";
/** Outside the proof, which release 2.0.0 computes without them. They only restrict. */
const LOWEST_LEVEL_HEADER = "x-raft-lowest-level";
const RESULT_BYTES_HEADER = "x-raft-result-bytes";
const UNPACKED_HEADER = "x-raft-unpacked";
const TOKENS_HEADER = "x-raft-needs-tokens";
const REVOKED_HEADER = "x-raft-revoked-tokens";

const HEADER = {
  versions: VERSIONS_HEADER,
  cluster: "x-raft-cluster",
  from: FROM_HEADER,
  fromIncarnation: "x-raft-from-incarnation",
  fromAddress: "x-raft-from-address",
  configuration: "x-raft-configuration",
  fresh: "x-raft-fresh",
  to: "x-raft-to",
  toIncarnation: "x-raft-to-incarnation",
  challenge: CHALLENGE_HEADER,
  nonce: "x-raft-nonce",
} as const;

const ANSWER_HEADER = {
  versions: VERSIONS_HEADER,
  from: FROM_HEADER,
  fromIncarnation: "x-raft-from-incarnation",
  fresh: "x-raft-fresh",
  featureLevel: "x-raft-feature-level",
  verdict: "x-raft-verdict",
} as const;

const unsigned = z
  .string()
  .regex(/^(0|[1-9][0-9]{0,15})$/)
  .transform(Number)
  .refine(Number.isSafeInteger);
const flag = z.enum(["true", "false"]).transform((text) => text === "true");

/** The longest host name, and a port. */
const ADDRESS_CHARACTERS_MAX = 260;

const requestSchema = z.object({
  [HEADER.cluster]: z.string().min(1).max(1024),
  [HEADER.from]: unsigned.refine((id) => id > 0),
  [HEADER.fromIncarnation]: unsigned,
  [HEADER.fromAddress]: z.string().min(1).max(ADDRESS_CHARACTERS_MAX),
  [HEADER.configuration]: unsigned,
  [HEADER.fresh]: flag,
  [HEADER.to]: unsigned,
  [HEADER.toIncarnation]: unsigned,
  [HEADER.challenge]: z.string().min(1).max(100),
  [HEADER.nonce]: z.string().regex(/^[0-9a-zA-Z-]{8,64}$/),
});

const answerSchema = z.object({
  [ANSWER_HEADER.from]: unsigned,
  [ANSWER_HEADER.fromIncarnation]: unsigned,
  [ANSWER_HEADER.fresh]: flag,
  [ANSWER_HEADER.featureLevel]: unsigned,
  [ANSWER_HEADER.verdict]: z.enum(VERDICTS),
  // A release that lacks the header is too old, which its operator must be told.
  [LOWEST_LEVEL_HEADER]: unsigned.default(0),
  [RESULT_BYTES_HEADER]: unsigned.optional(),
  [UNPACKED_HEADER]: flag.optional(),
  [TOKENS_HEADER]: flag.optional(),
  [REVOKED_HEADER]: z.string().optional(),
});

/** A call for which another thread fetches the challenge, and computes the proof. */
export interface OpenCall {
  readonly path: string;
  readonly headers: Headers;
  readonly challengePath: string;
  readonly challengeHeader: string;
  readonly proofHeader: string;
  readonly secret: string;
  /** The proof is the HMAC of these texts with the challenge between them. */
  readonly proofText: readonly string[];
}

/**
 * The proofs of one call and its answer. The text under each HMAC begins with its purpose, so a
 * proof made for one purpose is invalid for any other.
 */
export class CallProof {
  readonly #secret: string;
  readonly #call: string;

  constructor(secret: string, line: CallLine, headers: ReceivedHeaders) {
    this.#secret = secret;
    this.#call = JSON.stringify([line.method, line.path, ...valuesOf(HEADER, headers)]);
  }

  /** True when the headers carry a valid proof. */
  isProven(headers: ReceivedHeaders): boolean {
    return isSame(headers[PROOF_HEADER], this.#text("call"));
  }

  /** The headers of the call, with their proof. */
  proven(headers: Headers): Headers {
    return { ...headers, [PROOF_HEADER]: this.#text("call") };
  }

  /** Returns what proves the same call with another challenge in place of this one. */
  openAt(challenge: string): Pick<OpenCall, "proofHeader" | "secret" | "proofText"> {
    const proofText = this.#proofText("call").split(challenge);
    return { proofHeader: PROOF_HEADER, secret: this.#secret, proofText };
  }

  isAnswerProven(headers: ReceivedHeaders): boolean {
    return isSame(headers[PROOF_HEADER], this.#answerText(headers));
  }

  provenAnswer(headers: Headers): Headers {
    return { ...headers, [PROOF_HEADER]: this.#answerText(headers) };
  }

  /** A header with a text of a few kilobytes for the caller, and its proof. */
  provenNote(note: string): Headers {
    const encoded = Buffer.from(note).toString("base64url");
    return { [NOTE_HEADER]: `${encoded}.${this.#text(`note ${encoded}`)}` };
  }

  /** Returns undefined unless the answer has a note with a valid proof. */
  noteOf(headers: ReceivedHeaders): string | undefined {
    const header = headers[NOTE_HEADER];
    if (typeof header !== "string") return undefined;
    const [encoded = "", proof] = header.split(".");
    const isProven = isSame(proof, this.#text(`note ${encoded}`));
    return isProven ? Buffer.from(encoded, "base64url").toString() : undefined;
  }

  /** Both ends derive the same keys, for this call only. */
  get keys(): SessionKeys {
    return { fromCaller: this.#derive("from caller"), fromCallee: this.#derive("from callee") };
  }

  #answerText(headers: ReceivedHeaders): string {
    return this.#text(`answer ${JSON.stringify(valuesOf(ANSWER_HEADER, headers))}`);
  }

  #text(use: string): string {
    return this.#derive(use).toString("base64url");
  }

  #derive(use: string): Buffer {
    return createHmac("sha256", this.#secret).update(this.#proofText(use)).digest();
  }

  #proofText(use: string): string {
    return `raft-kv ${use}\n${this.#call}`;
  }
}

function valuesOf(names: Readonly<Record<string, string>>, headers: ReceivedHeaders): unknown[] {
  return Object.values(names).map((name) => headers[name] ?? "");
}

function isSame(given: string | readonly string[] | undefined, expected: string): boolean {
  if (typeof given !== "string" || given.length !== expected.length) return false;
  return timingSafeEqual(Buffer.from(given, "latin1"), Buffer.from(expected, "latin1"));
}

export function handshakeHeaders(handshake: Handshake): Headers {
  return {
    [HEADER.versions]: formatVersions(PROTOCOL_VERSIONS),
    [HEADER.cluster]: encodeURIComponent(handshake.clusterId),
    [HEADER.from]: String(handshake.from),
    [HEADER.fromIncarnation]: String(handshake.fromIncarnation),
    [HEADER.fromAddress]: handshake.fromAddress,
    [HEADER.configuration]: String(handshake.configurationIndex),
    [HEADER.fresh]: String(handshake.fresh),
    [HEADER.to]: String(handshake.to),
    [HEADER.toIncarnation]: String(handshake.toIncarnation),
    [HEADER.challenge]: handshake.challenge,
    [HEADER.nonce]: handshake.nonce,
  };
}

export function readHandshake(headers: ReceivedHeaders): Handshake | undefined {
  const parsed = requestSchema.safeParse(headers);
  if (!parsed.success) return undefined;
  const clusterId = decodedOrUndefined(parsed.data[HEADER.cluster]);
  if (clusterId === undefined) return undefined;
  return {
    clusterId,
    from: parsed.data[HEADER.from],
    fromIncarnation: parsed.data[HEADER.fromIncarnation],
    fromAddress: parsed.data[HEADER.fromAddress],
    configurationIndex: parsed.data[HEADER.configuration],
    fresh: parsed.data[HEADER.fresh],
    to: parsed.data[HEADER.to],
    toIncarnation: parsed.data[HEADER.toIncarnation],
    challenge: parsed.data[HEADER.challenge],
    nonce: parsed.data[HEADER.nonce],
  };
}

export function answerHeaders({ info, refusal }: HandshakeAnswer): Headers {
  const revoked = info.revokedTokens?.join() ?? "";
  return {
    [ANSWER_HEADER.versions]: formatVersions(PROTOCOL_VERSIONS),
    [ANSWER_HEADER.from]: String(info.id),
    [ANSWER_HEADER.fromIncarnation]: String(info.incarnation),
    [ANSWER_HEADER.fresh]: String(info.fresh),
    [ANSWER_HEADER.featureLevel]: String(swapProvisional(info.featureLevel)),
    [ANSWER_HEADER.verdict]: refusal ?? ACCEPTED,
    [LOWEST_LEVEL_HEADER]: String(info.lowestLevel),
    ...(info.resultBytesMax !== undefined && {
      [RESULT_BYTES_HEADER]: String(info.resultBytesMax),
    }),
    ...(info.isUnpacked === true && { [UNPACKED_HEADER]: "true" }),
    ...(info.needsTokens === true && { [TOKENS_HEADER]: "true" }),
    ...(revoked !== "" && { [REVOKED_HEADER]: revoked }),
  };
}

export function readAnswer(headers: ReceivedHeaders): HandshakeAnswer | undefined {
  const parsed = answerSchema.safeParse(headers);
  if (!parsed.success) return undefined;
  const verdict = parsed.data[ANSWER_HEADER.verdict];
  const resultBytesMax = parsed.data[RESULT_BYTES_HEADER];
  const revokedTokens = parsed.data[REVOKED_HEADER]?.split(",");
  return {
    info: {
      id: parsed.data[ANSWER_HEADER.from],
      incarnation: parsed.data[ANSWER_HEADER.fromIncarnation],
      fresh: parsed.data[ANSWER_HEADER.fresh],
      featureLevel: swapProvisional(parsed.data[ANSWER_HEADER.featureLevel]),
      lowestLevel: parsed.data[LOWEST_LEVEL_HEADER],
      ...(resultBytesMax !== undefined && { resultBytesMax }),
      ...(parsed.data[UNPACKED_HEADER] === true && { isUnpacked: true }),
      ...(parsed.data[TOKENS_HEADER] === true && { needsTokens: true }),
      ...(revokedTokens !== undefined && { revokedTokens }),
    },
    refusal: verdict === ACCEPTED ? undefined : verdict,
  };
}

/** With another meaning of a level, only the level before it is common. */
export function highestLevelOf({ featureLevel }: PeerInfo): number {
  const other = otherMeaningOf(featureLevel);
  return other === undefined ? featureLevel : other - 1;
}

export function formatVersions({ oldest, newest }: VersionRange): string {
  return `${oldest}-${newest}`;
}

/** The newest version that both ends speak; undefined when there is none, or no range is given. */
export function commonVersion(
  headers: ReceivedHeaders,
  own: VersionRange = PROTOCOL_VERSIONS,
): number | undefined {
  const range = headers[VERSIONS_HEADER];
  const match = typeof range === "string" ? /^([0-9]{1,6})-([0-9]{1,6})$/.exec(range) : null;
  if (match === null) return undefined;
  const newest = Math.min(Number(match[2]), own.newest);
  return newest >= Math.max(Number(match[1]), own.oldest) ? newest : undefined;
}

export function callerOf(call: Calling): Caller {
  const { from: id, fromIncarnation: incarnation, configurationIndex } = call;
  return { id, incarnation, peerAddress: call.fromAddress, configurationIndex };
}

function decodedOrUndefined(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}
