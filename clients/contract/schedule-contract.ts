/** The key of a schedule, which the processes of all releases share. */
import { type Infer, object, optional, whole } from "./schema.ts";

const cursorFields = {
  /** Only later dates still get a job. */
  after: whole,
  /** The first of them by the rules that run; absent if there is none. */
  next: optional(whole),
} as const;
export interface Cursor extends Infer<typeof cursorFields> {}
const cursorSchema = object(cursorFields);

/** A schedule's key is this prefix, followed by its name. */
export function schedulePrefix(queue: string): string {
  return `${queue}:schedule/`;
}

/** Returns undefined if the text is something other than a cursor. */
export function parseCursor(text: string): Cursor | undefined {
  try {
    return cursorSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
