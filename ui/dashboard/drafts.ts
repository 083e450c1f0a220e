/**
 * Keeps what the user has typed until it is written or cancelled, whichever view is open. Drafts
 * may be secret, so they stay in memory, and the browser asks before it closes a page with one.
 */
import { useEffect, useState } from "preact/hooks";
import { signals } from "./api.ts";
import { shownDatabase } from "./route.ts";

const DRAFTED = "drafted";

/**
 * The second part changes the draft, or discards it for undefined. The third returns the draft as
 * it is by then, for the answer to a write. The fourth lists the names of all drafts of this kind.
 */
export type Drafted<Draft> = readonly [
  Draft | undefined,
  (change: (draft: Draft | undefined) => Draft | undefined) => void,
  () => Draft | undefined,
  () => readonly string[],
];

/**
 * Returns the hook for one kind of form, with a draft for each name and database. `isTyped` tells
 * a draft with the user's work from a form that is merely open.
 */
export function draftsOf<Draft>(
  isTyped: (draft: Draft) => boolean,
): (name?: string) => Drafted<Draft> {
  const drafts = new Map<string, Draft>();
  addEventListener("beforeunload", (event) => {
    if ([...drafts.values()].some(isTyped)) event.preventDefault();
  });
  return (name = "") => {
    const database = `${shownDatabase()} `;
    const id = database + name;
    const [, setChanges] = useState(0);
    const draw = (): void => setChanges((count) => count + 1);
    useEffect(() => {
      signals.addEventListener(DRAFTED, draw);
      return () => signals.removeEventListener(DRAFTED, draw);
    }, []);
    return [
      drafts.get(id),
      (change) => {
        const draft = change(drafts.get(id));
        if (draft === undefined) drafts.delete(id);
        else drafts.set(id, draft);
        // The effect above begins only after the first frame.
        draw();
        signals.dispatchEvent(new Event(DRAFTED));
      },
      () => drafts.get(id),
      () =>
        [...drafts.keys()].flatMap((each) =>
          each.startsWith(database) ? each.slice(database.length) : [],
        ),
    ];
  };
}
