/** Controls that several views share. */
import { type ComponentChild, h } from "preact";
import { shownDatabase } from "./route.ts";

const DATABASES = 16;

/** Returns a listener that passes on the value of its field. */
export function onText(use: (text: string) => void): (event: Event) => void {
  return ({ currentTarget }) => use(String(Object(currentTarget).value));
}

/** `after` is where the shown page begins, and `next` where the next one would. */
export function pager(
  after: string | undefined,
  next: string | undefined,
  go: (after: string | undefined) => void,
): ComponentChild {
  if (after === undefined && next === undefined) return false;
  const button = (text: string, to: string | undefined, disabled: boolean) =>
    h("button", { type: "button", class: "repeatable", disabled, onClick: () => go(to) }, text);
  return h(
    "footer",
    {},
    button("First page", undefined, after === undefined),
    button("Next page", next, next === undefined),
  );
}

/** `hashOf` returns the address of the view for a database. */
export function databaseChoice(hashOf: (db: number) => string): ComponentChild {
  const onInput = onText((db) => {
    location.hash = hashOf(Number(db));
  });
  const options = Array.from({ length: DATABASES }, (_, db) =>
    h("option", { value: db, selected: db === shownDatabase() }, `Database ${db}`),
  );
  return h("select", { "aria-label": "Database", onInput }, options);
}
