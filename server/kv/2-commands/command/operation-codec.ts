/**
 * The format of operations:
 *
 *     code 1 | flags 1 | the fields of its kind (operation-encodings.ts)
 */
import { featuresAt } from "../../../platform/features.ts";
import type { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import { CaseTable, type Format, formatOfCase } from "../../1-store/bytes/format.ts";
import { unsupportedCommand } from "../../1-store/errors.ts";
import { namesLane } from "./job-lane.ts";
import type { Operation } from "./operation.ts";
import { isLaneChange } from "./queue-operation.ts";
import { type FlaggedFormat, hasDeadline } from "./value-codec.ts";

const KINDS = new CaseTable(
  Object.entries(ENCODINGS).map(([name, { code, level, format }]) => {
    const own = formatOfCase<Operation, FieldReader, FieldWriter>("kind", name, format);
    const { flagsOf, write, read }: FlaggedFormat<Operation> = { flagsOf: () => 0, ...own };
    return { name, code, level, flagsOf, write, read };
  }),
);

import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import { ENCODINGS, LEVEL_FLAGS } from "./operation-encodings.ts";

export function levelFlagOf(operation: Operation<Bytes>): number {
  if (operation.kind === "put" && (operation.withCollections || operation.keepsExpiry))
    return LEVEL_FLAGS[13] | (hasDate(operation) ? LEVEL_FLAGS[6] : 0);
  // The flag of level 6 also tells a leader that the command may have dates (dates.ts).
  if (hasDate(operation)) return LEVEL_FLAGS[6] | (isOfFields(operation) ? LEVEL_FLAGS[12] : 0);
  if (operation.kind === "get" && operation.part !== undefined) return LEVEL_FLAGS[8];
  if ("onlyLength" in operation && operation.onlyLength === true) return LEVEL_FLAGS[8];
  if (operation.kind === "change-stream") {
    if (operation.change.does === "set-pending") return LEVEL_FLAGS[6];
    if (operation.change.does === "set-deadline") return LEVEL_FLAGS[7];
    if (operation.change.does === "set-date") return LEVEL_FLAGS[14];
  }
  if (operation.kind === "change-queue") {
    const { does } = operation.change;
    if (does === "fail" || does === "move-jobs") return LEVEL_FLAGS[8];
    if (does === "promote") return LEVEL_FLAGS[9];
    if (does === "postpone") return LEVEL_FLAGS[12];
    if (does === "tidy" || does === "rerun" || does === "set-origins") return LEVEL_FLAGS[14];
    if (does === "swap-limits") return LEVEL_FLAGS[14];
    if (isLaneChange(operation.change)) return LEVEL_FLAGS[13];
    if (does === "add" && namesLane(operation.change.value)) return LEVEL_FLAGS[13];
  }
  if (operation.kind === "add-job" && namesLane(operation.value)) return LEVEL_FLAGS[13];
  // A release without collections would ignore this field.
  const isWider = operation.kind === "delete-range" && operation.withCollections === true;
  return LEVEL_FLAGS[isWider ? 5 : ENCODINGS[operation.kind].level];
}

function hasDate(operation: Operation<Bytes>): boolean {
  if ("expiry" in operation) return hasDeadline(operation.expiry);
  return "fields" in operation && operation.fields.some(({ expiry }) => hasDeadline(expiry));
}

function isOfFields({ kind }: Operation<Bytes>): boolean {
  return kind === "set-fields" || kind === "expire-fields";
}

export const OPERATION: Format<Operation> = {
  write(writer, operation) {
    const { code, flagsOf, write } = KINDS.named(operation.kind);
    writer.u8(code);
    writer.u8(flagsOf(operation));
    write(writer, operation);
  },
  read(reader) {
    const code = reader.u8();
    const found = KINDS.byCode[code];
    if (found === undefined) throw unsupportedCommand("operation", code);
    const flags = reader.u8();
    // Level 3 ignores unknown flags. In later operations, a flag may announce unknown fields.
    if (flags !== 0 && featuresAt(found.level).hasStrictOperations)
      throw unsupportedCommand("flags", flags);
    return found.read(reader, flags);
  },
};
