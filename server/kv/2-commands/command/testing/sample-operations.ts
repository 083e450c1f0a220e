/** Random operations of the feature levels 3 and 5, with every field in every form. */
import { idAt } from "../../../3-execution/formats/stream-id.ts";
import { packFields } from "../../../3-execution/formats/stream-records.ts";
import type { Samples } from "../../../testing/samples.ts";
import type { Amount, ElementPick } from "../collection-operation.ts";
import type { Condition, Expiry, Operation, Range } from "../operation.ts";
import type { NewId, StreamChange, StreamPart, Trim } from "../stream-operation.ts";

export function sampleKey(s: Samples): string {
  return s.of("a", "b", "hash", "set", "sorted-set", "list", "stream", "\0\xff");
}

export function sampleRange(s: Samples): Range<string> {
  return { start: s.of("", sampleKey(s)), end: s.maybe(sampleKey(s)) };
}

export function sampleOnValue(s: Samples): Operation<string> {
  const key = sampleKey(s);
  const value = s.text();
  const wantPrevious = s.flag();
  const type = s.of("json", "text", "binary");
  const condition = s.of<Condition[]>(
    { kind: "none" },
    { kind: s.of("none", "exists", "absent") },
    { kind: "revision", revision: s.uint() },
    { kind: "value", value: s.text() },
  );
  const expiry = s.of<Expiry[]>(
    { kind: s.of("none", "keep") },
    { kind: "ttl", ttlMs: s.uint() },
    { kind: "lease", lease: s.uint() },
  );
  const when = s.of("always", "unset", "set", "later", "earlier", "set-earlier");
  return s.of<Operation<string>[]>(
    { kind: "put", key, value, type, condition, expiry, wantPrevious },
    { kind: "delete", key, condition, wantPrevious },
    { kind: s.of("range", "delete-range"), ...sampleRange(s), limit: s.u32() },
    { kind: "get", key },
    { kind: "add", key, by: s.of(1n, -7n, 2n ** 63n - 1n) },
    { kind: "append", key, value },
    { kind: "add-decimal", key, by: value },
    { kind: "set-range", key, offset: s.of(0, 3, 300, 2 ** 32 - 1), value },
    { kind: "set-bit", key, offset: s.of(0, 3, 300, 2 ** 32 - 1), bit: s.of(0, 1) },
    { kind: "set-expiry", key, expiry, when },
    { kind: s.of("copy", "rename"), key, to: sampleKey(s), isReplacing: s.flag() },
  );
}

export function sampleOperation(s: Samples): Operation<string> {
  return s.of(sampleOnValue, sampleOnCollection, sampleOnList, sampleOnStream)(s);
}

/** Most operations name the key that has their kind of collection. */
function keyFor(s: Samples, kind: string): string {
  return s.below(6) === 0 ? sampleKey(s) : kind;
}

function sampleOnCollection(s: Samples): Operation<string> {
  const of = s.of("hash", "set", "sorted-set", "list", "stream");
  const key = keyFor(s, of);
  const name = s.text();
  const pick = samplePick(s);
  const shows = s.of("all", "names", "count");
  const when = s.of("always", "absent", "present");
  const than = s.of("any", "any", "any", "greater", "less");
  const elements = s.some(() => ({ name: s.text(), value: s.text(), score: s.uint() / 4 }));
  const by = s.of<Amount<string>[]>(
    { kind: "integer", amount: s.of(1n, -(2n ** 63n)) },
    { kind: "decimal", amount: s.text() },
    { kind: "score", amount: s.of(-0.5, Infinity) },
  );
  return s.of<Operation<string>[]>(
    { kind: "elements", key, of: s.of(of, of, "members"), pick, shows },
    { kind: "rank", key, of, name, reverse: s.flag() },
    { kind: "describe", key },
    { kind: "set-elements", key, of, when, than, elements },
    { kind: "set-elements", key, of, when, than, elements, replaces: s.flag() },
    { kind: "add-to-element", key, of, when, than, name, by },
    { kind: "take", key, of, pick, shows, isWhole: s.maybe(s.flag()) },
    {
      kind: "delete-range",
      ...sampleRange(s),
      limit: s.below(2),
      withCollections: s.flag() || undefined,
    },
  );
}

