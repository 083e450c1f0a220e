/** The position in a list of jobs, as a cursor. It stays valid while jobs come and go. */
import { idFrom, type ListPosition, textOfId, ZERO_ID } from "../../../kv/index.ts";

const INDEXES = ["entries", "delivered", "claimed", "delayed"] as const;
const MARK = /^(\d{1,14})\.([\d-]+)$/u;
const START = { time: 0, id: ZERO_ID } as const;

export const FIRST_POSITION: ListPosition = {
  entries: START,
  delivered: START,
  claimed: START,
  delayed: START,
};

export function cursorOf(position: ListPosition): string {
  return INDEXES.map((index) => `${position[index].time}.${textOfId(position[index].id)}`).join(
    "_",
  );
}

/** Returns undefined if the text is no cursor. */
export function positionIn(cursor: string): ListPosition | undefined {
  const [entries, delivered, claimed, delayed, ...more] = cursor.split("_").map((mark) => {
    const [, time, text] = MARK.exec(mark) ?? [];
    const id = idFrom(text);
    return id === undefined ? undefined : { time: Number(time), id };
  });
  const isWhole = entries && delivered && claimed && delayed && more.length === 0;
  return isWhole ? { entries, delivered, claimed, delayed } : undefined;
}
