/**
 * Lets a press hit what the user aimed at, in all views, although they follow the cluster.
 *
 * - The field in which the user types, or else the control under the pointer, keeps its place on
 *   the screen while the page is drawn again. The rest of the page moves around it.
 * - If that control goes away without the user's doing, the next click at its place does nothing.
 * - A finger cannot be seen before it lands, so a tap on a button that has just moved does nothing.
 * - A double click or a held Enter key presses a button only once. The second press would hit what
 *   has taken the button's place: its confirmation, or the button of the next job.
 */
import { options } from "preact";
import { element } from "../element.ts";
import { after, nowMs } from "./clock.ts";

const CONTROLS = "main :is(button, a, input, select, textarea, [role=option])";
const PRESSED_ONCE = "button:not(.repeatable, [aria-pressed])";
/** A hand that rests on the mouse moves it this far. */
const TREMOR_PX = 8;
/** A finger that is on its way cannot turn back within this time. */
const REACTION_MS = 600;
const NOTICE_MS = 4_000;
const MISSED = "The page had changed at that place, so your click did nothing.";

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Where the pointer was when its control went away, and the button that has taken that place. */
interface Loss extends Point {
  readonly successor: Element | undefined;
}

/** Undefined unless the user has brought the pointer to what is under it, or that is a button. */
let pointer: Point | undefined;
let loss: Loss | undefined;
let pressed: Element | undefined;
/** When the user last pressed a key, unless the pointer has moved since. */
let keyMs: number | undefined;
/** The room above the view, for a control that no scrolling can keep in its place. */
let slackPx = 0;
const movedMs = new WeakMap<Element, number>();

export function keepAim(): void {
  options.debounceRendering = (draw) => queueMicrotask(() => drawAroundAim(draw));
  const forget = (): void => {
    pointer = undefined;
    loss = undefined;
  };
  const noteKey = (): void => {
    keyMs = nowMs();
  };
  for (const name of ["pointermove", "pointerdown"] as const) addEventListener(name, aim, true);
  document.documentElement.addEventListener("pointerleave", forget);
  addEventListener("keydown", noteKey, true);
  addEventListener("hashchange", forget);
  for (const name of ["hashchange", "wheel", "touchmove"]) addEventListener(name, dropSlack);
  addEventListener("click", judgeClick, true);
  addEventListener(
    "keydown",
    (event) => event.repeat && event.key === "Enter" && ignore(event, `${PRESSED_ONCE}, input`),
    true,
  );
}

export function isAimedAt(selector: string): boolean {
  return pointedControl()?.matches(selector) === true;
}

function aim({ clientX: x, clientY: y }: PointerEvent): void {
  pointer = { x, y };
  keyMs = undefined;
  if (loss === undefined || Math.hypot(x - loss.x, y - loss.y) <= TREMOR_PX) return;
  if (loss.successor === undefined || loss.successor !== pointedControl()) loss = undefined;
}

function judgeClick(event: MouseEvent): void {
  pressed = controlOf(event.target);
  const hasMoved = nowMs() - ((pressed && movedMs.get(pressed)) ?? -Infinity) < REACTION_MS;
  // A click from the keyboard has no count.
  const isMiss = event.detail > 0 && (loss !== undefined || hasMoved);
  loss = undefined;
  if (event.detail > 1 && ignore(event, PRESSED_ONCE)) return;
  if (!isMiss || !ignore(event, CONTROLS)) return;
  pressed = undefined;
  const notice = element("p", { class: "banner missed", role: "alert" }, MISSED);
  document.body.append(notice);
  after(NOTICE_MS, () => notice.remove());
}

/** Returns whether the event's target is one of these. */
function ignore(event: Event, selector: string): boolean {
  if (!(event.target instanceof Element) || event.target.closest(selector) === null) return false;
  event.preventDefault();
  event.stopPropagation();
  return true;
}

function drawAroundAim(draw: () => void): void {
  const aimed = pointedControl();
  const parent = aimed?.parentElement;
  // A button such as "Pause" makes way for its opposite, whose place its parent then keeps.
  const field = keyMs !== undefined || aimed === undefined ? typedField() : undefined;
  const anchors = [field, aimed, parent].flatMap((anchor) => (anchor ? [anchor] : []));
  const anchorTops = topsOf(anchors);
  const touchable = matchMedia("(hover: none)").matches
    ? document.querySelectorAll("main button")
    : [];
  const tops = topsOf(touchable);
  draw();
  const kept = anchorTops.find(([anchor]) => anchor.isConnected);
  if (kept !== undefined) putBack(...kept);
  for (const [button, before] of tops) {
    if (Math.abs(topOf(button) - before) > TREMOR_PX) movedMs.set(button, nowMs());
  }
  const now = pointedControl();
  if (now === aimed) return;
  const successor = now instanceof HTMLButtonElement ? now : undefined;
  const isUsersDoing = aimed === pressed || nowMs() - (keyMs ?? -Infinity) < REACTION_MS;
  if (aimed !== undefined && !isUsersDoing) loss = pointer && { ...pointer, successor };
  if (now?.parentElement !== parent && successor === undefined) pointer = undefined;
}

function putBack(control: Element, top: number): void {
  const shift = (): number => Math.round(topOf(control) - top);
  for (let box = control.parentElement; box !== null && shift() !== 0; box = box.parentElement) {
    if (box !== document.documentElement) box.scrollTop += shift();
  }
  if (shift() !== 0) place(scrollY - slackPx + shift());
}

/** Shows the page from `y` on, also where that is above its top or near its end. */
function place(y: number): void {
  slackPx = Math.max(0, -y);
  document.body.style.setProperty("--slack", `${slackPx}px`);
  document.body.style.minHeight = `${Math.max(0, y) + innerHeight}px`;
  scrollTo(scrollX, Math.max(0, y));
}

function dropSlack(): void {
  if (slackPx > 0) place(Math.max(0, scrollY - slackPx));
  document.body.style.minHeight = "";
}

function pointedControl(): Element | undefined {
  return pointer && controlOf(document.elementFromPoint(pointer.x, pointer.y));
}

function typedField(): Element | undefined {
  const field = document.querySelector("main :is(input, textarea):focus");
  return field !== null && topOf(field) >= 0 && topOf(field) < innerHeight ? field : undefined;
}

function controlOf(target: EventTarget | null): Element | undefined {
  return (target instanceof Element && target.closest(CONTROLS)) || undefined;
}

function topsOf(all: Iterable<Element>): readonly (readonly [Element, number])[] {
  return Array.from(all, (each) => [each, topOf(each)]);
}

function topOf(control: Element): number {
  return control.getBoundingClientRect().top;
}
