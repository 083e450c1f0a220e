/** Shows a hash, a list, a set, a sorted set or a stream, and lets the user change it. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { CollectionType, JsonBytes, QueueCounts } from "../../../clients/contract.ts";
import { isRefused } from "../api.ts";
import { type ByteString, shown, typed } from "../bytes.ts";
import { nowMs } from "../clock.ts";
import { onText } from "../controls.ts";
import { failedRead } from "../outcome.ts";
import { useLive, usePages } from "../reading.ts";
import { queuesHash } from "../route.ts";
import { sure } from "../sure.ts";
import { bytesText, duration, grouped } from "../words.ts";
import { useWrite } from "../writing.ts";
import {
  type ElementState,
  elementRemoval,
  elementsOf,
  hasExpired,
  NEW_FIELD,
  type Present,
} from "./element-state.ts";
import { bytesOf, describe, type ElementPage, readCounts, readPage } from "./elements.ts";
import { expiryForm } from "./expiry.ts";
import { fieldForms, useFieldDrafts, withForm } from "./field-form.ts";
import type { KeyProps } from "./record-view.ts";

const SHOWN_CHARACTERS = 400;

const COLUMNS: Readonly<Record<CollectionType, readonly string[]>> = {
  hash: ["Field", "Value"],
  list: ["Item"],
  set: ["Member"],
  "sorted-set": ["Member", "Score"],
  stream: ["Id", "Fields"],
};

export function collectionView({ target, present }: KeyProps): ComponentChild {
  const [isReverse, setReverse] = useState(false);
  const [isExpiry, setExpiry] = useState(false);
  const [, setDrafts] = useFieldDrafts(target);
  const edit = (seen: ElementState): void => setDrafts((drafts) => withForm(drafts, seen));
  const toggle = (text: string, isOn: boolean, set: (isOn: boolean) => void): ComponentChild =>
    h("button", { type: "button", "aria-pressed": isOn, onClick: () => set(!isOn) }, text);
  const isThere = present.kind === "collection";
  return [
    isThere &&
      h(
        "div",
        { class: "tabs" },
        toggle("Last first", isReverse, setReverse),
        toggle("Expiry", isExpiry, setExpiry),
        present.about.type === "hash" &&
          h("button", { type: "button", onClick: () => edit(NEW_FIELD) }, "Add a field"),
      ),
    isExpiry && h(expiryForm, { target, present, close: () => setExpiry(false) }),
    h(fieldForms, { target }),
    isThere && h(contents, { target, isReverse, edit }),
  ];
}

interface ContentsProps {
  readonly target: ByteString;
  readonly isReverse: boolean;
  readonly edit: (field: Present) => void;
}

function contents({ target, isReverse, edit }: ContentsProps): ComponentChild {
  const {
    data: pages = [],
    refused,
    more,
  } = usePages<ElementPage>(
    {
      read: (cursor) => readPage(target, { isReverse, cursor }),
      isCurrent: (known) => isUnchanged(target, known),
    },
    [target, isReverse],
  );
  const writer = useWrite<ElementState>();
  const [first] = pages;
  const remove = (type: CollectionType, seen: Present): void =>
    writer.run(elementRemoval(target, type, seen));
  // The view of the key says that the key has gone.
  if (refused?.status === 404) return false;
  return [
    failedRead(refused),
    writer.outcome(),
    first && [
      first.groups?.some(({ name }) => name === "workers") && h(jobCounts, { target }),
      first.groups !== undefined && h(groups, { target, page: first }),
      elementTable(first, pages.flatMap(elementsOf), remove, edit),
      moreButton(more),
    ],
  ];
}

/** A read counts as a hit and delays an eviction, and a description does neither. */
async function isUnchanged(key: ByteString, pages: readonly ElementPage[]): Promise<boolean> {
  const [first] = pages;
  if (first?.type === "stream" || pages.flatMap(elementsOf).some(hasExpired)) return false;
  const found = await describe(key);
  return !isRefused(found) && found.about?.revision === first?.revision;
}

function moreButton(onClick: (() => void) | undefined): ComponentChild {
  return onClick && h("footer", {}, h("button", { type: "button", onClick }, "Show more"));
}

function elementTable(
  { type }: ElementPage,
  elements: readonly Present[],
  remove: (type: CollectionType, element: Present) => void,
  edit: (field: Present) => void,
): ComponentChild {
  if (type === "json" || type === "text" || type === "binary") return false;
  const hasDeadlines = elements.some(({ element }) => element.ttlMs !== undefined);
  const rows = elements.map((present) => {
    const { element, endsMs } = present;
    const { id, name, value, ttlMs, score, fields } = element;
    const pairs = fields?.map(([field = "", text = ""]) =>
      h("div", {}, h("b", {}, cell(field)), " ", cell(text)),
    );
    const cells = [id, name, value].flatMap((part) => (part === undefined ? [] : [cell(part)]));
    const label = shown(startOf(bytesOf(id ?? name ?? value ?? ""))).slice(0, 80);
    // The key resets a confirmation if another element moves into the row.
    const button = h(sure, {
      text: "Remove",
      name: label,
      act: () => remove(type, present),
      key: label,
    });
    const onClick = () => edit(present);
    const change = h("button", { type: "button", "aria-label": `Edit: ${label}`, onClick }, "Edit");
    return [
      ...cells,
      ...(hasDeadlines ? [ttlMs !== undefined && duration(Math.max(0, endsMs - nowMs()))] : []),
      ...(score === undefined ? [] : [String(score)]),
      ...(pairs ? [pairs] : []),
      h("div", { class: "buttons" }, type === "hash" && change, button),
    ];
  });
  const hint = "Of equal items, the first one is removed.";
  const columns = [...COLUMNS[type], ...(hasDeadlines ? ["Expires in"] : []), "Actions"];
  const keys = elements.map(({ element }, at) => bytesOf(element.id ?? element.name ?? `${at}`));
  return [
    table("Elements", columns, rows, keys),
    type === "list" && h("p", { class: "hint last" }, hint),
  ];
}

