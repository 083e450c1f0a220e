/** What the clients of each node do: a part of the public contract (contract.ts). */
import {
  amount,
  type Infer,
  listOf,
  nullable,
  object,
  type Schema,
  text,
  whole,
} from "./schema.ts";

const sender = {
  /** http, redis or etcd. */
  protocol: text,
  /** With its port. */
  address: text,
  /** The name of the token; null without one. */
  token: nullable(text),
  /** What a Redis client has set with CLIENT SETNAME; otherwise empty. */
  name: text,
} as const;

const clientFields = {
  ...sender,
  ageMs: whole,
  requests: whole,
  /** null before the first one. */
  lastCommand: nullable(text),
  idleMs: whole,
} as const;
/** An open connection. */
export interface ConnectedClient extends Infer<typeof clientFields> {}
export const connectedClientSchema: Schema<ConnectedClient> = object(clientFields);

const slowFields = {
  ...sender,
  /** Increases by one with each entry of this process. */
  id: whole,
  /** When it was answered, in milliseconds since 1970. */
  time: whole,
  durationMs: amount,
  command: text,
  /** The first ones. Bytes that are no text are shown as \xHH. */
  keys: listOf(text),
} as const;
/** An entry of the slow log. It never contains values. */
export interface SlowRequest extends Infer<typeof slowFields> {}
export const slowRequestSchema: Schema<SlowRequest> = object(slowFields);

/** The requests of one command since the node started. */
const commandFields = {
  protocol: text,
  command: text,
  count: whole,
  errors: whole,
  /** 0 for a command that only waits, such as a watch. */
  meanMs: amount,
  p99Ms: amount,
} as const;

const activityFields = {
  connections: whole,
  /** The thousand that were active last. */
  clients: listOf(connectedClientSchema),
  /** The newest one first. */
  slow: listOf(slowRequestSchema),
  commands: listOf(object(commandFields)),
} as const;
export interface NodeActivity extends Infer<typeof activityFields> {}
export const nodeActivitySchema: Schema<NodeActivity> = object(activityFields);

const nodeFields = {
  nodeId: whole,
  /** null if the node did not tell; `reason` says why. */
  activity: nullable(nodeActivitySchema),
  reason: nullable(text),
} as const;
export interface NodeClients extends Infer<typeof nodeFields> {}
export const nodeClientsSchema: Schema<NodeClients> = object(nodeFields);
export const clientsResponseSchema = object({ nodes: listOf(nodeClientsSchema) });
