/** Adds or changes fields of a hash. Each field with a draft keeps its own form. */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { type ByteString, shown, typed } from "../bytes.ts";
import { onText } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { useWrite } from "../writing.ts";
import { type ElementState, fieldChange } from "./element-state.ts";
import { bytesOf } from "./elements.ts";

interface Draft {
  /** Identifies the form, whose `seen` moves on if the user types during a write. */
  readonly form: symbol;
  readonly seen: ElementState;
  readonly name: string;
  readonly value: string;
  readonly isTyped: boolean;
}

export const useFieldDrafts = draftsOf<readonly Draft[]>((all) =>
  all.some(({ isTyped }) => isTyped),
);

/** Opens the form for a field, and closes those in which the user has typed nothing. */
export function withForm(drafts: readonly Draft[] = [], seen: ElementState): readonly Draft[] {
  const { name = "", value = "" } = seen.kind === "element" ? seen.element : {};
  const texts = { name: shown(bytesOf(name)), value: shown(bytesOf(value)) };
  const opened = { form: Symbol(), seen, ...texts, isTyped: false };
  const kept = drafts.filter(({ isTyped }) => isTyped);
  return kept.some((draft) => idOf(draft) === idOf(opened)) ? kept : [...kept, opened];
}

function idOf({ seen, name }: Draft): string {
  return seen.kind === "element" ? `field ${name}` : "new";
}

export function fieldForms({ target }: { readonly target: ByteString }): ComponentChild {
  const [drafts = [], setDrafts, latestDrafts] = useFieldDrafts(target);
  return drafts.map((draft) => {
    const replace = (next: readonly Draft[]): void =>
      setDrafts((all = []) => all.flatMap((each) => (each.form === draft.form ? next : [each])));
    const latest = () => latestDrafts()?.find((each) => each.form === draft.form);
    return h(fieldForm, { target, draft, latest, replace, key: draft.form });
  });
}

interface FieldProps {
  readonly target: ByteString;
  readonly draft: Draft;
  readonly latest: () => Draft | undefined;
  /** Without a draft, it closes the form. */
  readonly replace: (drafts: readonly Draft[]) => void;
}

function fieldForm({ target, draft, latest, replace }: FieldProps): ComponentChild {
  const { seen, name, value } = draft;
  const writer = useWrite<ElementState>();
  const form = useRef<HTMLFormElement>(null);
  const isNew = seen.kind !== "element";
  useEffect(
    () => form.current?.querySelector<HTMLElement>(isNew ? "input" : "textarea")?.focus(),
    [],
  );
  const close = (): void => replace([]);
  const later = {
    isTyped: () => (latest()?.value ?? value) !== value,
    rebase: (state: ElementState): void => {
      const now = latest();
      const isOwn = state.kind === "element" && bytesOf(state.element.value ?? "") === typed(value);
      if (now !== undefined && isOwn) replace([{ ...now, seen: state }]);
    },
  };
  const change = { ...fieldChange(target, seen, typed(name), typed(value)), done: close, later };
  const disabled = writer.at === "sending";
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    writer.run(change);
  };
  const onName = onText((text) => {
    replace([{ ...draft, name: text, isTyped: true }]);
    writer.reset();
  });
  const onInput = onText((text) => replace([{ ...draft, value: text, isTyped: true }]));
  const nameField = { class: "mono", value: name, readOnly: !isNew || disabled, onInput: onName };
  const valueField = { "aria-label": "Value of the field", rows: 3, spellcheck: false, value };
  return h(
    "form",
    { class: "editor field", onSubmit, ref: form },
    h("label", { class: "name" }, "Field", h("input", nameField)),
    h("textarea", { ...valueField, onInput }),
    writer.outcome(change),
    h(
      "footer",
      {},
      h("span", { class: "note" }, "Bytes that are not text are typed as \\xHH."),
      h("button", { type: "button", onClick: close }, "Cancel"),
      h("button", { class: "main", disabled }, "Write the field"),
    ),
  );
}
