/** The query of a watcher: which changes it receives, and in which format. */
import type { ChangeText } from "./change-text.ts";
import type { Format, Json } from "./format.ts";
import type { Interest } from "./interest.ts";

export interface Wanted {
  readonly interest: Interest;
  readonly types: "all" | "put" | "delete";
  /** Adds the replaced records. */
  readonly previous: boolean;
  readonly format: Format;
}

export function wantsType({ types }: Wanted, change: ChangeText): boolean {
  return types === "all" || types === change.type;
}

export function textFor({ previous, format }: Wanted, change: ChangeText): Json {
  return change.toJson(format, previous);
}

/** Returns the same name for watchers that receive the same messages. */
export function nameOf({ interest, types, previous, format }: Wanted): string {
  const { keys, prefixes, spans } = interest;
  const ends = spans.map(({ start, end }) => [start, end ?? null]);
  return JSON.stringify([format.name, types, previous, keys, prefixes, ends]);
}
