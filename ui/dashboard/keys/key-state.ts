/** What a key holds, and the changes that concern a key as a whole. */
import type { JsonDescription } from "../../../clients/contract.ts";
import { isRefused, type Refused } from "../api.ts";
import type { ByteString } from "../bytes.ts";
import { wallMs } from "../clock.ts";
import type { Once } from "../once.ts";
import type { Conflict } from "../outcome.ts";
import { bytesText, dateText, grouped } from "../words.ts";
import { type Change, OUTDATED, type Outcome } from "../writing.ts";
import { describe, setExpiry } from "./elements.ts";
import { countText, expiryText, typeText } from "./facts.ts";
import { deleteKey, readValue, type Value, type Written, writeValue } from "./record.ts";
import { linesOf } from "./value-view.ts";

interface Existing {
  readonly about: JsonDescription;
  readonly revision: number;
  /** True without a leader: then this is the node's own data. */
  readonly isStale: boolean;
  /** When the key expires, on this machine's clock. The time left differs in every read. */
  readonly endsAt: number | undefined;
}

export type KeyState =
  | { readonly kind: "absent"; readonly revision: 0 }
  | (Existing & { readonly kind: "value"; readonly value: Value })
  | (Existing & { readonly kind: "collection" });

export const ABSENT: KeyState = { kind: "absent", revision: 0 };

/** Reads a value only if it is new, because a read counts as a hit and delays an eviction. */
export async function readKey(key: ByteString, last?: KeyState): Promise<KeyState | Refused> {
  const found = await describe(key);
  if (isRefused(found)) return found;
  const { about, isStale } = found;
  if (about === undefined) return ABSENT;
  const { revision, ttlMs } = about;
  const facts = { about, isStale, endsAt: ttlMs === undefined ? undefined : wallMs() + ttlMs };
  if (about.length !== undefined) return { kind: "collection", ...facts, revision };
  if (last?.kind === "value" && last.revision === revision) return { ...last, ...facts };
  const value = await readValue(key);
  if (isRefused(value)) return value.status === 404 ? ABSENT : value;
  return { kind: "value", ...facts, revision: value.revision, value };
}

/** A value keeps its expiry or its lease, unless `written` has a `ttl`. */
export function valueChange(
  key: ByteString,
  seen: KeyState,
  written: () => Omit<Written, "revision">,
  mine: () => string | undefined,
): Change<KeyState> {
  return {
    seen,
    read: () => readKey(key),
    isSame: (one, other) => one.kind === "absent" && other.kind === "absent",
    write: ({ revision }, once) => writeValue(once, key, { ...written(), revision }),
    force: (_, once) => writeValue(once, key, { ...written(), revision: "any" }),
    explain: (present) => {
      if (present.kind === "absent") {
        return { text: GONE, insist: "Create it again, without an expiry" };
      }
      if (present.kind === "collection") {
        return { text: `This key is a ${typeText(present.about)}, which a value cannot replace.` };
      }
      const insist = `Write mine over ${grouped(present.revision)}`;
      const conflict = conflictOf(seen, present, insist);
      const { ttl } = written();
      // Without a `ttl`, the write keeps the present expiry or lease.
      if (ttl === undefined)
        return { ...conflict, mine: withEnd(mine(), changedEnds(seen, present)?.present) };
      const theirs = endText(present);
      const own = ttl === null ? NO_END : `expires in ${ttl}`;
      if (theirs === own) return { ...conflict, mine: mine() };
      return {
        ...conflict,
        present: withEnd(textOf(present), theirs),
        mine: withEnd(mine(), own),
        // A file has no text to compare, so the button names the new end, too.
        insist: `${insist}, ${ttl === null ? "never to expire" : `to expire in ${ttl}`}`,
      };
    },
  };
}

export function keyDeletion(key: ByteString, seen: KeyState): Change<KeyState> {
  return {
    seen,
    read: () => readKey(key),
    write: ({ revision, kind }, once) => deleteKey(once, key, revision, kind === "collection"),
    force: ({ kind }, once) => deleteKey(once, key, "any", kind === "collection"),
    explain: (present) => conflictOf(seen, present, "Delete it anyway"),
  };
}

/** `ttl` is a time with a unit, or null to remove the expiry of a value. */
export function expiryChange(
  key: ByteString,
  seen: KeyState,
  ttl: string | null,
): Change<KeyState> {
  const write = async (state: KeyState, once: Once, isForced = false): Promise<Outcome> => {
    const { revision } = state;
    // The API sets the expiry of a value only with the value, so the same bytes are written again.
    if (state.kind === "value") {
      return writeValue(once, key, {
        body: state.value.bytes,
        type: state.value.type,
        revision,
        ttl,
      });
    }
    if (state.kind === "absent" || ttl === null) return OUTDATED;
    return setExpiry(once, key, state.about, ttl, isForced ? "any" : revision);
  };
  return {
    seen,
    read: () => readKey(key),
    write,
    force: async (_, once) => {
      const present = await readKey(key);
      return isRefused(present) ? present : write(present, once, true);
    },
    explain: (present) => conflictOf(seen, present, "Change the expiry anyway"),
  };
}

const NO_END = "no expiry";
const GONE = "The key has expired or was deleted.";

function conflictOf(seen: KeyState, present: KeyState, insist: string): Conflict {
  if (present.kind === "absent") return { text: GONE };
  const what = seen.kind === "absent" ? "This key exists already." : "Someone else wrote first.";
  const text = `${what} The key is at revision ${grouped(present.revision)} now.`;
  const ends = changedEnds(seen, present);
  const before = withEnd(textOf(seen), ends?.seen);
  return { text, seen: before, present: withEnd(textOf(present), ends?.present), insist };
}

/** Two reads of one deadline differ by the times that their answers took. */
const DEADLINE_JITTER_MS = 2_000;

/** Describes how both states end, unless their expiry and their lease are the same. */
function changedEnds(
  seen: KeyState,
  present: KeyState,
): { readonly seen: string; readonly present: string } | undefined {
  if (seen.kind === "absent" || present.kind === "absent") return undefined;
  const ends = { seen: endText(seen), present: endText(present) };
  const isNear = Math.abs((seen.endsAt ?? 0) - (present.endsAt ?? 0)) < DEADLINE_JITTER_MS;
  const isSame = isLeased(seen) || isLeased(present) ? ends.seen === ends.present : isNear;
  return isSame ? undefined : ends;
}

function isLeased({ about }: Existing): boolean {
  return (about.leaseId ?? about.lease) !== undefined;
}

function endText(state: Existing): string {
  if (isLeased(state)) return expiryText(state.about);
  return state.endsAt === undefined ? NO_END : `expires ${dateText(new Date(state.endsAt))}`;
}

function withEnd(text: string | undefined, end: string | undefined): string | undefined {
  return text === undefined || end === undefined ? text : `${text}\n(${end})`;
}

function textOf(state: KeyState): string | undefined {
  if (state.kind === "absent") return undefined;
  const { about, revision } = state;
  const facts = [typeText(about), countText(about), bytesText(about.bytes)].filter(Boolean);
  const summary = `(${facts.join(", ")}, revision ${grouped(revision)})`;
  return state.kind === "value" ? (linesOf(state.value) ?? summary) : summary;
}
