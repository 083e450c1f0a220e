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

/**
 * A double click or a held Enter key presses a button only once. The second press would hit
 * what has taken the button's place: its confirmation, or the button of the next job.
 */
export function ignoreRepeatedPresses(): void {
  const guarded = "button:not(.repeatable, [aria-pressed])";
  const ignore = (event: Event, selector: string): void => {
    if (!(event.target instanceof Element) || event.target.closest(selector) === null) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", (event) => event.detail > 1 && ignore(event, guarded), true);
  addEventListener(
    "keydown",
    (event) => event.repeat && event.key === "Enter" && ignore(event, `${guarded}, input`),
    true,
  );
}
