/**
 * Deletes a whole folder, after it has shown the number of keys and the user has typed its name.
 */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { grouped } from "../words.ts";
import { countOf, deleteAll } from "./pages.ts";

interface RangeProps {
  readonly prefix: ByteString;
  readonly changed: () => void;
}

export function rangeDeletion({ prefix, changed }: RangeProps): ComponentChild {
  const [said, setSaid] = useState<string>();
  const [name, setName] = useState("");
  const begin = (): void => {
    setSaid("Counting…");
    void countOf(prefix).then((found) => {
      setSaid(typeof found === "string" ? `${found} have this prefix.` : found.message);
    });
  };
  if (said === undefined) {
    return h("button", { type: "button", class: "danger", onClick: begin }, "Delete all…");
  }
  const isTyped = name === shown(prefix);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!isTyped) return;
    const tell = (deleted: number): void => setSaid(`${grouped(deleted)} are gone.`);
    void deleteAll(prefix, tell).then((refused) => {
      if (refused !== undefined) setSaid(refused.message);
      changed();
    });
  };
  const onInput = (event: Event): void => {
    if (event.currentTarget instanceof HTMLInputElement) setName(event.currentTarget.value);
  };
  return h(
    "form",
    { class: "range-deletion", onSubmit },
    h("p", { role: "status" }, said),
    h("label", { for: "typed" }, `Type ${shown(prefix)} to delete them`),
    h("input", { id: "typed", class: "mono", value: name, onInput, autocomplete: "off" }),
    h("button", { class: "danger", disabled: !isTyped }, "Delete them all"),
    h("button", { type: "button", onClick: () => setSaid(undefined) }, "Keep them"),
  );
}