function cell(bytes: JsonBytes): ComponentChild {
  const all = bytesOf(bytes);
  if (all.length <= SHOWN_CHARACTERS) return shown(all);
  return h(longText, { all, key: all });
}

function longText({ all }: { readonly all: ByteString }): ComponentChild {
  const [isWhole, setWhole] = useState(false);
  if (isWhole) return shown(all);
  const button = h(
    "button",
    { type: "button", onClick: () => setWhole(true) },
    `Show all ${bytesText(all.length)}`,
  );
  return [`${shown(startOf(all))}… `, button];
}

/** A cut within a character would make all of the text look like bytes. */
function startOf(all: ByteString): ByteString {
  if (all.length <= SHOWN_CHARACTERS) return all;
  return all.slice(0, SHOWN_CHARACTERS).replace(/[\xC0-\xFF][\x80-\xBF]*$/u, "");
}

function table(
  name: string,
  columns: readonly string[],
  rows: readonly (readonly ComponentChild[])[],
  keys: readonly string[] = [],
): ComponentChild {
  const heads = columns.map((text) =>
    h("th", { scope: "col" }, h("span", { class: text === "Actions" ? "spoken" : "" }, text)),
  );
  const body = rows.map((cells, at) =>
    h(
      "tr",
      { key: keys[at] },
      cells.map((content) => h("td", {}, content)),
    ),
  );
  const whole = h(
    "table",
    { class: "elements", "aria-label": name },
    h("thead", {}, h("tr", {}, heads)),
    h("tbody", {}, body),
  );
  return h("div", { class: "scroll", tabIndex: 0 }, whole);
}

interface GroupsProps {
  readonly target: ByteString;
  readonly page: ElementPage;
}

/** A stream with the group `workers` is a queue. Only its workers know the dead-letter queue. */
function jobCounts({ target }: Omit<GroupsProps, "page">): ComponentChild {
  const [name, setName] = useState("");
  const { data: counts, refused } = useLive(() => readCounts(target, typed(name)), [target, name]);
  const onInput = onText(setName);
  const field = { class: "mono", value: name, placeholder: `${shown(target)}:dead`, onInput };
  return [
    h("p", {}, h("label", { class: "name" }, "Dead-letter queue", h("input", field))),
    failedRead(refused),
    counts !== undefined && countsTable(counts),
    h("p", { class: "hint last" }, h("a", { href: queuesHash(target) }, "Show the jobs by state")),
  ];
}

function countsTable(counts: QueueCounts): ComponentChild {
  const { waiting, delayed, claimed, dead, oldestMs } = counts;
  const row = [
    ...[waiting, delayed, claimed, dead].map(grouped),
    waiting > 0 && duration(oldestMs),
  ];
  return table("Jobs", ["Waiting", "Delayed", "Claimed", "Dead", "Longest wait"], [row]);
}

function groups({ target, page: { groups: all = [] } }: GroupsProps): ComponentChild {
  const [chosen, setChosen] = useState<JsonBytes>();
  const rows = all.map(({ name, lastId, lag = 0, pending = 0, consumers = 0 }) => {
    const isChosen = chosen !== undefined && bytesOf(chosen) === bytesOf(name);
    const choose = {
      type: "button",
      "aria-pressed": isChosen,
      onClick: () => setChosen(isChosen ? undefined : name),
    } as const;
    return [
      cell(name),
      lastId,
      grouped(lag),
      grouped(consumers),
      h("button", choose, `${grouped(pending)} pending`),
    ];
  });
  return [
    all.length > 0 &&
      table("Groups", ["Group", "Delivered up to", "Lag", "Consumers", "Pending"], rows),
    chosen !== undefined && h(pendingEntries, { target, group: chosen, key: bytesOf(chosen) }),
  ];
}

function pendingEntries({
  target,
  group,
}: Omit<GroupsProps, "page"> & { readonly group: JsonBytes }): ComponentChild {
  const {
    data: pages = [],
    refused,
    more,
  } = usePages<ElementPage>({ read: (cursor) => readPage(target, { group, cursor }) }, [target]);
  const rows = pages
    .flatMap(({ pending = [] }) => pending)
    .map(({ id, consumer, idleMs, deliveries }) => [
      id,
      cell(consumer),
      duration(idleMs),
      grouped(deliveries),
    ]);
  return [
    failedRead(refused),
    table("Pending entries", ["Pending entry", "Consumer", "Idle for", "Deliveries"], rows),
    moreButton(more),
  ];
}
