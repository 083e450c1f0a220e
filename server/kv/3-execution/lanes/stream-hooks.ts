/** What the operations on streams may do to a queue with lanes, limits or a pause. */
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type {
  EntryId,
  StreamChange,
  StreamTime,
} from "../../2-commands/command/stream-operation.ts";
import { QUEUE_GROUP } from "../formats/job-state.ts";
import { queueGroupOf } from "../formats/stream-key.ts";
import type { Executed } from "../streams/executed.ts";
import { storedDelivery } from "../streams/open-group.ts";
import type { OpenStream } from "../streams/open-stream.ts";
import { OpenLanes } from "./open-lanes.ts";

type Change = StreamChange<ByteRange>;

/** Whether a change of the group `workers` delivers jobs past the limits, or loses the index. */
const BYPASSES: Readonly<Record<Extract<Change, { readonly group: unknown }>["does"], boolean>> = {
  "create-group": false,
  "create-consumer": false,
  acknowledge: false,
  "set-pending": false,
  "set-deadline": false,
  "set-date": false,
  "set-group": true,
  "delete-group": true,
  "delete-consumer": true,
  deliver: true,
  "deliver-again": true,
  claim: true,
  "claim-idle": true,
};

export function bypassesLanes(change: Change): boolean {
  return "group" in change && BYPASSES[change.does] && textOf(change.group) === QUEUE_GROUP;
}

export function lanesOf(stream: OpenStream, revision: number, now: StreamTime) {
  const state = stream.state.hasLanes ? queueGroupOf(stream.elements, stream.id) : undefined;
  if (state === undefined) return undefined;
  // The operation opens the group itself, so a second OpenGroup would remember old deliveries.
  const deliveryOf = (entry: EntryId) => storedDelivery(stream, state.number, entry);
  return new OpenLanes(stream, { state, deliveryOf }, revision, now);
}

/** Executes a change of a consumer group, and keeps the index right. */
export function changeGroup(
  stream: OpenStream,
  lanes: OpenLanes,
  change: Extract<Change, { readonly group: unknown }>,
  execute: () => Executed,
): Executed {
  if (textOf(change.group) !== QUEUE_GROUP) return execute();
  if ("id" in change) return lanes.around([change.id], execute);
  if (change.does !== "acknowledge") return execute();
  const stateOf = (id: string) => lanes.placeOf(id)?.state;
  // Acknowledging an entry that is not pending changes nothing, and so must write nothing.
  const pending = change.ids.filter((id) => (stateOf(id) ?? "new") !== "new");
  const started = pending.filter((id) => stateOf(id) !== "delayed");
  const freed = change.ids.filter((id) => lanes.freeSlot(id));
  return lanes.around(pending, () => {
    const executed = execute();
    // Turns start jobs ahead of the group's last id, which would now count as new again.
    for (const id of started) if (lanes.hasIndex && stateOf(id) === "new") stream.deleteEntry(id);
    return freed.length > 0 ? { ...executed, isChanged: true } : executed;
  });
}
