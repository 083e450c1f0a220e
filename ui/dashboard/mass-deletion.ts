/**
 * Deletes a whole folder or all jobs of a queue, after it has shown their number and the user has
 * typed the name.
 */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { Refused } from "./api.ts";
import { onText } from "./controls.ts";
import { grouped } from "./words.ts";

interface MassDeletionProps {
  /** The text of the first button. */
  readonly text: string;
  readonly name: string;
  /** Returns a sentence about what would be deleted. */
  readonly count: () => Promise<string>;
  readonly remove: (tell: (deleted: number) => void) => Promise<Refused | undefined>;
  readonly changed: () => void;
}

export function massDeletion(props: MassDeletionProps): ComponentChild {
  const { text, name, count, remove, changed } = props;
  const [said, setSaid] = useState<string>();
  const [typed, setTyped] = useState("");
  const begin = (): void => {
    setSaid("Counting…");
    setTyped("");
    void count().then(setSaid);
  };
  if (said === undefined) {
    return h("button", { type: "button", class: "danger", onClick: begin }, text);
  }
  const isTyped = typed === name;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!isTyped) return;
    setTyped("");
    void remove((deleted) => setSaid(`${grouped(deleted)} are gone.`)).then((refused) => {
      setSaid(refused?.message);
      changed();
    });
  };
  const onInput = onText(setTyped);
  return h(
    "form",
    { class: "mass-deletion", onSubmit },
    h("p", { role: "status" }, said),
    h("label", { for: "typed" }, `Type ${name} to delete them`),
    h("input", { id: "typed", class: "mono", value: typed, onInput, autocomplete: "off" }),
    h("button", { class: "danger", disabled: !isTyped }, "Delete them all"),
    h("button", { type: "button", onClick: () => setSaid(undefined) }, "Cancel"),
  );
}
