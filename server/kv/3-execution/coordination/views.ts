/** The public view of locks. */

import type { ByteString } from "../../1-store/records/record.ts";
import type { Book } from "./book.ts";

/** The holder of a lock. */
export interface LockView {
  readonly owner: ByteString;
  readonly token: number;
  readonly expiresAt: number;
  /** The number of waiting clients. */
  readonly waiting: number;
}

export interface ListedLock extends LockView {
  readonly name: ByteString;
}

export function lockView(book: Book, name: ByteString): LockView | undefined {
  const holder = book.find({ kind: "holder", name });
  if (holder === undefined) return undefined;
  const { owner, created: token, expiresAt } = holder;
  return { owner, token, expiresAt, waiting: book.waitersOf(name) };
}

/** A place in the queue of a lock. */
export interface WaiterView {
  readonly place: number;
  /** The revision of the owner's last request. */
  readonly revision: number;
}

export function waiterView(
  book: Book,
  name: ByteString,
  owner: ByteString,
): WaiterView | undefined {
  const place = book.placeOf(name, owner);
  if (place === undefined) return undefined;
  const entry = book.find({ kind: "waiter", name, place });
  return entry && { place, revision: entry.revision };
}

export function locksAfter(book: Book, name: ByteString, limit: number): readonly ListedLock[] {
  return book.after({ kind: "holder", name }, limit).flatMap(([place]) => {
    const lock = lockView(book, place.name);
    return lock === undefined ? [] : [{ name: place.name, ...lock }];
  });
}
