/**
 * Shows changes of keys as they happen, newest first. If there are too many to read, the omitted
 * ones are only counted.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ChangeMessage } from "../../clients/contract.ts";
import { call, parseExactly } from "./api.ts";
import { type ByteString, escaped, keyOf, shown, shownText, typed } from "./bytes.ts";
import { after, every } from "./clock.ts";
import { messagesOf } from "./event-stream.ts";
import { BUFFERED_WATCH, CUT_WATCH } from "./proxy.ts";
import { keysHash, watchHash } from "./route.ts";
import { type Place, streamWhileSeen } from "./seen.ts";
import { clockTime, grouped } from "./words.ts";

const KEPT = 500;
const DRAW_MS = 200;
const DRAWN = 40;
const AGAIN_MS = 1_000;
/** A node sends its first event at once. */
const BEGINS_MS = 5_000;
const SHOWN_CHARACTERS = 200;

interface Change {
  readonly revision: number;
  readonly time: number | undefined;
  readonly key: ByteString;
  readonly what: string;
  readonly value: string;
}

interface Tail {
  readonly changes: readonly Change[];
  readonly leftOut: number;
  readonly state: string;
}

export function watchView({ prefix }: { readonly prefix: ByteString }): ComponentChild {
  const [isPaused, setPaused] = useState(false);
  const { changes, leftOut, state } = useTail(prefix, isPaused);
  const field = useRef<HTMLInputElement>(null);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    location.hash = watchHash(typed(field.current?.value ?? ""));
  };
  const input = {
    ref: field,
    id: "find",
    type: "search",
    autocomplete: "off",
    defaultValue: shown(prefix),
    key: prefix,
    placeholder: "All keys",
    "aria-label": "Watch keys that begin with",
  };
  const pause = { type: "button", "aria-pressed": isPaused } as const;
  const items = changes.map(({ revision, time, key, what, value }, at) =>
    h(
      "li",
      { key: `${revision} ${at} ${key}`, class: what === "put" ? "put" : "gone" },
      h("time", {}, time === undefined ? "" : clockTime(time)),
      h("span", {}, grouped(revision)),
      h("b", {}, what),
      h("a", { class: "name", href: keysHash(prefix, key) }, shown(key)),
      h("span", { class: "text" }, value),
    ),
  );
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Watch"),
    h("form", { class: "jump", onSubmit }, h("input", input), h("button", {}, "Watch")),
    h(
      "p",
      { class: "note" },
      `${state} ${leftOut === 0 ? "" : `${grouped(leftOut)} changes were too fast to show. `}`,
      h("button", { ...pause, onClick: () => setPaused(!isPaused) }, "Pause"),
    ),
    h(
      "div",
      { class: "card tail", role: "log", "aria-live": "off", "aria-label": "Changes", tabIndex: 0 },
      h("ol", {}, items),
    ),
  );
}

/** Watches a prefix, and reconnects after lost connections. */
function useTail(prefix: ByteString, isPaused: boolean): Tail {
  const [tail, setTail] = useState<Tail>({ changes: [], leftOut: 0, state: "Connecting." });
  const paused = useRef(isPaused);
  paused.current = isPaused;
  useEffect(() => {
    let waiting: Change[] = [];
    const stop = every(DRAW_MS, () => {
      if (waiting.length === 0 || paused.current) return;
      const newest = waiting.slice(-DRAWN).toReversed();
      const missed = waiting.length - newest.length;
      waiting = [];
      setTail(({ changes, leftOut, state }) => ({
        changes: [...newest, ...changes].slice(0, KEPT),
        leftOut: leftOut + missed,
        state,
      }));
    });
    const say = (state: string): void => setTail((last) => ({ ...last, state }));
    setTail({ changes: [], leftOut: 0, state: "Connecting." });
    const leave = streamWhileSeen((signal, place) =>
      follow(prefix, place, signal, say, (told) => {
        waiting.push(...told);
        // The view may be paused for long.
        if (waiting.length > 2 * KEPT) waiting = waiting.slice(-KEPT);
      }),
    );
    return () => {
      stop();
      leave();
    };
  }, [prefix]);
  return tail;
}

async function follow(
  prefix: ByteString,
  place: Place,
  signal: AbortSignal,
  say: (state: string) => void,
  take: (changes: readonly Change[]) => void,
): Promise<void> {
  while (!signal.aborted) {
    const cancelHint = after(BEGINS_MS, () => say(BUFFERED_WATCH));
    try {
      const from = place.last === "" ? "" : `&from=${place.last}`;
      const answer = await call(`v1/watch?prefix=${escaped(prefix)}${from}`, { signal });
      if (answer.kind === "refused") {
        say(answer.message);
        // The changes since then are no longer kept.
        if (answer.status === 410) place.last = "";
      } else if (answer.response.body !== null) {
        let hasBegun = false;
        for await (const { event, id, data } of messagesOf(answer.response.body)) {
          cancelHint();
          if (!hasBegun) say("Watching.");
          hasBegun = true;
          if (/^\d+$/u.test(id)) place.last = id;
          if (event === "change") take(changesOf(parseExactly(data)));
        }
        say(CUT_WATCH);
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
