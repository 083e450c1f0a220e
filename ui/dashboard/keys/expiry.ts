/** Sets or removes the expiry of a key. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { ByteString } from "../bytes.ts";
import { onText } from "../controls.ts";
import { useWrite } from "../writing.ts";
import { expiryText } from "./facts.ts";
import { expiryChange, type KeyState } from "./key-state.ts";

export const TTL_LABELS = { ttl: "Expire in" } as const;

interface ExpiryProps {
  readonly target: ByteString;
  readonly present: KeyState;
  readonly close: () => void;
}

export function expiryForm({ target, present, close }: ExpiryProps): ComponentChild {
  const [seen] = useState(present);
  const [ttl, setTtl] = useState("");
  const writer = useWrite<KeyState>(TTL_LABELS);
  const set = (to: string | null): void =>
    writer.run({ ...expiryChange(target, seen, to), done: close });
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    set(ttl);
  };
  const type = (text: string): void => {
    setTtl(text);
    writer.reset();
  };
  const isRemovable = seen.kind === "value" && expiryText(seen.about) !== "";
  const disabled = writer.at === "sending";
  return h(
    "form",
    { onSubmit },
    h(
      "p",
      { class: "choice" },
      ttlField(ttl, type, true),
      h("button", { class: "main", disabled }, "Set the expiry"),
      isRemovable &&
        h("button", { type: "button", disabled, onClick: () => set(null) }, "Never expire"),
    ),
    h("p", { class: "hint last" }, "This replaces an earlier expiry or a lease."),
    writer.outcome(),
  );
}

export function ttlField(
  value: string,
  take: (ttl: string) => void,
  required: boolean,
): ComponentChild {
  const field = {
    value,
    onInput: onText(take),
    placeholder: "30s, 5m, 1h, 7d",
    size: 14,
    required,
  };
  return h("label", {}, `${TTL_LABELS.ttl} `, h("input", field));
}
