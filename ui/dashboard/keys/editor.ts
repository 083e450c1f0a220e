/**
 * Changes a value or creates a key. A write is only made if the key has not changed since the user
 * began. Otherwise the new value is shown, so that nobody overwrites it unseen. The key keeps its
 * expiry or its lease.
 */
import { type ComponentChild, h } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { outcomeText, type Refused } from "../api.ts";
import type { ByteString } from "../bytes.ts";
import { bytesText, grouped } from "../words.ts";
import { laidOut, SHOWN_BYTES_MAX } from "./json-layout.ts";
import { readValue, type Value, writeValue } from "./record.ts";
import { diffView, linesOf } from "./value-view.ts";

const TYPES = [
  ["text/plain; charset=utf-8", "Text"],
  ["application/json", "JSON"],
] as const;
const BYTES = "application/octet-stream";

interface EditorProps {
  /** Undefined while the name is not valid. */
  readonly target: ByteString | undefined;
  /** Undefined for a new key. */
  readonly value: Value | undefined;
  readonly done: () => void;
}

function hint(obstacle: "large" | "binary"): ComponentChild {
  const text = `This value is ${obstacle}. You can replace it with a file or a text.`;
  return h("p", { class: "hint" }, text);
}

export function editor({ target, value, done }: EditorProps): ComponentChild {
  const field = useRef<HTMLTextAreaElement>(null);
  const [type, setType] = useState<string>(value?.text === undefined ? TYPES[0][0] : value.type);
  const [file, setFile] = useState<File>();
  const [refused, setRefused] = useState<Refused>();
  const [theirs, setTheirs] = useState<Value>();
  const [isWriting, setWriting] = useState(false);
  const isLarge = (value?.bytes.length ?? 0) > SHOWN_BYTES_MAX;
  const before = isLarge ? undefined : value?.text;
  const laid = useMemo(() => laidOut(before ?? "", value?.type ?? ""), [value]);
  const own = (): string => {
    const typed = withLineEnds(field.current?.value ?? "", before ?? "");
    return type === value?.type ? laid.back(typed) : typed;
  };
  const write = async (revision: number): Promise<void> => {
    if (target === undefined || isWriting) return;
    setWriting(true);
    const body = file ?? own();
    const written = await writeValue(target, { body, type: file ? BYTES : type, revision });
    setWriting(false);
    if (typeof written === "number") {
      done();
      return;
    }
    setRefused(written);
    const found = written.status === 412 ? await readValue(target) : undefined;
    setTheirs(found !== undefined && "bytes" in found ? found : undefined);
  };
  const began = value?.revision ?? 0;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    void write(began);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) void write(began);
  };
  const text = {
    ref: field,
    defaultValue: laid.text,
    spellcheck: false,
    onKeyDown,
    "aria-label": "Value",
    disabled: file !== undefined,
    rows: 14,
  };
  const label = value === undefined ? "Write the new key" : `Write if still at ${grouped(began)}`;
  return h(
    "form",
    { class: "editor", onSubmit },
    value !== undefined && before === undefined && hint(isLarge ? "large" : "binary"),
    h("textarea", text),
    refused &&
      conflict({
        refused,
        theirs,
        write,
        done,
        before: value && linesOf(value),
        mine: file === undefined ? linesOf({ text: own(), type }) : undefined,
      }),
    h(
      "footer",
      {},
      typeChoice(type, setType),
      h("label", { class: "file" }, "or a file ", fileField(setFile)),
      file && h("span", { class: "note" }, bytesText(file.size)),
      h("button", { class: "main", disabled: target === undefined || isWriting }, label),
    ),
  );
}

function typeChoice(type: string, choose: (type: string) => void): ComponentChild {
  const options = TYPES.map(([value, name]) => h("option", { value }, name));
  const onChange = (event: Event): void => {
    if (event.currentTarget instanceof HTMLSelectElement) choose(event.currentTarget.value);
  };
  return h("select", { "aria-label": "Kept as", value: type, onChange }, options);
}

function fileField(choose: (file: File | undefined) => void): ComponentChild {
  const onChange = (event: Event): void => {
    if (event.currentTarget instanceof HTMLInputElement) choose(event.currentTarget.files?.[0]);
  };
  return h("input", { type: "file", onChange });
}

interface ConflictProps {
  readonly refused: Refused;
  readonly theirs: Value | undefined;
  /** The text when the user began; undefined for a new key and for binary values. */
  readonly before: string | undefined;
  /** Undefined for a file. */
  readonly mine: string | undefined;
  readonly write: (revision: number) => Promise<void>;
  readonly done: () => void;
}

function conflict({ refused, theirs, before, mine, write, done }: ConflictProps): ComponentChild {
  if (refused.status !== 412) {
    return h("p", { class: "banner", role: "alert" }, outcomeText(refused));
  }
  if (theirs === undefined) {
    const again = h("button", { type: "button", onClick: () => write(0) }, "Create it again");
    return h(
      "p",
      { class: "banner", role: "alert" },
      "The key is gone. Nothing was written. A new key has no expiry. ",
      again,
    );
  }
  const { revision } = theirs;
  const text = linesOf(theirs);
  const words = `The key is at revision ${grouped(revision)} now. Nothing was written.`;
  const over = { type: "button", class: "danger", onClick: () => write(revision) } as const;
  return h(
    "div",
    { class: "conflict" },
    h("p", { class: "banner", role: "alert" }, h("b", {}, "Someone else wrote first. "), words),
    difference("What they changed", before, text),
    difference("What your version would change now", text, mine),
    h(
      "p",
      { class: "choice" },
      h("button", { type: "button", onClick: done }, "Take theirs"),
      h("button", over, `Write mine over ${grouped(revision)}`),
    ),
  );
}

function difference(
  title: string,
  before: string | undefined,
  after: string | undefined,
): ComponentChild {
  if (before === undefined || after === undefined) return false;
  return h("section", { "aria-label": title }, h("h3", {}, title), h(diffView, { before, after }));
}

/** A text field has only one kind of line end, so the original one is restored. */
function withLineEnds(typed: string, before: string): string {
  const isDos = before.includes("\r\n") && !/[^\r]\n/u.test(before);
  return isDos ? typed.replaceAll("\n", "\r\n") : typed;
}
