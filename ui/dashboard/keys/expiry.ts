/** Sets or removes the expiry of a key. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import { outcomeText, type Refused } from "../api.ts";
import { onText } from "../controls.ts";

interface ExpiryProps {
  /** `ttl` is a time with a unit, as the user typed it. */
  readonly set: (ttl: string) => Promise<Refused | undefined>;
  /** Undefined if there is no expiry that the page can remove. */
  readonly remove?: (() => Promise<Refused | undefined>) | undefined;
  readonly again: () => void;
}

export function expiryForm({ set, remove, again }: ExpiryProps): ComponentChild {
  const [ttl, setTtl] = useState("");
  const [refused, setRefused] = useState<Refused>();
  const write = async (writing: Promise<Refused | undefined>): Promise<void> => {
    const refusal = await writing;
    setRefused(refusal);
    if (refusal === undefined) again();
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    void write(set(ttl.replaceAll(" ", "")));
  };
  const onInput = onText(setTtl);
  const field = { value: ttl, onInput, placeholder: "30s, 5m, 1h, 7d", size: 14, required: true };
  return h(
    "form",
    { onSubmit },
    refused && h("p", { class: "banner", role: "alert" }, outcomeText(refused)),
    h(
      "p",
      { class: "choice" },
      h("label", {}, "Expire in ", h("input", field)),
      h("button", { class: "main" }, "Set the expiry"),
      remove && h("button", { type: "button", onClick: () => write(remove()) }, "Never expire"),
    ),
    h("p", { class: "hint last" }, "This replaces an earlier expiry or a lease."),
  );
}
