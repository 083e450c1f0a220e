/**
 * The questions of operators about the membership, and their answers. Members exchange both as
 * JSON, which the receiver validates. The rules of Raft are elsewhere.
 */
import * as z from "zod";
import type { ReadOutcome } from "../outcome.ts";

const id = z.int().min(1);
/** The length of the longest host name and a port. */
const address = z.string().min(1).max(260);

const wishSchema = z.discriminatedUnion("kind", [
  z.strictObject({ kind: z.literal("look") }),
  z.strictObject({
    kind: z.literal("add"),
    id,
    peerAddress: address,
    clientAddress: address,
    role: z.enum(["learner", "observer"]),
  }),
  z.strictObject({ kind: z.literal("promote"), id }),
  z.strictObject({ kind: z.literal("remove"), id }),
  /** Omitted addresses do not change. */
  z.strictObject({
    kind: z.literal("move"),
    id,
    peerAddress: address.optional(),
    clientAddress: address.optional(),
  }),
  /** To the most up-to-date member by default. */
  z.strictObject({ kind: z.literal("transfer"), to: id.optional() }),
  /** Afterwards, no member can return to the older version. */
  z.strictObject({ kind: z.literal("finish-upgrade") }),
]);

export type MemberWish = z.output<typeof wishSchema>;

export const questionSchema = z.strictObject({
  wish: wishSchema,
  /** Only reports the effects of the change. */
  isDryRun: z.boolean(),
});

export type MemberQuestion = z.output<typeof questionSchema>;

const whole = z.int().min(0);

const quorumSchema = z.strictObject({
  voters: whole,
  /** The number of voters that a write needs. */
  majority: whole,
  /** The number of voters that answered the leader recently and, for a change, stored its probe. */
  reachable: whole,
  /** How many of the reachable voters may fail now. */
  mayFail: whole,
});

export type Quorum = z.output<typeof quorumSchema>;

const memberSchema = z.strictObject({
  id,
  role: z.enum(["voter", "learner", "observer"]),
  peerAddress: z.string(),
  clientAddress: z.string(),
  isReachable: z.boolean(),
  /** The number of entries that it lacks. */
  behind: whole,
});

export type MemberView = z.output<typeof memberSchema>;

/** These reasons apply to all writes, not only to membership changes. */
export const GENERAL_REFUSALS = [
  "no-leader",
  "not-leader",
  "overloaded",
  "disk-full",
  "stopping",
  "starting",
  "repairing",
  "disputed",
  "fenced",
  "survivor",
  /** Only the token of an admin can change members. */
  "forbidden",
] as const;

const REASONS = [
  ...GENERAL_REFUSALS,
  /** Another change is running, or the leader has only just been elected. */
  "change-pending",
  "unknown-member",
  /** There is a member with this id, but other addresses. */
  "member-differs",
  "address-taken",
  "not-caught-up",
  "not-a-voter",
  "last-voter",
  /** On an empty disk, the only member's settings would bootstrap a second cluster. */
  "founds-alone",
  /** Too few voters would be up to form a majority. */
  "majority-away",
  "member-away",
  /** Or they are down, and may return with their older version. */
  "older-members",
  /** The store is in the memory of one process. */
  "no-cluster",
] as const;

export type MemberRefusal = (typeof REASONS)[number];

const doneSchema = z.strictObject({
  kind: z.literal("done"),
  /** False if the change was already in effect. */
  hasChanged: z.boolean(),
  leaderId: id,
  before: quorumSchema,
  /** The majority after a new member has caught up. */
  after: quorumSchema,
  members: z.array(memberSchema),
});

const refusedSchema = z.strictObject({ kind: z.literal("refused"), reason: z.enum(REASONS) });

/** The change must be continued by another leader, or by the same one in a moment. */
const againSchema = z.strictObject({
  kind: z.literal("again"),
  wish: wishSchema,
  /** Whether a part of the change is in effect, or may be. */
  hasBegun: z.boolean(),
  /** The answer if the time is up. */
  reason: z.enum(REASONS),
});

/** The answer of a leader to the node that asks. */
export const verdictSchema = z.discriminatedUnion("kind", [doneSchema, refusedSchema, againSchema]);

export type MemberVerdict = z.output<typeof verdictSchema>;

/** The final answer for the caller. */
export type MemberAnswer =
  | z.output<typeof doneSchema>
  | z.output<typeof refusedSchema>
  /** The read that confirms the caller's rights was refused, so the leader was not asked. */
  | { readonly kind: "unconfirmed"; readonly read: Extract<ReadOutcome, { kind: "refused" }> }
  /** The node that was asked is itself removed, and knows nothing else. */
  | { readonly kind: "removed" }
  /** The change may be in effect, now or later. The request can be repeated. */
  | { readonly kind: "unknown" };
