/**
 * What an element of a collection holds, and its changes. The node checks the revision of the whole
 * collection, so after a change of other elements the page repeats its write without a question.
 */
import type { CollectionType, JsonElement } from "../../../clients/contract.ts";
import { isRefused, type Refused } from "../api.ts";
import { type ByteString, shown } from "../bytes.ts";
import { nowMs } from "../clock.ts";
import type { Once } from "../once.ts";
import type { Conflict } from "../outcome.ts";
import { clockTime } from "../words.ts";
import { type Change, OUTDATED, type Outcome } from "../writing.ts";
import { bytesOf, changeElements, type ElementPage, readPage } from "./elements.ts";

const PAGE_MAX = 1_000;
/** A node computes the date of a deadline for each answer, from two clocks. */
const DEADLINE_JITTER_MS = 2_000;

export interface Present {
  readonly kind: "element";
  readonly element: JsonElement;
  /** The revision of the collection. */
  readonly revision: number;
  /** When a field expires, on this page's clock. */
  readonly endsMs: number;
}

export type ElementState =
  | Present
  /** The revision is undefined until the page has looked for the element. */
  | { readonly kind: "no-element"; readonly revision: number | undefined }
  | { readonly kind: "no-collection"; readonly revision: 0 };

export const NEW_FIELD: ElementState = { kind: "no-element", revision: undefined };

export function elementsOf({ elements = [], revision, askedMs }: ElementPage): readonly Present[] {
  return elements.map((element) => {
    const endsMs = askedMs + (element.ttlMs ?? Number.POSITIVE_INFINITY);
    return { kind: "element", element, revision, endsMs };
  });
}

export function hasExpired(state: ElementState): boolean {
  return state.kind === "element" && state.endsMs <= nowMs();
}

/** Reads the whole collection if necessary, because the API cannot look up a single element. */
async function readElement(key: ByteString, name: ByteString): Promise<ElementState | Refused> {
  let first: number | undefined;
  let cursor: string | undefined;
  do {
    const page = await readPage(key, { cursor, limit: PAGE_MAX });
    if (isRefused(page)) return page.status === 404 ? { kind: "no-collection", revision: 0 } : page;
    const found = elementsOf(page).find(({ element }) => bytesOf(element.name ?? "") === name);
    if (found !== undefined && !hasExpired(found)) return found;
    first ??= page.revision;
    cursor = page.cursor;
  } while (cursor !== undefined);
  return { kind: "no-element", revision: first };
}

/** A field keeps its deadline. */
export function fieldChange(
  key: ByteString,
  seen: ElementState,
  name: ByteString,
  value: ByteString,
): Change<ElementState> {
  const write = async (
    once: Once,
    state: ElementState,
    revision?: number | "any",
  ): Promise<Outcome> => {
    // With a deadline in the past, the write would succeed and delete the field.
    if (revision === undefined || hasExpired(state)) return OUTDATED;
    const before = state.kind === "element" ? state.element : {};
    const add = [{ ...before, name: { base64: btoa(name) }, value: { base64: btoa(value) } }];
    return changeElements(once, key, { type: "hash", add }, revision);
  };
  const isNew = seen.kind !== "element";
  return {
    seen,
    isSame,
    read: () => readElement(key, name),
    write: (state, once) => write(once, state, state.revision),
    force: (state, once) => write(once, state, state.kind === "no-collection" ? 0 : "any"),
    explain: (present) => {
      if (present.kind !== "element") {
        const insist = "Create it again, without an expiry";
        const isHashGone = present.kind === "no-collection";
        const what = isHashGone
          ? "hash has expired or was deleted"
          : "field has expired or was removed";
        return { text: `The ${what}.`, insist };
      }
      const mine = textOf({ ...present.element, value: { base64: btoa(value) } });
      const conflict = { ...conflictOf(seen, present), mine, insist: "Write it anyway" };
      if (!isNew) return conflict;
      return { ...conflict, text: "This field exists already.", insist: "Replace the field" };
    },
  };
}

export function elementRemoval(
  key: ByteString,
  type: CollectionType,
  seen: Present,
): Change<ElementState> {
  const { id, name, value } = seen.element;
  const remove = [type === "list" ? { value } : { id, name }];
  const force = (_: ElementState, once: Once): Promise<Outcome> =>
    changeElements(once, key, { type, remove }, "any");
  // In the other types, the request names all that the element holds.
  const hasContent = type === "hash" || type === "sorted-set";
  return {
    seen,
    isSame,
    force,
    read: () => readElement(key, bytesOf(name ?? "")),
    write: (state, once) =>
      hasContent
        ? changeElements(once, key, { type, remove }, state.revision ?? 0)
        : force(state, once),
    explain: (present) =>
      present.kind === "element"
        ? { ...conflictOf(seen, present), insist: "Remove it anyway" }
        : { text: "The element is gone already." },
  };
}

function isSame(seen: ElementState, present: ElementState): boolean {
  if (seen.kind !== "element" || present.kind !== "element") return seen.kind === present.kind;
  const { value = "", score, expiresAt = 0 } = seen.element;
  const now = present.element;
  const isDeadlineSame = Math.abs(expiresAt - (now.expiresAt ?? 0)) < DEADLINE_JITTER_MS;
  return bytesOf(value) === bytesOf(now.value ?? "") && score === now.score && isDeadlineSame;
}

function conflictOf(seen: ElementState, { element }: Present): Conflict {
  return {
    text: `Someone else has changed “${shown(bytesOf(element.name ?? "")).slice(0, 80)}”.`,
    seen: seen.kind === "element" ? textOf(seen.element) : undefined,
    present: textOf(element),
  };
}

function textOf({ value = "", score, expiresAt }: JsonElement): string {
  const content = score === undefined ? shown(bytesOf(value)) : `Score: ${score}`;
  return expiresAt === undefined ? content : `${content}\n(expires ${clockTime(expiresAt)})`;
}