function samplePick(s: Samples): ElementPick<string> {
  const isMinOpen = s.flag();
  const isMaxOpen = s.flag();
  const reverse = s.flag();
  const slice = { isMinOpen, isMaxOpen, reverse, offset: s.u32(), limit: s.u32() };
  return s.of<ElementPick<string>[]>(
    { by: "name", names: s.some(() => s.text()) },
    { by: "rank", first: s.uint() - 2, last: s.uint() - 2, reverse },
    { by: "after", name: s.maybe(s.text()), limit: s.u32() },
    { by: "random", seed: s.u32(), count: s.below(300), isDistinct: s.flag() },
    { by: "score", min: s.of(-Infinity, 0.5), max: s.uint(), ...slice },
    { by: "lex", min: s.maybe(s.text()), max: s.maybe(s.text()), ...slice },
  );
}

function sampleOnList(s: Samples): Operation<string> {
  const key = keyFor(s, "list");
  const value = s.text();
  const end = s.of("first", "last");
  return s.of<Operation<string>[]>(
    { kind: "push", key, end, values: s.some(() => s.text(), 9), onlyExisting: s.flag() },
    { kind: "move-item", key, from: s.of("first", "last"), to: keyFor(s, "list"), end },
    { kind: "set-item", key, rank: s.uint() - 2, value },
    { kind: "insert-item", key, pivot: s.text(), value, isBefore: s.flag() },
    { kind: "remove-items", key, value, count: s.uint() - 2 },
    { kind: "trim", key, first: s.below(3), last: s.uint() - 3 },
  );
}

function sampleOnStream(s: Samples): Operation<string> {
  const key = keyFor(s, "stream");
  const group = s.of("g", "");
  const consumer = s.maybe(s.text());
  const ends = { first: idAt(s.uint()), last: idAt(s.uint()), reverse: s.flag() };
  const part = s.of<StreamPart<string>[]>(
    { part: s.of("state", "groups") },
    { part: s.of("group", "consumers"), group },
    { part: "pending", group, consumer, ...ends, limit: s.u32(), until: s.uint() },
  );
  if (s.below(4) === 0) return { kind: "read-stream", key, part };
  const at = s.maybe({ time: s.uint(), wallMs: s.uint() });
  return { kind: "change-stream", key, at, change: sampleChange(s, group) };
}

function sampleChange(s: Samples, group: string): StreamChange<string> {
  const drawId = (): string => idAt(s.uint());
  const id = drawId();
  const ids = s.some(drawId);
  const limit = s.u32();
  const consumer = s.text();
  const newId = s.of<NewId[]>({ kind: "now" }, { kind: s.of("next", "exact"), id });
  const trim = s.of<Trim[]>({ by: "length", length: s.uint(), limit }, { by: "id", id, limit });
  const place = { group, after: s.maybe(id), read: s.maybe(s.uint()) };
  const claiming = { group, consumer, minIdleMs: s.uint(), onlyIds: s.flag() };
  const claimed = { idleMs: s.uint(), deliveries: s.maybe(s.u32()), isForced: s.flag() };
  const value = packFields([s.text(), s.text()]);
  return s.of<StreamChange<string>[]>(
    { does: "add", id: newId, value, onlyExisting: s.flag(), trim: s.maybe(trim) },
    { does: "add", id: { kind: "now" }, value, onlyExisting: false, trim: undefined },
    { does: "trim", trim },
    { does: "delete", ids },
    { does: "set-last", id, added: s.maybe(s.uint()), deleted: s.maybe(drawId()) },
    { does: "create-group", ...place, makesStream: s.flag() },
    { does: "set-group", ...place },
    { does: "delete-group", group },
    { does: s.of("create-consumer", "delete-consumer"), group, consumer },
    { does: "deliver", group, consumer, limit, isForgotten: s.flag() },
    { does: "deliver-again", group, consumer, after: id, limit },
    { does: "acknowledge", group, ids },
    { does: "claim", ...claiming, ids, ...claimed, last: s.maybe(id) },
    { does: "claim-idle", ...claiming, first: id, limit },
  );
}
