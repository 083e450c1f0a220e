/**
 * Shows changes of keys as they happen, newest first. If there are too many to read, the omitted
 * ones are only counted. If the node no longer has the changes that the page has missed, the watch
 * goes on from the present, and marks the gap.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ChangeMessage } from "../../clients/contract.ts";
import { EventParser, type EventText } from "../../clients/encoding/server-events.ts";
import { call, parseExactly } from "./api.ts";
import { type ByteString, escaped, keyOf, shown, shownText } from "./bytes.ts";
import { after, every } from "./clock.ts";
import { matches, type Search, shownSearch, typedSearch } from "./keys/search.ts";
import { BUFFERED_WATCH, CUT_WATCH } from "./proxy.ts";
import { keysHash, watchHash } from "./route.ts";
import { type Place, streamWhileSeen } from "./seen.ts";
import { clockTime, counted, grouped } from "./words.ts";

const KEPT = 500;
const DRAW_MS = 200;
const DRAWN = 40;
const AGAIN_MS = 1_000;
/** A node sends its first event at once. */
const BEGINS_MS = 5_000;
const SHOWN_CHARACTERS = 200;

const GAP = "Changes are missing here: the node's history no longer has them.";

interface Change {
  readonly kind: "change";
  readonly revision: number;
  readonly time: number | undefined;
  readonly key: ByteString;
  readonly what: string;
  readonly value: string;
}

type Entry = Change | { readonly kind: "gap" };

interface Tail {
  /** Newest first. */
  readonly entries: readonly Entry[];
  readonly leftOut: number;
  /** How many changes wait for the end of a pause. */
  readonly waiting: number;
  readonly state: string;
}

export function watchView({ search }: { readonly search: Search }): ComponentChild {
  const [isPaused, setPaused] = useState(false);
  const { entries, leftOut, waiting, state } = useTail(search, isPaused);
  const field = useRef<HTMLInputElement>(null);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    location.hash = watchHash(typedSearch(field.current?.value ?? ""));
  };
  const input = {
    ref: field,
    id: "find",
    type: "search",
    autocomplete: "off",
    defaultValue: shownSearch(search),
    placeholder: "All keys, or a prefix, or a:*:b",
    "aria-label": "Watch keys that begin with, or match",
  };
  const pause = { type: "button", "aria-pressed": isPaused } as const;
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Watch"),
    h("form", { class: "jump", onSubmit }, h("input", input), h("button", {}, "Watch")),
    h(
      "p",
      { class: "note" },
      isPaused
        ? `Paused. ${counted(waiting, "change")} ${waiting === 1 ? "has" : "have"} come since. `
        : `${state} `,
      leftOut > 0 &&
        `${counted(leftOut, "change")} ${leftOut === 1 ? "was" : "were"} too fast to show. `,
      h("button", { ...pause, onClick: () => setPaused(!isPaused) }, "Pause"),
    ),
    h(
      "div",
      { class: "card tail", role: "log", "aria-live": "off", "aria-label": "Changes", tabIndex: 0 },
      h(
        "ol",
        {},
        entries.map((entry) => entryView(entry, search)),
      ),
    ),
  );
}

function entryView(entry: Entry, search: Search): ComponentChild {
  if (entry.kind === "gap") return h("li", { key: entry, class: "gap" }, GAP);
  const { revision, time, key, what, value } = entry;
  return h(
    "li",
    { key: entry, class: what === "put" ? "put" : "gone" },
    h("time", {}, time === undefined ? "" : clockTime(time)),
    h("span", {}, grouped(revision)),
    h("b", {}, what),
    h("a", { class: "name", href: keysHash(search, key) }, shown(key)),
    h("span", { class: "text" }, value),
  );
}

