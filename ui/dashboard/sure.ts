/**
 * A button that asks for a confirmation in place before an action that cannot be undone. The action
 * is that of the first click, since the row may show something else by the second.
 */
import { type ComponentChild, h } from "preact";
import { useRef, useState } from "preact/hooks";
import { useDismissal } from "./opening.ts";

export interface Act {
  readonly text: string;
  readonly act: () => void;
}

export function sure({ text, act, name }: Act & { readonly name: string }): ComponentChild {
  const [asked, setAsked] = useState<Pick<Act, "act">>();
  const ref = useRef<HTMLButtonElement>(null);
  useDismissal(ref, asked && (() => setAsked(undefined)));
  const onClick = (): void => {
    asked?.act();
    setAsked(asked === undefined ? { act } : undefined);
  };
  const label = asked === undefined ? text : "Yes, do it";
  const attributes = {
    type: "button",
    class: "danger",
    "aria-label": `${label}: ${name}`,
  } as const;
  return h("button", { ...attributes, ref, onClick }, label);
}
