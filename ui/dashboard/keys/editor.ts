/**
 * Changes a value or creates a key. The editor keeps the state at which it opened, and a draft
 * carries that state to its next opening. The key keeps its expiry or its lease.
 */
import { type ComponentChild, h } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { ByteString } from "../bytes.ts";
import { onText } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { bytesText, grouped } from "../words.ts";
import { type Change, useWrite } from "../writing.ts";
import { TTL_LABELS } from "./expiry.ts";
import { laidOut, SHOWN_BYTES_MAX } from "./json-layout.ts";
import { type KeyState, valueChange } from "./key-state.ts";
import { withLineEnds, withLineFeeds } from "./line-ends.ts";
import type { Value } from "./record.ts";
import { linesOf } from "./value-view.ts";

const TYPES = [
  ["text/plain; charset=utf-8", "Text"],
  ["application/json", "JSON"],
] as const;
const BYTES = "application/octet-stream";

/** Has only the parts that the user has changed. */
interface Draft {
  readonly seen: KeyState;
  readonly text?: string;
  readonly type?: string;
  readonly file?: File | undefined;
}

export const useValueDraft = draftsOf<Draft>(({ text, file }) => (text ?? file) !== undefined);

interface EditorProps {
  /** Undefined while the name is not valid. */
  readonly target: ByteString | undefined;
  readonly draftName: string;
  readonly present: KeyState;
  /** The expiry of a new key: a time with a unit, or null for none. */
  readonly ttl?: string | null;
  readonly written: () => void;
  readonly cancelled: () => void;
}

export function editor(props: EditorProps): ComponentChild {
  const { target, draftName, present, ttl } = props;
  const [draft, setDraft, latest] = useValueDraft(draftName);
  const [, setKeyDraft] = useValueDraft(target ?? draftName);
  const writer = useWrite<KeyState>(TTL_LABELS);
  // The user reads and selects before the first keystroke, so the text must not follow the key.
  const [opened] = useState(present);
  const seen = draft?.seen ?? opened;
  const value = seen.kind === "value" ? seen.value : undefined;
  const original = useMemo(() => originalOf(value), [value]);
  const { text = original.text, type = original.type, file } = draft ?? {};
  const edit = (part: Omit<Draft, "seen">): void => setDraft((old) => ({ seen, ...old, ...part }));
  const closing = (then: () => void) => (): void => {
    setDraft(() => undefined);
    then();
  };
  const own = (): string => original.restored(text, type);
  const ofValue = valueChange(
    target ?? "",
    seen,
    () => ({ body: file ?? own(), type: file ? BYTES : type, ttl }),
    () => (file ? undefined : linesOf({ text: own(), type })),
  );
  const change: Change<KeyState> = {
    ...ofValue,
    explain: (state) => ({
      ...ofValue.explain(state),
      takeTheirs: state.kind === "value" ? closing(props.written) : undefined,
    }),
    done: closing(props.written),
    later: {
      isTyped: () => isTypedSince(draft, latest()),
      rebase: (state) => {
        const now = latest();
        if (!now || file || state.kind !== "value" || state.value.text !== own()) return;
        // The draft of a new key goes on in the view of that key.
        if (draftName !== target) closing(props.written)();
        setKeyDraft(() => ({ ...now, seen: state }));
      },
    },
  };
  // The field is empty because it cannot show the value, and not because the user has emptied it.
  const isBlank = original.obstacle !== undefined && text === "" && file === undefined;
  const disabled = target === undefined || isBlank || writer.at === "sending";
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (disabled) return;
    // A repetition must meet the same state, also after a look at another view.
    edit({});
    writer.run(change);
  };
  const label = value ? `Write if still at ${grouped(seen.revision)}` : "Write the new key";
  return h(
    "form",
    { class: "editor", onSubmit },
    original.obstacle && hint(original.obstacle),
    valueField(text, file !== undefined, (typed) => edit({ text: typed }), onSubmit),
    writer.outcome(change),
    h(
      "footer",
      {},
      typeChoice(type, (chosen) => edit({ type: chosen })),
      fileField(file, (chosen) => edit({ file: chosen })),
      h("button", { type: "button", onClick: closing(props.cancelled) }, "Cancel"),
      h("button", { class: "main", disabled }, label),
    ),
  );
}

function isTypedSince(sent: Draft | undefined, now: Draft | undefined): boolean {
  const parts = ["text", "type", "file"] as const;
  return now !== undefined && parts.some((part) => now[part] !== sent?.[part]);
}

function valueField(
  value: string,
  disabled: boolean,
  take: (text: string) => void,
  submit: (event: Event) => void,
): ComponentChild {
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) submit(event);
  };
  const looks = { spellcheck: false, "aria-label": "Value", rows: 14 };
  return h("textarea", { ...looks, value, disabled, onInput: onText(take), onKeyDown });
}

interface Original {
  readonly text: string;
  readonly type: string;
  /** Why the field does not have the value. */
  readonly obstacle: "large" | "binary" | undefined;
  /** Returns the typed text with the layout and the line ends of the value. */
  readonly restored: (typed: string, type: string) => string;
}

function originalOf(value: Value | undefined): Original {
  const isLarge = (value?.bytes.length ?? 0) > SHOWN_BYTES_MAX;
  const isBinary = value !== undefined && value.text === undefined;
  const before = isLarge ? "" : (value?.text ?? "");
  const laid = laidOut(before, value?.type ?? "");
  return {
    text: withLineFeeds(laid.text),
    type: value === undefined || isBinary ? TYPES[0][0] : value.type,
    obstacle: isLarge ? "large" : isBinary ? "binary" : undefined,
    restored: (typed, type) => {
      const text = withLineEnds(typed, before);
      return type === value?.type ? laid.back(text) : text;
    },
  };
}

function hint(obstacle: "large" | "binary"): ComponentChild {
  const text = `This value is ${obstacle}. You can replace it with a file or a text.`;
  return h("p", { class: "hint" }, text);
}

function typeChoice(type: string, choose: (type: string) => void): ComponentChild {
  const options = TYPES.map(([value, name]) => h("option", { value }, name));
  return h("select", { "aria-label": "Kept as", value: type, onChange: onText(choose) }, options);
}

/** A field that is drawn again has lost its file, which the draft still has. */
function fileField(
  file: File | undefined,
  choose: (file: File | undefined) => void,
): ComponentChild {
  const onChange = (event: Event): void => {
    if (event.currentTarget instanceof HTMLInputElement) choose(event.currentTarget.files?.[0]);
  };
  return [
    h("label", { class: "file" }, "or a file ", h("input", { type: "file", onChange })),
    file && h("span", { class: "note" }, `${file.name}, ${bytesText(file.size)}`),
  ];
}
