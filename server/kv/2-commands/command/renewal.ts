/**
 * Recognises the commands that only renew a lease, a lock or the claims of jobs. Their holders lose
 * something by waiting, so a leader lets these commands pass the others.
 *
 * A new expiry for a key is no renewal: caches and rate limiters set one with every request.
 */
import type { Int64 } from "../../../../storage/index.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { contentOf } from "./envelope.ts";
import type { Operation } from "./operation.ts";
import { decodeWideCommand, mayRenew, type WideCommand } from "./wide-command.ts";

/** Enough for the receipts of as many jobs as one request may name. */
const RENEWAL_BYTES_MAX = 4 * 1024;

/** What a command renews. A queue stands for the claims of its jobs. */
export type Renewed =
  | { readonly kind: "lease"; readonly lease: Int64 }
  | { readonly kind: "lock"; readonly name: ByteString }
  | { readonly kind: "queue"; readonly key: ByteRange };

interface Renewal extends Pick<WideCommand, "author" | "lock"> {
  readonly renewed: Renewed;
}

export function isRenewal(command: Uint8Array): boolean {
  return decodeRenewal(command) !== undefined;
}

/** The command must be a supported one. Writes of values and large commands are not decoded. */
export function decodeRenewal(command: Uint8Array): Renewal | undefined {
  if (command.length > RENEWAL_BYTES_MAX || !mayRenew(command)) return undefined;
  const decoded = decodeWideCommand(contentOf(command));
  if (decoded === undefined) return undefined;
  const renewed = renewedBy(decoded);
  return renewed && { renewed, author: decoded.author, lock: decoded.lock };
}

function renewedBy(command: WideCommand): Renewed | undefined {
  switch (command.kind) {
    case "lease":
    case "coordination": {
      const { request } = command;
      if (request.kind === "lock-renew") return { kind: "lock", name: request.name };
      const renewsLease = request.kind === "renew" || request.kind === "lease-renew";
      return renewsLease ? { kind: "lease", lease: request.lease } : undefined;
    }
    case "operation":
      return renewedQueueOf(command.operation);
    case "transaction": {
      const { compares, whenMet } = command.transaction;
      return compares.length === 0 && whenMet.length === 1 ? renewedQueueOf(whenMet[0]) : undefined;
    }
    default:
      return undefined;
  }
}

function renewedQueueOf(operation: Operation | undefined): Renewed | undefined {
  if (operation?.kind !== "change-queue" && operation?.kind !== "change-stream") return undefined;
  const renews =
    operation.kind === "change-queue"
      ? operation.change.does === "renew"
      : // A job without a receipt is renewed by a claim that delivers nothing.
        operation.change.does === "claim" && operation.change.onlyIds;
  return renews ? { kind: "queue", key: operation.key } : undefined;
}
