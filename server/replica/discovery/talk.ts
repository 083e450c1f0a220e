/**
 * The questions that nodes with `--discover` answer at their peer port, to anybody with the peer
 * secret, and their answers. Both are JSON, which the receiver validates. Every question is
 * answered at once and can be repeated; the caller asks again to see its effect.
 */
import * as z from "zod";

/** More members would make every write slower, and a question too long for a request line. */
export const FOUNDERS_MAX = 7;

/** The length of the longest host name and a port. */
const address = z.string().min(1).max(260);
const clusterId = z.string().regex(/^[!-~]{1,64}$/u);

const place = {
  id: z.int().min(1),
  incarnation: z.int().min(1),
  peerAddress: address,
  clientAddress: address,
};

/** Keeps an answer within the limit for headers. */
export const NEIGHBOURS_MAX = 4;

/** A node that belongs to a cluster. One without `--discover` does not say to which. */
const neighbourSchema = z.object({ address, clusterId: clusterId.optional() });

export type Neighbour = z.output<typeof neighbourSchema>;

const standingSchema = z.object({
  ...place,
  /** The `--token` of the node. */
  token: z.string(),
  /** Undefined as long as the disk belongs to no cluster. */
  clusterId: clusterId.optional(),
  /** Whether the disk has, or had, any part of a log. */
  hasData: z.boolean(),
  /** The peer address of the leader that the node follows. */
  leader: address.optional(),
  /**
   * Only while the disk belongs to no cluster: a node of each cluster that the last survey of its
   * own `--discover` has found, or null before the first survey.
   */
  neighbours: z.array(neighbourSchema).max(NEIGHBOURS_MAX).nullable().optional(),
  /** Why the node could not carry out an order to found a cluster. */
  failure: z.object({ attempt: z.string(), message: z.string() }).optional(),
});

/** What a node says about itself. */
export type Standing = z.output<typeof standingSchema>;

const orderSchema = z.object({
  clusterId,
  /** The first members, each with the one disk that may vote under its id. */
  founders: z.array(z.object(place)).min(1).max(FOUNDERS_MAX),
  /** The backup with which the cluster begins. */
  restore: z.string().min(1).optional(),
  restoreClock: z.enum(["keep", "off"]).optional(),
  /** Distinguishes the runs of `raft-kv found`, so that each sees only its own failures. */
  attempt: z.string().max(64),
});

export type FoundingOrder = z.output<typeof orderSchema>;

const applicantSchema = z.object({ ...place, hasData: z.boolean() });

export type Applicant = z.output<typeof applicantSchema>;

export const questionSchema = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("look") }),
  z.object({ kind: z.literal("join"), clusterId, applicant: applicantSchema }),
  z.object({ kind: z.literal("found"), order: orderSchema }),
]);

export type Question = z.output<typeof questionSchema>;

const admissionSchema = z.enum([
  /** The committed configuration contains the applicant's disk. */
  "member",
  /** The leader is changing the membership, or cannot decide at the moment. */
  "pending",
  /** The disk has data, and is not a member's. */
  "removed",
  "predecessor-answers",
  "predecessor-elsewhere",
  "predecessor-observes",
  "address-taken",
  "majority-away",
]);

/** The leader's answer to an applicant. */
export type Admission = z.output<typeof admissionSchema>;

export const answerSchema = z.object({
  standing: standingSchema,
  admission: admissionSchema.optional(),
});

export type DiscoveryAnswer = z.output<typeof answerSchema>;
