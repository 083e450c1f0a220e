/**
 * A line with a button that copies it. Without HTTPS, a browser does not let pages use the
 * clipboard, so the line is selected. A line with "…" would not run as it is, and has no button.
 */
import { type ComponentChild, h } from "preact";
import { useRef, useState } from "preact/hooks";

export function copied({ text }: { readonly text: string }): ComponentChild {
  const [isCopied, setCopied] = useState(false);
  const line = useRef<HTMLElement>(null);
  const copy = (): void => {
    if (navigator.clipboard === undefined) {
      if (line.current !== null) getSelection()?.selectAllChildren(line.current);
      return;
    }
    navigator.clipboard.writeText(text).then(
      () => setCopied(true),
      () => setCopied(false),
    );
  };
  const button = { type: "button", onClick: copy, "aria-label": `Copy: ${text}` } as const;
  return h(
    "div",
    { class: "copied" },
    h("code", { ref: line }, text),
    !text.includes("…") && h("button", button, isCopied ? "Copied" : "Copy"),
  );
}
