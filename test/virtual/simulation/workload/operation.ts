/** The intents of clients, and the state of each attempt to execute one. */
import type { Coordination } from "../../../../server/kv/2-commands/command/coordination.ts";
import type { LeaseRequest } from "../../../../server/kv/2-commands/command/lease-request.ts";
import type { NestedTransaction } from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type {
  LockGuard,
  Operation,
  Run,
  Transaction,
} from "../../../../server/kv/2-commands/command/operation.ts";
import type { RequestKey } from "../../../../server/kv/2-commands/command/request-key.ts";
import type { SystemWrite } from "../../../../server/kv/2-commands/command/system-write.ts";
import type { PlainCondition, SessionStamp } from "../../../../server/kv/index.ts";

/** The meaning of a command. */
export type Intent =
  | {
      readonly kind: "put";
      readonly key: string;
      readonly value: string;
      /** Without it, the value is text. */
      readonly type?: "json";
      readonly condition: PlainCondition;
      readonly wantPrevious: boolean;
      readonly stamp: SessionStamp | undefined;
    }
  | {
      readonly kind: "delete";
      readonly key: string;
      readonly condition: PlainCondition;
      readonly wantPrevious: boolean;
      readonly stamp: SessionStamp | undefined;
    }
  | {
      readonly kind: "operation";
      readonly operation: Operation<string>;
      readonly stamp: SessionStamp | undefined;
      /** The write is only executed if this lock is held. */
      readonly lock?: LockGuard<string> | undefined;
      readonly requestKey?: RequestKey | undefined;
    }
  | {
      readonly kind: "transaction";
      readonly transaction: Transaction<string>;
      readonly stamp: SessionStamp | undefined;
      readonly lock?: LockGuard<string> | undefined;
      readonly requestKey?: RequestKey | undefined;
    }
  | { readonly kind: "nested"; readonly transaction: NestedTransaction<string> }
  /** The commands that a Redis connection sends together. */
  | {
      readonly kind: "run";
      readonly run: Run<string>;
      readonly requestKey?: RequestKey | undefined;
    }
  | { readonly kind: "coordination"; readonly request: Coordination }
  | { readonly kind: "lease"; readonly request: LeaseRequest }
  /** A client needs no older revisions. */
  | { readonly kind: "compact-before"; readonly revision: number }
  /** Ensures that a write with this key that has not been executed yet never will be. */
  | { readonly kind: "settle"; readonly requestKey: RequestKey }
  | { readonly kind: "system"; readonly write: SystemWrite }
  | { readonly kind: "open-session" }
  | { readonly kind: "close-session"; readonly session: string };

/**
 * One submitted command. The command contains the attempt's id, so that the log shows its origin.
 */
export interface Attempt {
  readonly id: number;
  readonly intent: Intent;
  /** The number of the client's token; 0 if it has none. */
  readonly author: number;
  /** The latest point that any client had seen when the operation began. */
  readonly floor: number;
  outcome: "pending" | "applied" | "not-applied" | "unknown";
  /** The log index of the command; 0 if it is not in the log yet. */
  index: number;
  /** The position of the command in that entry. */
  ordinal: number;
}

/**
 * Returns a text that is equal for intents that must have the same answer under the same sequence.
 */
export function bodyOf(intent: Intent): string {
  switch (intent.kind) {
    case "put":
    case "delete": {
      const { kind, key, condition } = intent;
      const revision = condition.kind === "revision" ? condition.revision : 0;
      const value = kind === "put" ? intent.value : "";
      return `${kind} ${key} ${condition.kind} ${revision} ${value}`;
    }
    case "operation":
      return jsonOf(intent.operation);
    case "transaction":
    case "nested":
      return jsonOf(intent.transaction);
    case "run":
      return jsonOf(intent.run);
    case "coordination":
    case "lease":
      return jsonOf(intent.request);
    case "settle":
      return jsonOf(intent.requestKey);
    case "system":
      return jsonOf(intent.write);
    case "compact-before":
      return `compact before ${intent.revision}`;
    case "open-session":
      return "open-session";
    case "close-session":
      return `close-session ${intent.session}`;
  }
}

/** Formats values that may contain integers too large for JSON.stringify. */
export function jsonOf(value: unknown): string {
  return JSON.stringify(value, (_key, part: unknown) =>
    typeof part === "bigint" ? `${part}n` : part,
  );
}
