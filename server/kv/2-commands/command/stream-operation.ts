/**
 * The operations that only streams have. Types only: their codes and formats are in
 * operation-encodings.ts, and their rows in 3-execution/operations/streams.ts. Entries are read
 * like the elements of other collections, with their ids as names.
 */
import type { ByteString } from "../../1-store/records/record.ts";

/** Milliseconds and a sequence number, in 16 bytes that sort in the order of the stream. */
export type EntryId = ByteString;

/** The id of a new entry, which must be higher than all earlier ids. */
export type NewId =
  /** Generated from the time of the log. */
  | { readonly kind: "now" }
  /** The next id with the milliseconds of `id`. */
  | { readonly kind: "next"; readonly id: EntryId }
  | { readonly kind: "exact"; readonly id: EntryId };

/** Which of the oldest entries are removed. */
export type Trim =
  | { readonly by: "length"; readonly length: number; readonly limit: number }
  /** All entries before this id. */
  | { readonly by: "id"; readonly id: EntryId; readonly limit: number };

/** A claim transfers pending entries to another consumer. */
interface Claiming<Text> {
  readonly group: Text;
  readonly consumer: Text;
  /** Only claims entries that have been idle for at least this long. */
  readonly minIdleMs: number;
  /** The answer has no values, and the claim does not count as a delivery. */
  readonly onlyIds: boolean;
}

/** The position up to which a group has read. */
interface GroupPlace<Text> {
  readonly group: Text;
  /** The last entry that counts as delivered; undefined for the newest. */
  readonly after: EntryId | undefined;
  /** How many entries the group has read up to `after`; undefined if unknown. */
  readonly read: number | undefined;
}

export type StreamChange<Text> =
  | {
      readonly does: "add";
      readonly id: NewId;
      readonly value: Text;
      /** Adds nothing if there is no stream. */
      readonly onlyExisting: boolean;
      readonly trim: Trim | undefined;
    }
  | { readonly does: "trim"; readonly trim: Trim }
  | { readonly does: "delete"; readonly ids: readonly EntryId[] }
  | {
      readonly does: "set-last";
      readonly id: EntryId;
      readonly added: number | undefined;
      readonly deleted: EntryId | undefined;
    }
  | ({
      readonly does: "create-group";
      /** Also creates the stream if it does not exist. */
      readonly makesStream: boolean;
    } & GroupPlace<Text>)
  | ({ readonly does: "set-group" } & GroupPlace<Text>)
  | { readonly does: "delete-group"; readonly group: Text }
  | { readonly does: "create-consumer"; readonly group: Text; readonly consumer: Text }
  | { readonly does: "delete-consumer"; readonly group: Text; readonly consumer: Text }
  /** Delivers entries that were never delivered to the group. */
  | {
      readonly does: "deliver";
      readonly group: Text;
      readonly consumer: Text;
      readonly limit: number;
      /** The entries do not become pending, and need no acknowledgement (`NOACK`). */
      readonly isForgotten: boolean;
    }
  /** Delivers the consumer's pending entries again. */
  | {
      readonly does: "deliver-again";
      readonly group: Text;
      readonly consumer: Text;
      readonly after: EntryId;
      readonly limit: number;
    }
  | { readonly does: "acknowledge"; readonly group: Text; readonly ids: readonly EntryId[] }
  | ({
      readonly does: "claim";
      readonly ids: readonly EntryId[];
      /** The idle time that the claimed entries get. */
      readonly idleMs: number;
      /** The delivery count that the claimed entries get; undefined to increment it. */
      readonly deliveries: number | undefined;
      /** Also claims entries that are not pending (`FORCE`). */
      readonly isForced: boolean;
      /** Advances the group's last delivered id to at least this id (`LASTID`). */
      readonly last: EntryId | undefined;
    } & Claiming<Text>)
  /** Makes an entry pending even if it was deleted, as in a copied stream. Since level 6. */
  | {
      readonly does: "set-pending";
      readonly group: Text;
      readonly consumer: Text;
      readonly id: EntryId;
      readonly idleMs: number;
      readonly deliveries: number;
    }
  /** Like `set-pending`, for a claimed or delayed job of a queue. Since level 7. */
  | {
      readonly does: "set-deadline";
      readonly group: Text;
      readonly consumer: Text;
      readonly id: EntryId;
      readonly dueInMs: number;
      readonly deliveries: number;
    }
  /** Like `set-deadline`, for a delayed job whose date may have passed. Since level 14. */
  | {
      readonly does: "set-date";
      readonly group: Text;
      readonly consumer: Text;
      readonly id: EntryId;
      readonly atMs: number;
      readonly deliveries: number;
    }
  | ({
      readonly does: "claim-idle";
      readonly first: EntryId;
      readonly limit: number;
    } & Claiming<Text>);

export interface ChangeStreamOperation<Text> {
  readonly kind: "change-stream";
  readonly key: Text;
  /** The time that a script used on the leader; undefined for the time of the log. */
  readonly at?: StreamTime | undefined;
  readonly change: StreamChange<Text>;
}

export interface StreamTime {
  /** In cluster time. */
  readonly time: number;
  readonly wallMs: number;
}

/**
 * The parts of a stream other than its entries. 3-execution/formats/stream-records.ts defines their
 * form in an answer.
 */
export type StreamPart<Text> =
  | { readonly part: "state" }
  | { readonly part: "groups" }
  | { readonly part: "group"; readonly group: Text }
  | { readonly part: "consumers"; readonly group: Text }
  | {
      readonly part: "pending";
      readonly group: Text;
      /** Undefined for all consumers. */
      readonly consumer: Text | undefined;
      readonly first: EntryId;
      readonly last: EntryId;
      readonly reverse: boolean;
      readonly limit: number;
      /** Only entries whose last delivery was at or before this cluster time. */
      readonly until: number;
    };

export interface ReadStreamOperation<Text> {
  readonly kind: "read-stream";
  readonly key: Text;
  readonly part: StreamPart<Text>;
}

export type StreamOperation<Text> = ChangeStreamOperation<Text> | ReadStreamOperation<Text>;
