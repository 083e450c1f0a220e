/**
 * A state machine of your own, replicated: the log, elections, snapshots, repair and membership of
 * the key-value store around another state.
 *
 *     const items = [];
 *     const queue = createReplica({
 *       id: 1,
 *       machine: {
 *         apply: ({ push }) => (push === undefined ? items.shift() : items.push(push)),
 *         save: () => items,
 *         load: (saved) => items.splice(0, items.length, ...saved),
 *       },
 *     });
 *     await queue.call({ push: "first" });
 *
 * A call is carried out once, over lost answers and dead leaders, or says that it may have been.
 */
import { OptionCheck } from "../../../../clients/encoding/option-check.ts";
import { KvStateMachine } from "../../../kv/index.ts";
import { randomIdentifier, serveMachine } from "../../member-mode.ts";
import type { Serve } from "../../mode.ts";
import { checkOptions, EmbeddedMember } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { Caller } from "./caller.ts";
import { DeferredMachine } from "./deferred-machine.ts";
import { exactJson } from "./exact-json.ts";
import { HostedMachine } from "./hosted-machine.ts";
import type { Machine } from "./machine.ts";

export { MachineError, ReplicaError } from "./errors.ts";
export type { Applied, Machine } from "./machine.ts";

export interface ReplicaOptions<Command, Result> extends MemberOptions {
  readonly machine: Machine<Command, Result>;
}

export interface ReplicaStatus {
  readonly role: "leader" | "follower" | "candidate" | "pre-candidate" | "learner";
  readonly term: number;
  /** 0 if it is unknown. */
  readonly leaderId: number;
  /** The last log index that this node has applied. */
  readonly lastApplied: number;
}

export interface Replica<Command, Result> {
  /**
   * Applies the command on every member, and returns its answer. Works on any member. Rejects with
   * a MachineError if the machine threw or returned no JSON, and with a ReplicaError if there was
   * no answer in time (10 seconds by default).
   */
  call(command: Command, options?: { readonly timeoutMs?: number }): Promise<Result>;
  /**
   * Runs `look` once this member has applied everything that was answered before. Its result must
   * not change with the state.
   */
  read<Seen>(look: () => Seen, options?: { readonly timeoutMs?: number }): Promise<Seen>;
  /** Resolves once calls can be expected to succeed; rejects if the node cannot start. */
  ready(): Promise<void>;
  status(): Promise<ReplicaStatus>;
  /** Transfers leadership, finishes pending calls, and closes the port and the directory. */
  close(): Promise<void>;
}

const TIMEOUT_MS = 10_000;
const CALL = new OptionCheck<{ readonly timeoutMs?: number }>(
  { timeoutMs: { what: "a number", accepts: (value) => typeof value === "number" } },
  "exact",
);
/** A different cluster name, so that these nodes never join a key-value store. */
const TOKEN = "raft-kv/replica";

/** Starts at once. Calls wait until the node serves them. */
export function createReplica<Command, Result>(
  options: ReplicaOptions<Command, Result>,
): Replica<Command, Result> {
  checkOptions("createReplica", options, "machine");
  // There is no port for clients, so nobody could finish an upgrade by hand.
  const settings = { token: TOKEN, autoUpgrade: true, ...options.settings };
  const machine = new DeferredMachine(options.machine);
  const serve: Serve = (context, storage, _store, ends) =>
    serveMachine(context, storage, ends, {
      machine: new HostedMachine(machine),
      // No protocol reads keys here.
      store: new KvStateMachine(),
    });
  const onListening = (): void => machine.resume();
  const member = new EmbeddedMember({ ...options, settings }, { serve, onListening });
  const starting = member.server.then(({ gateway }) => {
    return { gateway, caller: new Caller(randomIdentifier(), gateway, member.clock) };
  });
  // The error was logged, and callers get it.
  starting.catch(() => {});
  return {
    call: async (command, given = {}) => {
      const { timeoutMs = TIMEOUT_MS } = CALL.check(given, "call");
      const json = exactJson("the command", command);
      return (await (await starting).caller.call(json, timeoutMs)) as Result;
    },
    read: async (look, given = {}) => {
      const { timeoutMs = TIMEOUT_MS } = CALL.check(given, "read");
      return (await starting).caller.read(look, timeoutMs);
    },
    ready: () => member.ready(),
    status: async () => {
      const { role, term, leaderId, lastApplied } = (await starting).gateway().status();
      return { role, term, leaderId, lastApplied };
    },
    close: () => member.close(),
  };
}
