/** Shows one key as it is now, whatever it holds, and lets the user delete it. */
import { type ComponentChild, h } from "preact";
import { useRef, useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { useDismissal, useInSight } from "../opening.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { bytesText, grouped } from "../words.ts";
import { useWrite } from "../writing.ts";
import { collectionView } from "./collection-view.ts";
import { useValueDraft } from "./editor.ts";
import { countText, expiryText, typeText } from "./facts.ts";
import { useFieldDrafts } from "./field-form.ts";
import { type KeyState, keyDeletion, readKey } from "./key-state.ts";
import { recordView } from "./record-view.ts";

export function keyView({ target }: { readonly target: ByteString }): ComponentChild {
  const { data: present, refused } = useLive<KeyState>((last) => readKey(target, last), [target]);
  const writer = useWrite<KeyState>();
  const [valueDraft] = useValueDraft(target);
  const [fieldDrafts = []] = useFieldDrafts(target);
  const card = useInSight(present !== undefined);
  // A draft keeps its form, even if the key has gone or has another type now.
  const isCollection =
    fieldDrafts.length > 0 || (present?.kind === "collection" && valueDraft === undefined);
  const remove = (seen: KeyState): void => writer.run(keyDeletion(target, seen));
  return h(
    "section",
    { class: "card record", "aria-labelledby": "record", ref: card },
    h("header", {}, h("h2", { id: "record", class: "mono", tabIndex: 0 }, shown(target))),
    failedRead(refused),
    present?.kind === "absent" && h("p", { class: "banner absent" }, "There is no such key."),
    present !== undefined &&
      present.kind !== "absent" &&
      h("div", { class: "meta" }, facts(present), h(deletion, { present, remove })),
    writer.outcome(),
    present !== undefined && h(isCollection ? collectionView : recordView, { target, present }),
  );
}

function facts(state: Exclude<KeyState, { readonly kind: "absent" }>): ComponentChild {
  const { about, revision, isStale } = state;
  const content =
    state.kind === "value"
      ? [state.value.type.split(";")[0]]
      : [typeText(about), countText(about), bytesText(about.bytes)];
  const texts = [`Revision ${grouped(revision)}`, ...content, expiryText(about)];
  return [...texts, isStale && "As this node has it"].map((text) => text && h("span", {}, text));
}

interface DeletionProps {
  readonly present: KeyState;
  readonly remove: (seen: KeyState) => void;
}

/** Asks for a confirmation in place. */
function deletion({ present, remove }: DeletionProps): ComponentChild {
  const [seen, setSeen] = useState<KeyState>();
  const ref = useRef<HTMLElement>(null);
  useDismissal(ref, seen && (() => setSeen(undefined)));
  const onClick = (): void => {
    if (seen !== undefined) remove(seen);
    setSeen(seen === undefined ? present : undefined);
  };
  const text = seen === undefined ? "Delete…" : `Delete it at ${grouped(seen.revision)}`;
  return h(
    "span",
    { class: "deletion", ref },
    seen !== undefined &&
      h("button", { type: "button", onClick: () => setSeen(undefined) }, "Keep it"),
    h("button", { type: "button", class: "danger", onClick }, text),
  );
}
