/**
 * Sets or changes a quota. A PUT replaces all limits, so the draft has only the fields in which the
 * user has typed, and the others come from the quota over which the page writes.
 */
import { type ComponentChild, h } from "preact";
import type { QuotaLimits } from "../../../clients/contract.ts";
import { typed as bytesTyped, shown } from "../bytes.ts";
import { onText } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { useWrite } from "../writing.ts";
import { LIMITS, placeOf, type QuotaState, quotaChange, WHEN_FULL } from "./change.ts";

type FieldName = "prefix" | "db" | keyof QuotaLimits;

interface Draft {
  /** Identifies a form that "Change" has opened. Its `seen` moves on if the user types on. */
  readonly form?: symbol;
  readonly seen: QuotaState;
  readonly typed: Readonly<Partial<Record<FieldName, string>>>;
}

const BLANK: Draft = { seen: undefined, typed: {} };
const EVICTS =
  "Keys beyond the limits are deleted; you see their number first. An empty prefix stands for the whole database.";
const LABELS = { ...Object.fromEntries(LIMITS), db: "Database" };

export function isTyped({ typed }: Draft): boolean {
  return Object.keys(typed).length > 0;
}

export const useQuotaDraft = draftsOf(isTyped);

export function quotaForm(): ComponentChild {
  const [draft = BLANK, setDraft, latest] = useQuotaDraft();
  const writer = useWrite<QuotaState>(LABELS);
  const { form, seen, typed } = draft;
  const { prefix = seen ? shown(placeOf(seen).prefix) : "", db = `${seen?.db ?? 0}` } = typed;
  const place = seen ? placeOf(seen) : { db: Number(db), prefix: bytesTyped(prefix) };
  const close = (): void => setDraft((now) => (now?.form === form ? undefined : now));
  // A new quota takes nothing from the quota that it replaces.
  const limitsOver = (state: QuotaState) => limitsOf(typed, seen && (state ?? seen));
  const ofQuota = quotaChange(place, seen, limitsOver);
  const later = {
    isTyped: (): boolean => {
      const now = latest();
      return now !== undefined && now.form === form && now.typed !== typed;
    },
    rebase: (state: QuotaState): void => {
      if (ofQuota.isDone?.(state)) setDraft((now) => now && { ...now, seen: state });
    },
  };
  const change = { ...ofQuota, done: close, later };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    writer.run(change);
  };
  const onInput = (name: FieldName) =>
    onText((text) => {
      setDraft((now = BLANK) => ({ ...now, typed: { ...now.typed, [name]: text } }));
      if (name === "prefix" || name === "db" || writer.at === "asking") writer.reset();
    });
  const disabled = writer.at === "sending";
  const field = (name: FieldName, title: string, value: string, attributes: object) =>
    h("label", {}, title, h("input", { ...attributes, value, onInput: onInput(name) }));
  const readOnly = seen !== undefined || disabled;
  const evict = typed.evict ?? seen?.evict ?? "";
  const options = WHEN_FULL.map(([value, text]) => h("option", { value }, text));
  const cancel = (): void => {
    close();
    writer.reset();
  };
  return [
    h(
      "form",
      { class: "quota-form", onSubmit },
      field("prefix", "Prefix", prefix, { readOnly }),
      field("db", "Database", db, { type: "number", min: 0, readOnly }),
      LIMITS.map(([name, title]) =>
        field(name, title, typed[name] ?? `${seen?.[name] ?? ""}`, { type: "number", min: 1 }),
      ),
      h(
        "label",
        {},
        "When full",
        h("select", { value: evict, onInput: onInput("evict") }, options),
      ),
      evict !== "" && h("p", { class: "note" }, EVICTS),
      h("button", { disabled }, evict === "" ? "Set the quota" : "Set the quota and evict"),
      draft !== BLANK && h("button", { type: "button", onClick: cancel }, "Cancel"),
    ),
    writer.outcome(change),
  ];
}

function limitsOf(typed: Draft["typed"], base: QuotaState): QuotaLimits {
  const numbers = LIMITS.flatMap(([name]) => {
    const text = typed[name] ?? `${base?.[name] ?? ""}`;
    return text === "" ? [] : [[name, Number(text)]];
  });
  const evict = typed.evict ?? base?.evict ?? "";
  return Object.fromEntries(evict === "" ? numbers : [...numbers, ["evict", evict]]);
}
