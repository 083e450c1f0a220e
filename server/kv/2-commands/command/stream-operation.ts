/**
 * The operations on streams that other collections do not have. Types only; their rows are in
 * operations/streams.ts. Entries are read like the elements of other collections: their names are
 * their ids.
 */
import type { ByteString } from "../../1-store/records/record.ts";

/** Milliseconds and a number, in 16 bytes whose order is that of the stream. */
export type EntryId = ByteString;

/** The id of a new entry. It must be higher than all before it. */
export type NewId =
  /** From the time of the log. */
  | { readonly kind: "now" }
  /** The next one with these milliseconds. */
  | { readonly kind: "next"; readonly id: EntryId }
  | { readonly kind: "exact"; readonly id: EntryId };

/** Which of the oldest entries are removed. */
export type Trim =
  | { readonly by: "length"; readonly length: number; readonly limit: number }
  /** All before this id. */
  | { readonly by: "id"; readonly id: EntryId; readonly limit: number };

/** Entries that were delivered to another consumer get a new owner. */
interface Claiming<Text> {
  readonly group: Text;
  readonly consumer: Text;
  /** Only those that nobody has asked for since so many milliseconds. */
  readonly minIdleMs: number;
  /** The answer has no values, and this is not counted as a delivery. */
  readonly onlyIds: boolean;
}

/** What a group has read. */
interface GroupPlace<Text> {
  readonly group: Text;
  /** The last entry that counts as delivered; undefined for the newest. */
  readonly after: EntryId | undefined;
  /** How many entries there were up to it; undefined if unknown. */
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
      /** Creates the stream, too. */
      readonly makesStream: boolean;
    } & GroupPlace<Text>)
  | ({ readonly does: "set-group" } & GroupPlace<Text>)
  | { readonly does: "delete-group"; readonly group: Text }
  | { readonly does: "create-consumer"; readonly group: Text; readonly consumer: Text }
  | { readonly does: "delete-consumer"; readonly group: Text; readonly consumer: Text }
  /** Delivers entries that no consumer of the group got. */
  | {
      readonly does: "deliver";
      readonly group: Text;
      readonly consumer: Text;
      readonly limit: number;
      /** They need no acknowledgement. */
      readonly isForgotten: boolean;
    }
  /** Delivers again what the consumer has not acknowledged. */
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
      /** Since when they count as delivered. */
      readonly idleMs: number;
      /** How often they count as delivered; undefined for once more. */
      readonly deliveries: number | undefined;
      /** Also takes entries that nobody has. */
      readonly isForced: boolean;
      /** The group has read up to here, at least. */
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
  /** The same for a claimed or delayed job of a queue. Since level 7. */
  | {
      readonly does: "set-deadline";
      readonly group: Text;
      readonly consumer: Text;
      readonly id: EntryId;
      readonly dueInMs: number;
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
  /** What a script saw. Otherwise it is the time of the log. */
  readonly at?: StreamTime | undefined;
  readonly change: StreamChange<Text>;
}

export interface StreamTime {
  /** In cluster time. */
  readonly time: number;
  readonly wallMs: number;
}

/** The parts of a stream that are no entries. An answer has them as stream-records.ts says. */
export type StreamPart<Text> =
  | { readonly part: "state" }
  | { readonly part: "groups" }
  | { readonly part: "group"; readonly group: Text }
  | { readonly part: "consumers"; readonly group: Text }
  | {
      readonly part: "pending";
      readonly group: Text;
      /** Undefined for all. */
      readonly consumer: Text | undefined;
      readonly first: EntryId;
      readonly last: EntryId;
      readonly reverse: boolean;
      readonly limit: number;
      /** Only those that were delivered until then, in cluster time. */
      readonly until: number;
    };

export interface ReadStreamOperation<Text> {
  readonly kind: "read-stream";
  readonly key: Text;
  readonly part: StreamPart<Text>;
}

export type StreamOperation<Text> = ChangeStreamOperation<Text> | ReadStreamOperation<Text>;
