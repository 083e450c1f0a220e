/** Shows a value: text as it is, everything else as bytes, and never as markup. */
import { type ComponentChild, h } from "preact";
import { useMemo, useState } from "preact/hooks";
import { saved } from "../saved.ts";
import { bytesText, counted } from "../words.ts";
import { diffOf } from "./diff.ts";
import { laidOut, SHOWN_BYTES_MAX } from "./json-layout.ts";
import type { Value } from "./record.ts";

/** Browsers are slow with longer texts. */
const FIRST_BYTES = 64 * 1024;
const FIRST_ROWS = 256;
const ROW_BYTES = 16;
const DIFF_LINES_MAX = 2_000;

export function valueView({ value }: { readonly value: Value }): ComponentChild {
  const [isWhole, setWhole] = useState(false);
  const { bytes } = value;
  const text = useMemo(() => linesOf(value) ?? value.text, [value]);
  const isLong =
    text === undefined ? bytes.length > FIRST_ROWS * ROW_BYTES : text.length > FIRST_BYTES;
  const shown =
    text === undefined
      ? hexRows(isWhole ? bytes : bytes.subarray(0, FIRST_ROWS * ROW_BYTES))
      : text.slice(0, isWhole ? undefined : FIRST_BYTES);
  const download = (): void => {
    saved(new Blob([bytes], { type: "application/octet-stream" }), "value");
  };
  return h(
    "div",
    {},
    h(
      "pre",
      { class: "value", tabIndex: 0, "aria-label": "Value" },
      shown === "" ? "(empty)" : shown,
    ),
    h(
      "footer",
      {},
      h("span", { class: "note" }, bytesText(bytes.length)),
      isLong &&
        !isWhole &&
        bytes.length <= SHOWN_BYTES_MAX &&
        h("button", { type: "button", onClick: () => setWhole(true) }, "Show all"),
      h("button", { type: "button", onClick: download }, "Download"),
    ),
  );
}

/** Returns formatted text for a comparison, or undefined for a binary or large value. */
export function linesOf({ text, type }: Pick<Value, "text" | "type">): string | undefined {
  return text === undefined || text.length > SHOWN_BYTES_MAX ? undefined : laidOut(text, type).text;
}

/** Formats sixteen bytes per row, in hexadecimal and as text. */
function hexRows(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let at = 0; at < bytes.length; at += ROW_BYTES) {
    const row = Array.from(bytes.subarray(at, at + ROW_BYTES));
    const digits = row.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const text = row.map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : "."));
    rows.push(`${at.toString(16).padStart(6, "0")}  ${digits.padEnd(47)}  ${text.join("")}`);
  }
  return rows.join("\n");
}

const SIGNS = { same: " ", gone: "−", new: "+", cut: " " } as const;

export function diffView(props: {
  readonly before: string;
  readonly after: string;
}): ComponentChild {
  const { before, after } = props;
  const all = useMemo(() => diffOf(before, after), [before, after]);
  if (all.length === 0) return h("p", { class: "empty" }, "Nothing differs.");
  const left = all.length - DIFF_LINES_MAX;
  const lines = all
    .slice(0, DIFF_LINES_MAX)
    .map(({ kind, text }) => h("span", { class: kind }, `${SIGNS[kind]} ${text}\n`));
  return h(
    "pre",
    { class: "value diff", tabIndex: 0, "aria-label": "What differs" },
    lines,
    left > 0 && `… and ${counted(left, "line")} more`,
  );
}
