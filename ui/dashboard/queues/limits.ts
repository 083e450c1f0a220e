/** Shows the limits of a queue or a group, with the buttons that change them and pause the jobs. */
import { type ComponentChild, type ComponentChildren, h } from "preact";
import type { StoredLimits } from "../../../clients/contract.ts";
import { type ByteString, shown } from "../bytes.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { useWrite } from "../writing.ts";
import { readLimits, setPause, type Target } from "./calls.ts";
import { limitsForm, limitsText, useLimitsDraft } from "./limits-form.ts";

interface ControlsProps {
  readonly target: Target;
  readonly limits: StoredLimits;
  readonly isPaused: boolean;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

export function limitsView({
  name,
  isPaused,
}: Pick<ControlsProps, "isPaused"> & { readonly name: ByteString }): ComponentChild {
  const { data: limits, refused } = useLive(() => readLimits({ name }), []);
  return h(
    "section",
    { class: "card limits", "aria-label": "Limits" },
    h("header", {}, h("h2", {}, "Limits")),
    failedRead(refused),
    limits && h(controlsView, { target: { name }, limits, isPaused }),
  );
}

export function controlsView({
  target,
  limits,
  isPaused,
  children,
}: ControlsProps): ComponentChild {
  const [draft, setDraft] = useLimitsDraft(target);
  const { send, outcome, at } = useWrite();
  const button = (text: string, onClick: () => void) => {
    const label = `${text}: ${shown(target.group ?? target.name)}`;
    // The key keeps a press that began on "Pause" from ending on "Resume".
    return h(
      "button",
      { key: text, type: "button", "aria-label": label, disabled: at === "sending", onClick },
      text,
    );
  };
  const text = limitsText(limits) || (target.group === undefined && "No limits.");
  return h(
    "div",
    { class: "controls" },
    outcome(),
    text && h("p", {}, text),
    draft && h(limitsForm, { target, draft }),
    h(
      "div",
      { class: "buttons" },
      button(isPaused ? "Resume" : "Pause", () =>
        send((once) => setPause(once, target, isPaused ? "resume" : "pause")),
      ),
      !draft && button("Change limits", () => setDraft(() => ({ seen: limits, typed: {} }))),
      children,
    ),
  );
}
