/**
 * The rows of a list, which may have a million entries. Only visible rows are drawn, and the next
 * page is loaded near the end.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { keysHash } from "../route.ts";
import { factsText } from "./facts.ts";
import { folderOf, type Listed, type Row } from "./pages.ts";
import type { Search } from "./search.ts";

const ROW_PX = 34;
const AHEAD = 30;
const PAGE = 15;

interface RowsProps {
  readonly listed: Listed;
  readonly search: Search;
  readonly selected: ByteString | undefined;
  readonly loadMore: () => void;
}

export function rows({ listed, search, selected, loadMore }: RowsProps): ComponentChild {
  const box = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const [active, setActive] = useState(0);
  const all = listed.rows;
  const from = Math.max(0, Math.floor(top / ROW_PX) - AHEAD);
  const to = from + Math.ceil((box.current?.clientHeight ?? 600) / ROW_PX) + 2 * AHEAD;
  useEffect(() => {
    if (to >= all.length) loadMore();
  });
  const open = (row: Row | undefined): void => {
    if (row !== undefined) location.hash = hashOf(search, row);
  };
  const move = (wanted: number): void => {
    const next = Math.max(0, Math.min(all.length - 1, wanted));
    setActive(next);
    if (box.current !== null) scrollTo(box.current, next);
  };
  const steps: Readonly<Record<string, () => void>> = {
    ArrowDown: () => move(active + 1),
    ArrowUp: () => move(active - 1),
    PageDown: () => move(active + PAGE),
    PageUp: () => move(active - PAGE),
    Home: () => move(0),
    End: () => move(all.length - 1),
    Enter: () => open(all[active]),
    Backspace: () => {
      location.hash = keysHash(folderOf(search.prefix.slice(0, -1)));
    },
  };
  const option = (row: Row, at: number): ComponentChild => {
    const place = from + at;
    const attributes = {
      id: `row-${place}`,
      role: "option",
      "aria-selected": row.key === selected,
      "aria-posinset": place + 1,
      "aria-setsize": listed.cursor ? -1 : all.length,
      class: `${row.about === undefined ? "folder" : "key"}${place === active ? " active" : ""}`,
      style: { top: `${place * ROW_PX}px` },
    } as const;
    const onClick = (): void => {
      setActive(place);
      open(row);
    };
    return h("div", { ...attributes, key: row.key, onClick }, nameAndFacts(search.prefix, row));
  };
  const height = {
    class: "height",
    role: "presentation",
    style: { height: `${all.length * ROW_PX}px` },
  };
  return h(
    "div",
    {
      ref: box,
      class: "rows",
      role: "listbox",
      tabIndex: 0,
      "aria-label": "Keys",
      ...(all.length > 0 ? { "aria-activedescendant": `row-${active}` } : {}),
      onScroll: () => setTop(box.current?.scrollTop ?? 0),
      onKeyDown: byKey(steps),
    },
    h("div", height, all.slice(from, to).map(option)),
  );
}

/**
 * Returns a handler that takes the step of the pressed key, and leaves other keys to the browser.
 */
function byKey(steps: Readonly<Record<string, () => void>>): (event: KeyboardEvent) => void {
  return (event) => {
    const step = steps[event.key];
    if (step === undefined) return;
    event.preventDefault();
    step();
  };
}

function scrollTo(box: HTMLElement, row: number): void {
  const first = row * ROW_PX;
  const last = (row + 1) * ROW_PX - box.clientHeight;
  if (box.scrollTop > first) box.scrollTop = first;
  else if (box.scrollTop < last) box.scrollTop = last;
}

/** The name lacks the folder, which is the same for all rows. */
function nameAndFacts(prefix: ByteString, { key, about }: Row): ComponentChild {
  return [
    h("span", { title: shown(key) }, shown(key.slice(folderOf(prefix).length)) || shown(key)),
    h("small", {}, about && factsText(about)),
  ];
}

function hashOf(search: Search, { key, about }: Row): string {
  return about === undefined ? keysHash(key) : keysHash(search, key);
}
