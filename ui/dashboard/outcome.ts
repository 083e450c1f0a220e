/** Shows why a read or a write has failed, and the user's choices after a conflict. */
import { type ComponentChild, h, type RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { outcomeText, type Refused } from "./api.ts";
import { diffView } from "./keys/value-view.ts";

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
  return h("p", { class: "banner", role: "alert", ref: useScrolledTo() }, outcomeText(refused));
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
    { class: "conflict", ref: useScrolledTo<HTMLDivElement>() },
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

/** The button that has written may be far below, in a long table. */
function useScrolledTo<
  Shown extends HTMLElement = HTMLParagraphElement,
>(): RefObject<Shown | null> {
  const shown = useRef<Shown>(null);
  useEffect(() => void shown.current?.scrollIntoView({ block: "nearest" }), []);
  return shown;
}
