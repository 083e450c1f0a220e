/** Compact: makes what was overwritten before a revision unreadable, on all nodes. */
import { encodeCompactBefore } from "../../../kv/index.ts";
import type { Identity } from "../identity.ts";
import type { Respond } from "../method.ts";
import { COMPACTED, Status } from "../status.ts";
import type { CompactionRequest, HeaderOnly } from "../wire/kv-messages.ts";
import { submit, type Writer } from "./submit.ts";

export function compact(
  identity: Identity,
  writer: Writer,
  { revision }: CompactionRequest,
  answer: Respond<HeaderOnly>,
): void {
  // Everything before the first revision is compacted from the beginning.
  if (revision <= 0) {
    answer(COMPACTED);
    return;
  }
  submit(writer, encodeCompactBefore(revision), (result) => {
    answer(result instanceof Status ? result : { header: identity.header() });
  });
}