/** Watches the keys of a search, and reconnects after lost connections. */
function useTail(search: Search, isPaused: boolean): Tail {
  const [tail, setTail] = useState<Tail>({
    entries: [],
    leftOut: 0,
    waiting: 0,
    state: "Connecting.",
  });
  const paused = useRef(isPaused);
  paused.current = isPaused;
  useEffect(() => {
    let undrawn: readonly Entry[] = [];
    let arrived = 0;
    const stop = every(DRAW_MS, () => {
      if (undrawn.length === 0) return;
      const waiting = arrived;
      if (paused.current) return setTail((last) => ({ ...last, waiting }));
      const newest = undrawn.toReversed();
      undrawn = [];
      arrived = 0;
      setTail(({ entries, leftOut, state }) => ({
        entries: [...newest, ...entries].slice(0, KEPT),
        leftOut: leftOut + waiting - countOf(newest),
        waiting: 0,
        state,
      }));
    });
    const say = (state: string): void => setTail((last) => ({ ...last, state }));
    const take = (told: readonly Entry[]): void => {
      const wanted = told.filter((entry) => entry.kind === "gap" || matches(search, entry.key));
      arrived += countOf(wanted);
      // A gap stays, however many changes follow.
      const all = undrawn.concat(wanted);
      undrawn = all.filter(({ kind }, at) => kind === "gap" || at >= all.length - DRAWN);
    };
    const leave = streamWhileSeen((signal, place) =>
      follow(search.prefix, place, signal, say, take),
    );
    return () => {
      stop();
      leave();
    };
  }, []);
  return tail;
}

function countOf(entries: readonly Entry[]): number {
  return entries.filter(({ kind }) => kind === "change").length;
}

async function* eventsOf(body: ReadableStream<Uint8Array>): AsyncGenerator<EventText> {
  const reader = body.getReader();
  const parser = new EventParser();
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    yield* parser.take(read.value);
  }
}

async function follow(
  prefix: ByteString,
  place: Place,
  signal: AbortSignal,
  say: (state: string) => void,
  take: (entries: readonly Entry[]) => void,
): Promise<void> {
  const skipGap = (): void => {
    place.last = "";
    take([{ kind: "gap" }]);
    say("Connecting.");
  };
  while (!signal.aborted) {
    const cancelHint = after(BEGINS_MS, () => say(BUFFERED_WATCH));
    try {
      const from = place.last === "" ? "" : `&from=${place.last}`;
      const answer = await call(`v1/watch?prefix=${escaped(prefix)}${from}`, { signal });
      if (answer.kind === "refused") {
        // A restored cluster may not have reached the last revision.
        if (answer.code === "UNKNOWN_REVISION") skipGap();
        else say(answer.message);
      } else if (answer.response.body !== null) {
        let hasBegun = false;
        let isCompacted = false;
        for await (const { name, id, data } of eventsOf(answer.response.body)) {
          cancelHint();
          isCompacted = name === "compacted";
          if (isCompacted) break;
          if (!hasBegun) say("Watching.");
          hasBegun = true;
          if (/^\d+$/u.test(id)) place.last = id;
          if (name === "change") take(changesOf(parseExactly(data)));
        }
        if (isCompacted) skipGap();
        else say(CUT_WATCH);
      }
    } catch {
      if (!signal.aborted) say(CUT_WATCH);
    }
    cancelHint();
    if (!signal.aborted) await new Promise<void>((next) => void after(AGAIN_MS, next));
  }
}

function changesOf({ revision, time, changes }: ChangeMessage): readonly Change[] {
  return changes.map((change) => ({
    kind: "change",
    revision,
    time,
    key: keyOf(change),
    what: change.type === "delete" && change.cause !== "write" ? change.cause : change.type,
    value:
      change.type === "put" ? valueText(String(change.value), change.valueType === "binary") : "",
  }));
}

function valueText(value: string, isBase64: boolean): string {
  // Base64 can be cut after any four characters, but text not within a pair of surrogates.
  const start = value.slice(0, SHOWN_CHARACTERS).replace(/\p{Surrogate}$/u, "");
  return (isBase64 ? shown(atob(start)) : shownText(start)) + (start === value ? "" : "…");
}
