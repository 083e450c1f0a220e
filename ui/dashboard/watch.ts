/**
 * Shows changes of values as they happen, newest first. The list marks each place at which changes
 * are missing: they were too many, or the node's history no longer had them. It stays while the
 * user looks at another view, and then goes on from where it was.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ChangeMessage } from "../../clients/contract.ts";
import { EventParser, type EventText } from "../../clients/encoding/server-events.ts";
import { isAimedAt } from "./aim.ts";
import { call, parseExactly, signals, UNAUTHENTICATED } from "./api.ts";
import { type ByteString, escaped, keyOf, shown, shownText } from "./bytes.ts";
import { after, every } from "./clock.ts";
import { type Listed, readKeys } from "./keys/pages.ts";
import { matches, type Search, shownSearch, typedSearch } from "./keys/search.ts";
import { BUFFERED_WATCH, CUT_WATCH } from "./proxy.ts";
import { useLive } from "./reading.ts";
import { keysHash, shownDatabase, watchHash } from "./route.ts";
import { streamWhileSeen } from "./seen.ts";
import { clockTime, counted, grouped } from "./words.ts";

const KEPT = 500;
const DRAW_MS = 200;
const AGAIN_MS = 1_000;
/** A node sends its first event at once. */
const BEGINS_MS = 5_000;
const SHOWN_CHARACTERS = 200;
const KEY_LINKS = ".tail a";

const GAP = "Changes are missing here: the node's history no longer has them.";

interface Change {
  readonly kind: "change";
  readonly revision: number;
  readonly time: number | undefined;
  readonly key: ByteString;
  readonly what: string;
  readonly value: string;
}

type Entry = Change | { readonly kind: "gap"; readonly text: string };

/** One watch, which outlives its view. */
interface Tail {
  readonly hash: string;
  /** The last received revision, or an empty text. */
  last: string;
  state: string;
  isPaused: boolean;
  /** Newest first. */
  entries: readonly Entry[];
  /** What has come since the last drawing, oldest first. */
  undrawn: readonly Entry[];
  /** How many changes have come since then, including those that `undrawn` has no room for. */
  arrived: number;
}

let latest: Tail | undefined;
// The next token may have no right to what this one has seen.
signals.addEventListener(UNAUTHENTICATED, () => {
  latest = undefined;
});

export function watchView({ search }: { readonly search: Search }): ComponentChild {
  const db = shownDatabase();
  const other = [
    `A watch sees only database 0, so it cannot show database ${db}. `,
    h("a", { href: keysHash(search) }, "Keys"),
    " follows every database.",
  ];
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Watch"),
    db === 0 ? h(watching, { search }) : h("p", { class: "banner" }, other),
  );
}

function watching({ search }: { readonly search: Search }): ComponentChild {
  const [{ entries, arrived, state, isPaused }, togglePause] = useTail(search);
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
  return [
    h("form", { class: "jump", onSubmit }, h("input", input), h("button", {}, "Watch")),
    h(
      "p",
      { class: "note" },
      h("button", { ...pause, onClick: togglePause }, "Pause"),
      " ",
      h(
        "span",
        {},
        isPaused || (arrived > 0 && isAimedAt(KEY_LINKS))
          ? `Paused${isPaused ? "" : " while you point at a key"}. ${counted(arrived, "change")} ${arrived === 1 ? "has" : "have"} come since.`
          : state,
      ),
    ),
    h(unwatched, { search }),
    h(
      "div",
      { class: "card tail", role: "log", "aria-live": "off", "aria-label": "Changes", tabIndex: 0 },
      h(
        "ol",
        {},
        entries.map((entry) => entryView(entry, search)),
      ),
    ),
  ];
}

/** Says what a watch cannot show, and warns if the first keys of the search are of that kind. */
function unwatched({ search }: { readonly search: Search }): ComponentChild {
  // A pattern lists the keys of all folders below.
  const all = {
    search: { ...search, parts: search.parts.length > 0 ? search.parts : [""] },
    isReverse: false,
  };
  const { data } = useLive<Listed>((_, signal) => readKeys(all, undefined, signal), []);
  const count = data?.rows.filter(({ about }) => about?.length !== undefined).length ?? 0;
  const others = data?.databases.filter((db) => db !== 0) ?? [];
  const unseen = [
    ...(count > 0 ? [`${data?.cursor ? "at least " : ""}${counted(count, "such key")} here`] : []),
    ...others.map((db) => `database ${db}`),
  ];
  return h(
    "p",
    { class: unseen.length > 0 ? "banner" : "note" },
    "A watch shows only the values of database 0, and no hashes, lists, sets or streams. ",
    unseen.length > 0 && h("b", {}, `It misses the changes of ${unseen.join(", and of ")}. `),
    h("a", { href: keysHash(search) }, "The list of keys"),
    " follows them all.",
  );
}

function entryView(entry: Entry, search: Search): ComponentChild {
  if (entry.kind === "gap") return h("li", { key: entry, class: "gap" }, entry.text);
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
function useTail(search: Search): readonly [Readonly<Tail>, () => void] {
  const hash = watchHash(search);
  const [tail] = useState(() => {
    if (latest?.hash !== hash)
      latest = { hash, last: "", state: "", isPaused: false, entries: [], undrawn: [], arrived: 0 };
    latest.state = "Connecting.";
    return latest;
  });
  const [, setDrawings] = useState(0);
  const draw = (): void => setDrawings((count) => count + 1);
  useEffect(() => {
    const stop = every(DRAW_MS, () => {
      if (tail.undrawn.length === 0) return;
      // To keep a link under the pointer, the page would scroll away from the newest changes.
      if (!tail.isPaused && !isAimedAt(KEY_LINKS)) listUndrawn(tail);
      draw();
    });
    const say = (state: string): void => {
      tail.state = state;
      draw();
    };
    const take = (told: readonly Entry[]): void => {
      const wanted = told.filter((entry) => entry.kind === "gap" || matches(search, entry.key));
      tail.arrived += countOf(wanted);
      // A gap stays, however many changes follow.
      const all = tail.undrawn.concat(wanted);
      tail.undrawn = all.filter(({ kind }, at) => kind === "gap" || at >= all.length - KEPT);
    };
    const leave = streamWhileSeen((signal) => follow(search.prefix, tail, signal, say, take));
    return () => {
      stop();
      leave();
    };
  }, []);
  const togglePause = (): void => {
    tail.isPaused = !tail.isPaused;
    draw();
  };
  return [tail, togglePause];
}

function listUndrawn(tail: Tail): void {
  const newest = tail.undrawn.toReversed();
  const leftOut = tail.arrived - countOf(newest);
  const text = `${counted(leftOut, "change")} ${leftOut === 1 ? "is" : "are"} missing here: the list has room for ${KEPT}.`;
  tail.entries =
    leftOut > 0
      ? [...newest, { kind: "gap", text }]
      : [...newest, ...tail.entries].slice(0, Math.max(KEPT, newest.length));
  tail.undrawn = [];
  tail.arrived = 0;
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
  place: Pick<Tail, "last">,
  signal: AbortSignal,
  say: (state: string) => void,
  take: (entries: readonly Entry[]) => void,
): Promise<void> {
  const skipGap = (): void => {
    place.last = "";
    take([{ kind: "gap", text: GAP }]);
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
