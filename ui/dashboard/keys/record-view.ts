/** Shows a key with its history, and lets the user change it. */
import { type ComponentChild, h, type RefObject } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { outcomeText, type Refused } from "../api.ts";
import { type ByteString, shown } from "../bytes.ts";
import { clockTime, grouped } from "../words.ts";
import { editor } from "./editor.ts";
import { describe } from "./elements.ts";
import { expiryForm } from "./expiry.ts";
import { expiryText } from "./facts.ts";
import {
  deleteValue,
  historyOf,
  readValue,
  type Value,
  type Version,
  writeValue,
} from "./record.ts";
import { diffView, linesOf, valueView } from "./value-view.ts";

const TABS = ["Value", "Edit", "Expiry", "History"] as const;

interface RecordProps {
  readonly target: ByteString;
  /** Called after a write, so that lists are loaded again. */
  readonly changed: () => void;
}

export function recordView({ target, changed }: RecordProps): ComponentChild {
  const [value, setValue] = useState<Value | Refused>();
  const [expiry, setExpiry] = useState("");
  const [tab, setTab] = useState<(typeof TABS)[number]>("Value");
  const [version, setVersion] = useState(0);
  const card = useInSight(value !== undefined);
  useEffect(() => {
    let isWanted = true;
    void Promise.all([readValue(target), describe(target)]).then(([found, about]) => {
      if (!isWanted) return;
      setValue(found);
      setExpiry(about === undefined ? "" : expiryText(about));
    });
    return () => {
      isWanted = false;
    };
  }, [target, version]);
  const again = (): void => {
    setTab("Value");
    setVersion(version + 1);
    changed();
  };
  const tabs = TABS.map((name) =>
    h(
      "button",
      { type: "button", "aria-pressed": name === tab, onClick: () => setTab(name) },
      name,
    ),
  );
  return h(
    "section",
    { class: "card record", "aria-labelledby": "record", ref: card },
    h("header", {}, h("h2", { id: "record", class: "mono", tabIndex: 0 }, shown(target))),
    value !== undefined &&
      ("bytes" in value
        ? facts(target, value, expiry, again)
        : h("p", { class: "banner", role: "alert" }, value.message)),
    h("div", { class: "tabs", role: "group", "aria-label": "Show" }, tabs),
    tabView(),
  );

  function tabView(): ComponentChild {
    if (tab === "History") return h(history, { target, value, again });
    if (value === undefined || !("bytes" in value)) return false;
    if (tab === "Expiry") return valueExpiry(target, value, expiry !== "", again);
    return tab === "Value"
      ? h(valueView, { value, key: value.revision })
      : h(editor, { target, value, done: again, key: value.revision });
  }
}

/** The API sets an expiry only with a value, so the same bytes are written again. */
function valueExpiry(
  target: ByteString,
  { bytes, type, revision }: Value,
  hasExpiry: boolean,
  again: () => void,
): ComponentChild {
  const set = async (ttl: string | null): Promise<Refused | undefined> => {
    const written = await writeValue(target, { body: bytes, type, revision, ttl });
    return typeof written === "number" ? undefined : written;
  };
  return h(expiryForm, { set, remove: hasExpiry ? () => set(null) : undefined, again });
}

/** On a phone, the card of a key is below the list, and would be out of sight. */
export function useInSight(isRead: boolean): RefObject<HTMLElement | null> {
  const card = useRef<HTMLElement>(null);
  useEffect(() => {
    const top = card.current?.getBoundingClientRect().top ?? 0;
    if (isRead && top > innerHeight / 3) card.current?.scrollIntoView();
  }, [isRead]);
  return card;
}

function facts(
  target: ByteString,
  { revision, type, isStale }: Value,
  expiry: string,
  again: () => void,
): ComponentChild {
  return h(
    "div",
    { class: "meta" },
    h("span", {}, `Revision ${grouped(revision)}`),
    h("span", {}, type.split(";")[0] ?? type),
    expiry !== "" && h("span", {}, expiry),
    isStale && h("span", {}, "As this node has it"),
    h(deletion, { target, revision, again, key: revision }),
  );
}

interface DeletionProps {
  readonly target: ByteString;
  readonly revision: number;
  readonly again: () => void;
}

/** Asks for a confirmation in place. */
export function deletion({ target, revision, again }: DeletionProps): ComponentChild {
  const [isAsked, setAsked] = useState(false);
  const [refused, setRefused] = useState<Refused>();
  const act = async (): Promise<void> => {
    if (!isAsked) {
      setAsked(true);
      return;
    }
    const found = await deleteValue(target, revision);
    setRefused(found);
    if (found === undefined) again();
  };
  const text = isAsked ? `Delete it at ${grouped(revision)}` : "Delete…";
  const button = h("button", { type: "button", class: "danger", onClick: act }, text);
  const keep = h("button", { type: "button", onClick: () => setAsked(false) }, "Keep it");
  return h(
    "span",
    { class: "deletion" },
    isAsked && keep,
    button,
    refused && h("span", { role: "alert" }, outcomeText(refused)),
  );
}

interface HistoryProps {
  readonly target: ByteString;
  readonly value: Value | Refused | undefined;
  readonly again: () => void;
}

function history({ target, value, again }: HistoryProps): ComponentChild {
  const [versions, setVersions] = useState<readonly Version[] | Refused>();
  const [old, setOld] = useState<Value | Refused>();
  useEffect(() => void historyOf(target).then(setVersions), [target]);
  if (versions === undefined) return h("p", { class: "note" }, "Reading…");
  if ("kind" in versions) return h("p", { class: "banner", role: "alert" }, versions.message);
  const look = (revision: number): void => void readValue(target, revision).then(setOld);
  const items = versions.map(({ revision, time, type }) =>
    h(
      "li",
      { key: revision },
      h("time", {}, clockTime(time)),
      h("span", {}, `${type === "deleted" ? "Deleted" : "Written"} at ${grouped(revision)}`),
      type !== "deleted" &&
        h(
          "button",
          { type: "button", onClick: () => look(revision) },
          `Look at ${grouped(revision)}`,
        ),
    ),
  );
  return h(
    "div",
    {},
    h("ol", { class: "history" }, items),
    old && h(past, { target, value, old, again }),
  );
}

interface PastProps extends HistoryProps {
  readonly old: Value | Refused;
}

/** Compares an old value with the current one, and can write it again as a new revision. */
function past({ target, value, old, again }: PastProps): ComponentChild {
  const [refused, setRefused] = useState<Refused>();
  if (!("bytes" in old)) return h("p", { class: "banner", role: "alert" }, old.message);
  const present = value !== undefined && "bytes" in value ? value : undefined;
  const restore = async (): Promise<void> => {
    const written = { body: old.bytes, type: old.type, revision: present?.revision ?? 0 };
    const outcome = await writeValue(target, written);
    if (typeof outcome === "number") again();
    else setRefused(outcome);
  };
  const before = present && linesOf(present);
  const after = linesOf(old);
  return h(
    "div",
    { class: "past" },
    h("h3", {}, `As it was at ${grouped(old.revision)}`),
    before !== undefined && after !== undefined && present?.revision !== old.revision
      ? h(diffView, { before, after })
      : h(valueView, { value: old, key: old.revision }),
    refused && h("p", { class: "banner", role: "alert" }, outcomeText(refused)),
    h(
      "p",
      { class: "choice" },
      h("button", { type: "button", onClick: restore }, "Write this again"),
    ),
  );
}
