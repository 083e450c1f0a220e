/**
 * Deletes a whole folder, or all jobs of a queue or a group, after it has shown what it deletes and
 * the user has typed the name.
 */
import { type ComponentChild, h } from "preact";
import { useId, useState } from "preact/hooks";
import type { Refused } from "./api.ts";
import { onText } from "./controls.ts";
import { useDismissal, useInSight } from "./opening.ts";
import { useLive } from "./reading.ts";
import { grouped } from "./words.ts";
import { type Outcome, useWrite } from "./writing.ts";

interface MassDeletionProps {
  /** The text of the first button. */
  readonly text: string;
  readonly name: string;
  /** Returns a sentence about what would be deleted. */
  readonly count: () => Promise<string | Refused>;
  readonly remove: (tell: (deleted: number) => void) => Promise<Outcome>;
  /** For a parent that must stay while the form is open. */
  readonly onToggle?: (isOpen: boolean) => void;
}

export function massDeletion(props: MassDeletionProps): ComponentChild {
  const [isOpen, setOpen] = useState(false);
  const toggle = (): void => {
    setOpen(!isOpen);
    props.onToggle?.(!isOpen);
  };
  if (isOpen) return h(confirmation, { ...props, close: toggle });
  return h("button", { type: "button", class: "danger", onClick: toggle }, props.text);
}

function confirmation(props: MassDeletionProps & { readonly close: () => void }): ComponentChild {
  const { name, count, remove, close } = props;
  const { data = "Counting…", refused } = useLive(count, [name]);
  const [typed, setTyped] = useState("");
  const [deleted, setDeleted] = useState(0);
  const writer = useWrite();
  const id = useId();
  const ref = useInSight<HTMLFormElement>();
  // Without the name nothing can be deleted, and the user may look around before typing it.
  useDismissal(ref, (by) => (by === "escape" && writer.at !== "sending" ? close() : setTyped("")));
  const isTyped = typed === name;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!isTyped) return;
    setTyped("");
    setDeleted(0);
    writer.send(async () => {
      let isBegun = false;
      const failure = await remove((count) => {
        isBegun ||= count > 0;
        setDeleted(count);
      });
      const isPart = failure !== undefined && isBegun && failure.outcome !== "applied";
      return isPart ? { ...failure, outcome: "partly_applied" } : failure;
    }, close);
  };
  const said =
    writer.at === "sending"
      ? `${grouped(deleted)} ${deleted === 1 ? "is" : "are"} gone.`
      : (refused?.message ?? data);
  const onInput = onText(setTyped);
  return h(
    "form",
    { class: "mass-deletion", onSubmit, ref },
    writer.outcome(),
    h("p", { role: "status" }, said),
    h("label", { for: id }, `Type ${name} to delete them`),
    h("input", { id, class: "mono", value: typed, onInput, autocomplete: "off" }),
    h("button", { class: "danger", disabled: !isTyped }, "Delete them all"),
    h("button", { type: "button", onClick: close }, "Cancel"),
  );
}
