/** Shows why a read or a write has failed, and the user's choices after a conflict. */
import { type ComponentChild, h } from "preact";
import { outcomeText, type Refused } from "./api.ts";
import { diffView } from "./keys/value-view.ts";
import { useDismissal, useInSight } from "./opening.ts";

export interface Conflict {
  /** What has happened. */
  readonly text: string;
  /** What the user saw, what is there now, and what the user would write; undefined for no text. */
  readonly seen?: string | undefined;
  readonly present?: string | undefined;
  readonly mine?: string | undefined;
  /** The text of the button that writes over the present state; undefined if nothing can. */
  readonly insist?: string | undefined;
  /** Discards the user's draft. */
  readonly takeTheirs?: (() => void) | undefined;
}

export function failedRead(refused: Refused | undefined): ComponentChild {
  return refused && h("p", { class: "banner", role: "alert" }, refused.message);
}

export function refusalView({ refused }: { readonly refused: Refused }): ComponentChild {
  return h(
    "p",
    { class: "banner", role: "alert", ref: useInSight<HTMLParagraphElement>() },
    outcomeText(refused),
  );
}

interface ConflictProps {
  readonly conflict: Conflict;
  readonly leave: () => void;
  readonly insist: () => void;
  readonly force: (() => void) | undefined;
}

export function conflictView({ conflict, leave, insist, force }: ConflictProps): ComponentChild {
  const { text, seen, present, mine, takeTheirs } = conflict;
  const danger = (label: string, onClick: () => void): ComponentChild =>
    h("button", { type: "button", class: "danger", onClick }, label);
  return h(
    "div",
    { class: "conflict", ref: useInSight<HTMLDivElement>() },
    h("p", { class: "banner", role: "alert" }, h("b", {}, text), " Nothing was written."),
    difference("What they changed", seen, present),
    difference("What your version would change now", present, mine),
    conflict.insist !== undefined &&
      h(
        "p",
        { class: "choice" },
        h(
          "button",
          { type: "button", onClick: takeTheirs ?? leave },
          takeTheirs ? "Take theirs" : "Leave it",
        ),
        danger(conflict.insist, insist),
        force && danger("Do it whatever changes", force),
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

/** What a write would destroy, beyond what its form shows. */
export interface Harm {
  /** Such as the number of keys. */
  readonly amount: number;
  readonly text: string;
  /** The text of the button that writes. */
  readonly accept: string;
}

interface HarmProps {
  readonly harm: Harm;
  readonly leave: () => void;
  readonly accept: () => void;
}

export function harmView({ harm, leave, accept }: HarmProps): ComponentChild {
  const ref = useInSight<HTMLDivElement>();
  useDismissal(ref, leave);
  return h(
    "div",
    { class: "conflict", ref },
    h("p", { class: "banner", role: "alert" }, h("b", {}, harm.text), " Nothing is written yet."),
    h(
      "p",
      { class: "choice" },
      h("button", { type: "button", onClick: leave }, "Leave it"),
      h("button", { type: "button", class: "danger", onClick: accept }, harm.accept),
    ),
  );
}
