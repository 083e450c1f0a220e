/**
 * The log checks each operation of a transaction against the state before the first operation. So a
 * transaction that adds several groups, consumers or entries to a stream may meet a limit of the
 * stream half-way, and the log then executes the remaining operations. The meaning of such entries
 * is frozen, so the leader makes a dry run first (dry-run-rules.ts).
 */

import { textOf } from "../../1-store/bytes/byte-range.ts";
import type { Operation, Transaction } from "../../2-commands/command/operation.ts";
import { LAST_IDS } from "../../3-execution/formats/stream-id.ts";
import type { KvReader } from "../reader/reader.ts";

export function mayMeetStreamLimit({ whenMet }: Transaction, reader: KvReader): boolean {
  const creating = whenMet.filter(createsInStream).length;
  const [first, second] = whenMet.filter((one) => one.kind === "change-stream").filter(isAdding);
  if (creating > 1 || first === undefined || second === undefined) return creating > 1;
  const key = textOf(first.key);
  const view = reader.withCollections.view();
  if (view.get(key)?.collection?.kind !== "stream") return false;
  return view.stream(key)?.last.startsWith(LAST_IDS) === true;
}

const CREATING: ReadonlySet<string> = new Set([
  "create-group",
  "create-consumer",
  "set-pending",
  "set-deadline",
  "set-date",
]);

function createsInStream(operation: Operation): boolean {
  if (operation.kind !== "change-stream") return false;
  const { does } = operation.change;
  return CREATING.has(does);
}

function isAdding({ change }: Extract<Operation, { readonly kind: "change-stream" }>): boolean {
  return change.does === "add";
}
