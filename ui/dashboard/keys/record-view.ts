/** Shows a value with its history, which an absent key has too, and lets the user change it. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { ByteString } from "../bytes.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { clockTime, grouped } from "../words.ts";
import { useWrite } from "../writing.ts";
import { editor, useValueDraft } from "./editor.ts";
import { expiryForm } from "./expiry.ts";
import { type KeyState, valueChange } from "./key-state.ts";
import { historyOf, readValue, type Value } from "./record.ts";
import { diffView, linesOf, valueView } from "./value-view.ts";

const TABS = ["Value", "Edit", "Expiry", "History"] as const;

export interface KeyProps {
  readonly target: ByteString;
  readonly present: KeyState;
}

export function recordView({ target, present }: KeyProps): ComponentChild {
  const [draft] = useValueDraft(target);
  const [tab, setTab] = useState<(typeof TABS)[number]>(draft === undefined ? "Value" : "Edit");
  const close = (): void => setTab("Value");
  const tabs = TABS.map((name) =>
    h(
      "button",
      { type: "button", "aria-pressed": name === tab, onClick: () => setTab(name) },
      name,
    ),
  );
  return [h("div", { class: "tabs", role: "group", "aria-label": "Show" }, tabs), tabView()];

  function tabView(): ComponentChild {
    switch (tab) {
      case "Value":
        return present.kind === "value" && h(valueView, { value: present.value });
      case "Edit":
        return h(editor, { target, draftName: target, present, written: close, cancelled: close });
      case "Expiry":
        return h(expiryForm, { target, present, close });
      case "History":
        return h(history, { target, present, close });
    }
  }
}

interface HistoryProps extends KeyProps {
  readonly close: () => void;
}

function history({ target, present, close }: HistoryProps): ComponentChild {
  const { data: versions, refused } = useLive(() => historyOf(target), [target]);
  const [chosen, choose] = useState<{ readonly revision: number; readonly seen: KeyState }>();
  if (versions === undefined) return failedRead(refused) ?? h("p", { class: "empty" }, "Reading…");
  const items = versions.map(({ revision, time, type }) =>
    h(
      "li",
      { key: revision },
      h("time", {}, clockTime(time)),
      h("span", {}, `${type === "deleted" ? "Deleted" : "Written"} at ${grouped(revision)}`),
      type !== "deleted" &&
        h(
          "button",
          { type: "button", onClick: () => choose({ revision, seen: present }) },
          `Look at ${grouped(revision)}`,
        ),
    ),
  );
  return h(
    "div",
    {},
    failedRead(refused),
    h("ol", { class: "history" }, items),
    chosen && h(past, { target, ...chosen, close, key: chosen }),
  );
}

interface PastProps {
  readonly target: ByteString;
  readonly revision: number;
  /** The key when the user chose the revision. */
  readonly seen: KeyState;
  readonly close: () => void;
}

/** Compares an old value with the current one, and can write it again as a new revision. */
function past({ target, revision, seen, close }: PastProps): ComponentChild {
  const { data: old, refused } = useLive<Value>(
    async (last) => last ?? readValue(target, revision),
    [target, revision],
  );
  const writer = useWrite<KeyState>();
  if (old === undefined) return failedRead(refused);
  const before = seen.kind === "value" ? linesOf(seen.value) : undefined;
  const after = linesOf(old);
  const written = { body: old.bytes, type: old.type };
  const restore = (): void =>
    writer.run({
      ...valueChange(
        target,
        seen,
        () => written,
        () => after,
      ),
      done: close,
    });
  const button = { type: "button", disabled: writer.at === "sending", onClick: restore } as const;
  return h(
    "div",
    { class: "past" },
    h("h3", {}, `As it was at ${grouped(revision)}`),
    before !== undefined && after !== undefined && seen.revision !== revision
      ? h(diffView, { before, after })
      : h(valueView, { value: old }),
    writer.outcome(),
    h("p", { class: "choice" }, h("button", button, "Write this again")),
  );
}
