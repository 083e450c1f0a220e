/**
 * Changes the limits of a queue or a group. A PUT replaces all limits, so the draft has only the
 * fields in which the user has typed, and the others come from the limits over which the page
 * writes. The lists have no ETags, so the page reads the limits again for its condition.
 */
import { type ComponentChild, h } from "preact";
import type { StoredLimits } from "../../../clients/contract.ts";
import type { ByteString } from "../bytes.ts";
import { onText } from "../controls.ts";
import { type Drafted, draftsOf } from "../drafts.ts";
import { grouped } from "../words.ts";
import { type Change, useWrite } from "../writing.ts";
import { limitsWriter, readLimits, type Target } from "./calls.ts";

const NUMBERS = [
  ["concurrency", "Jobs at once"],
  ["rate", "Starts"],
  ["perMs", "Per milliseconds"],
] as const;

const LABELS = {
  ...Object.fromEntries(NUMBERS),
  "The field per": "Per milliseconds",
  "a window": "Per milliseconds",
  "a rate": "Starts",
  ordered: "Order",
};

type Part = "own" | "eachGroup";
type FieldName = (typeof NUMBERS)[number][0] | "ordered";
type Fields = Readonly<Partial<Record<FieldName, string>>>;

interface Draft {
  readonly seen: StoredLimits;
  readonly typed: Readonly<Partial<Record<Part, Fields>>>;
}

const useDraft = draftsOf<Draft>(({ typed }) => Object.keys(typed).length > 0);

export function useLimitsDraft({ name, group }: Target): Drafted<Draft> {
  return useDraft(JSON.stringify([name, group]));
}

/** The groups of a queue whose forms are open. */
export function useDraftedGroups(queue: ByteString): readonly ByteString[] {
  const [, , , names] = useDraft();
  return names().flatMap((each) => {
    const [name, group]: [ByteString, ByteString | null] = JSON.parse(each);
    return name === queue && group !== null ? [group] : [];
  });
}

export function limitsForm({
  target,
  draft,
}: {
  readonly target: Target;
  readonly draft: Draft;
}): ComponentChild {
  const [, setDraft] = useLimitsDraft(target);
  const writer = useWrite<StoredLimits>(LABELS);
  const close = (): void => setDraft(() => undefined);
  const change = { ...changeOf(target, draft), done: close };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    writer.run(change);
  };
  // Nothing can be typed during a write, so its answer discards no text.
  const disabled = writer.at === "sending";
  const fieldset = (part: Part, title: string): ComponentChild => {
    const fields = fieldsOf(draft.seen, draft, part);
    const onInput = (name: FieldName) =>
      onText((text) =>
        setDraft(
          (now) =>
            now && {
              ...now,
              typed: { ...now.typed, [part]: { ...now.typed[part], [name]: text } },
            },
        ),
      );
    const numbers = NUMBERS.map(([name, label]) =>
      h(
        "label",
        {},
        label,
        h("input", { type: "number", min: 1, value: fields[name], onInput: onInput(name) }),
      ),
    );
    const orders = [
      h("option", { value: "" }, "Not set"),
      h("option", { value: "false" }, "Any"),
      h("option", { value: "true" }, "One by one"),
    ];
    const order = h("select", { value: fields.ordered, onInput: onInput("ordered") }, orders);
    const isOfGroup = part === "eachGroup" || target.group !== undefined;
    return h(
      "fieldset",
      { disabled },
      h("legend", {}, title),
      numbers,
      isOfGroup && h("label", {}, "Order", order),
    );
  };
  return [
    h(
      "form",
      { class: "quota-form", onSubmit },
      target.group === undefined
        ? [fieldset("own", "Whole queue"), fieldset("eachGroup", "Each group")]
        : fieldset("own", "This group; an empty field is as for each group"),
      h("button", { disabled }, "Set the limits"),
      h("button", { type: "button", disabled, onClick: close }, "Discard"),
    ),
    writer.outcome(change),
  ];
}

function changeOf(target: Target, draft: Draft): Change<StoredLimits> {
  const limitsOver = (state: StoredLimits): StoredLimits => {
    const eachGroup = limitsIn(fieldsOf(state, draft, "eachGroup"));
    return {
      ...limitsIn(fieldsOf(state, draft, "own")),
      ...(Object.keys(eachGroup).length > 0 && { eachGroup }),
    };
  };
  const write = limitsWriter(target);
  return {
    seen: draft.seen,
    read: () => readLimits(target),
    write: (state, once) =>
      write(once, limitsOver(state), (present) => limitsText(present) === limitsText(state)),
    isDone: (present) => limitsText(present) === limitsText(limitsOver(present)),
    explain: (present) => ({
      text: "Someone else has changed the limits.",
      seen: limitsText(draft.seen),
      present: limitsText(present),
      mine: limitsText(limitsOver(present)),
      insist: "Apply my changes",
    }),
  };
}

function fieldsOf(state: StoredLimits, { typed }: Draft, part: Part): Required<Fields> {
  const {
    concurrency = "",
    rate = "",
    perMs = "",
    ordered = "",
  } = (part === "own" ? state : state.eachGroup) ?? {};
  return {
    concurrency: `${concurrency}`,
    rate: `${rate}`,
    perMs: `${perMs}`,
    ordered: `${ordered}`,
    ...typed[part],
  };
}

function limitsIn(fields: Fields): StoredLimits {
  const given = Object.entries(fields).filter(([, text]) => text !== "");
  return Object.fromEntries(
    given.map(([name, text]) => [name, name === "ordered" ? text === "true" : Number(text)]),
  );
}

/** Has a line for each limit. Different limits have different texts. */
export function limitsText(limits: StoredLimits): string {
  const ofEach = linesOf(limits.eachGroup ?? {}).map((line) => `Each group: ${line}`);
  return [...linesOf(limits), ...ofEach].join("\n");
}

function linesOf({ concurrency, rate, perMs = 0, ordered }: StoredLimits): readonly string[] {
  const window = perMs % 1_000 === 0 ? `${grouped(perMs / 1_000)} s` : `${grouped(perMs)} ms`;
  return [
    ...(concurrency === undefined ? [] : [`${grouped(concurrency)} at once`]),
    ...(rate === undefined ? [] : [`${grouped(rate)} per ${window}`]),
    ...(ordered === undefined ? [] : [ordered ? "one by one, in order" : "in any order"]),
  ];
}
