/** What all forms and questions do when they open: they come into sight, and can be dismissed. */
import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";

/**
 * Scrolls to a part when it opens, or when `shows` changes. Its button may be far away, and on a
 * phone, a card that would be beside a list is below it.
 */
export function useInSight<Part extends HTMLElement>(shows?: unknown): RefObject<Part | null> {
  const part = useRef<Part>(null);
  useEffect(() => {
    const { top = 0, height = 0 } = part.current?.getBoundingClientRect() ?? {};
    // A large part that begins in sight stays, since its end is not worth a jump.
    if (top < 0 || top > innerHeight / 3 || height < innerHeight / 2)
      part.current?.scrollIntoView({ block: "nearest" });
  }, [shows]);
  return part;
}

/** Calls `dismiss` at the Escape key, and at a click outside the part. */
export function useDismissal(
  part: RefObject<HTMLElement | null>,
  dismiss: ((by: "escape" | "click") => void) | undefined,
): void {
  useLayoutEffect(() => {
    if (dismiss === undefined) return undefined;
    const clicked = ({ target }: Event): void => {
      if (target instanceof Node && part.current?.contains(target) === false) dismiss("click");
    };
    const pressed = ({ key }: KeyboardEvent): void => {
      if (key === "Escape") dismiss("escape");
    };
    addEventListener("click", clicked, true);
    addEventListener("keydown", pressed);
    return () => {
      removeEventListener("click", clicked, true);
      removeEventListener("keydown", pressed);
    };
  });
}
