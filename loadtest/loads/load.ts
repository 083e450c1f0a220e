/** The types of loads and their results, with schemas for those that are stored or sent. */
import * as z from "zod";

export const loadSchema = z.object({
  /**
   * The Redis protocol, plain HTTP, etcd's JSON gateway, or etcd's gRPC protocol. With "queue", a
   * request is a job that the TypeScript client adds and works off.
   */
  via: z.enum(["redis", "http", "gateway", "grpc", "queue"]),
  /** "mixed" is nine reads for each write, over HTTP. A transaction writes one key, over gRPC. */
  operation: z.enum(["write", "read", "mixed", "transaction"]),
  connections: z.number(),
  /** The number of requests that a connection sends before it waits for the first response. */
  pipeline: z.number(),
  valueBytes: z.number(),
  keys: z.number(),
  /** A Redis command instead of SET or GET. `__rand_int__` stands for the number of a key. */
  command: z.array(z.string()).optional(),
  /** Whether a few keys get most requests; needs HTTP. */
  isSkewed: z.boolean().optional(),
});
export type Load = Readonly<z.infer<typeof loadSchema>>;

export const shotSchema = z.object({
  load: loadSchema,
  /** `host:port`. For gRPC, several may be separated by commas. */
  address: z.string(),
  seconds: z.number().positive(),
  /** The expected speed, for clients that run for a number of requests. */
  requestsPerSecond: z.number().positive(),
  seed: z.number().int(),
  /** The index.js of the client for a queue, if the system is another build. */
  client: z.string().optional(),
});
/** One load for one address. */
export type Shot = Readonly<z.infer<typeof shotSchema>>;

const milliseconds = z.number().min(0);

export const outcomeSchema = z.object({
  requests: z.number().min(1),
  seconds: z.number().positive(),
  p50Ms: milliseconds,
  p99Ms: milliseconds,
  p999Ms: milliseconds,
  maxMs: milliseconds,
  /** The requests that were refused or got no response. */
  failed: z.number().min(0),
  /** The CPU time of the client, if the client is part of the product. */
  clientMicros: z.number().optional(),
});
export type Outcome = Readonly<z.infer<typeof outcomeSchema>>;

export const sampleSchema = outcomeSchema.extend({
  /** The CPU time of all processes of the system, with `clientMicros`. */
  cpuMicros: z.number().optional(),
  /** The CPU time of the leader's main thread, and of the busiest follower's. */
  leaderMicros: z.number().optional(),
  followerMicros: z.number().optional(),
  /** The flushes of the disk during the measurement, including those of other programs. */
  flushes: z.number().optional(),
});
export type Sample = Readonly<z.infer<typeof sampleSchema>>;
