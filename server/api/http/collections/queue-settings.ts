/** The limits and pauses of a queue, as an export shows them and an import sets them. */
import type { QueueSetting } from "../../../../clients/contract.ts";
import { LIMITS } from "../../../../clients/contract.ts";
import type {
  ByteString,
  Clocks,
  LaneSettings,
  QueueChange,
  QueueSettings,
} from "../../../kv/index.ts";
import { bytesOf, textOf } from "../../../kv/utf8.ts";
import { holdJson } from "../../queue-list.ts";
import { limitsChange, limitsJson } from "../queues/limits-json.ts";
import { A_GROUP, isGroupName } from "../queues/queue-queries.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

/** Returns nothing without a limit or a pause. */
export function jsonSettings(
  settings: QueueSettings | LaneSettings,
  clocks: Clocks,
): readonly QueueSetting[] {
  const isLane = "name" in settings;
  const shown = {
    ...limitsJson(settings.limits),
    eachGroup: isLane ? undefined : limitsJson(settings.eachLane),
    ...holdJson({ clocks }, undefined, settings.pausedUntil),
  };
  if (Object.values(shown).every((part) => part === undefined)) return [];
  return [isLane ? { group: textOf(settings.name), ...shown } : shown];
}

export function changesOfSetting({
  group,
  paused,
  resumesInMs,
  ...limits
}: QueueSetting): readonly QueueChange<ByteString>[] | RequestRefusal {
  const lane = group === undefined ? undefined : bytesOf(group);
  if (lane !== undefined && (!isGroupName(lane) || textOf(lane) !== group))
    return badRequest(`In limits, a group ${A_GROUP}.`);
  if (resumesInMs !== undefined && (!paused || resumesInMs < 0 || resumesInMs > LIMITS.ttlMsMax))
    return badRequest("resumesInMs needs paused, and cannot be negative or above 100 years.");
  const change = limitsChange(Buffer.from(JSON.stringify(limits)), lane);
  if (change instanceof RequestRefusal) return change;
  return paused ? [change, { does: "pause", lane, forMs: resumesInMs }] : [change];
}
