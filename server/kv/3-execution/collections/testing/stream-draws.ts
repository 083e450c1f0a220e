/** Random operations on streams. Few keys, groups and consumers make the operations interact. */
import type { SeededRandom } from "../../../../../raft/index.ts";
import { pick } from "../../../../../raft/testing/dice.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";
import type {
  StreamChange,
  StreamPart,
  Trim,
} from "../../../2-commands/command/stream-operation.ts";
import { idAt, idBehind, LAST_ID, ZERO_ID } from "../../formats/stream-id.ts";
import { packFields } from "../../formats/stream-records.ts";

const KEYS = ["s", "t", "a"];
const GROUPS = ["g", "h"];
const CONSUMERS = ["x", "y", "z"];

export function drawOnStream(random: SeededRandom): Operation<string> {
  const key = pick(random, KEYS);
  const change = drawChange(random);
  const part = drawPart(random);
  const all = { by: "rank", first: 0, last: -1, reverse: false } as const;
  return pick<Operation<string>>(random, [
    ...Array<Operation<string>>(12).fill({ kind: "change-stream", key, change }),
    { kind: "read-stream", key, part },
    { kind: "elements", of: "stream", key, pick: all, shows: "all" },
    { kind: "copy", key, to: pick(random, KEYS), isReplacing: true },
    { kind: "delete", key, condition: { kind: "none" }, wantPrevious: false },
  ]);
}

function drawId(random: SeededRandom): string {
  const ms = 990 + random.below(60);
  return pick(random, [ZERO_ID, idAt(ms), idAt(ms), idBehind(idAt(ms)) ?? LAST_ID]);
}

function drawTrim(random: SeededRandom): Trim {
  const limit = pick(random, [0xffff_ffff, 2]);
  return pick<Trim>(random, [
    { by: "length", length: random.below(9), limit },
    { by: "id", id: drawId(random), limit },
  ]);
}

function drawChange(random: SeededRandom): StreamChange<string> {
  const group = pick(random, GROUPS);
  const consumer = pick(random, CONSUMERS);
  const ids = Array.from({ length: 1 + random.below(9) }, () => drawId(random));
  const [id = ZERO_ID, after = ZERO_ID] = ids;
  const limit = 1 + random.below(6);
  const flag = random.below(3) === 0;
  const claiming = { group, consumer, minIdleMs: random.below(40), onlyIds: flag };
  const adding = { does: "add", value: packFields(["f", id]), onlyExisting: false } as const;
  const place = { group, after: flag ? undefined : after, read: flag ? undefined : limit };
  const added = { ...adding, id: { kind: "now" }, trim: undefined } as const;
  const delivered = { does: "deliver", group, consumer, limit, isForgotten: flag } as const;
  return pick<StreamChange<string>>(random, [
    added,
    added,
    added,
    added,
    delivered,
    delivered,
    delivered,
    { ...adding, id: { kind: "exact", id }, trim: undefined },
    { ...adding, id: { kind: "next", id: idAt(1_000) }, trim: drawTrim(random) },
    { does: "trim", trim: drawTrim(random) },
    { does: "delete", ids },
    { does: "set-last", id, added: flag ? 500 : undefined, deleted: undefined },
    { does: "create-group", ...place, makesStream: flag },
    { does: "create-group", ...place, makesStream: true },
    { does: "set-group", ...place },
    { does: "delete-group", group },
    { does: "create-consumer", group, consumer },
    { does: "delete-consumer", group, consumer },
    { does: "deliver-again", group, consumer, after, limit },
    { does: "acknowledge", group, ids },
    { does: "acknowledge", group, ids },
    {
      does: "claim",
      ids,
      idleMs: limit,
      isForced: flag,
      ...claiming,
      deliveries: flag ? 3 : undefined,
      last: flag ? id : undefined,
    },
    { does: "claim-idle", first: after, limit, ...claiming },
  ]);
}

function drawPart(random: SeededRandom): StreamPart<string> {
  const group = pick(random, GROUPS);
  const consumer = pick(random, [undefined, ...CONSUMERS]);
  const first = drawId(random);
  const last = LAST_ID;
  const reverse = random.below(2) === 0;
  return pick<StreamPart<string>>(random, [
    { part: "state" },
    { part: "groups" },
    { part: "group", group },
    { part: "consumers", group },
    { part: "pending", group, consumer, first, last, reverse, limit: 4, until: 1_030 },
  ]);
}
