/** Controls that several views share. */
import { type ComponentChild, h } from "preact";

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
