/** The formats of the fields of operations on streams. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import {
  FLAG,
  type Format,
  list,
  optional,
  struct,
  U32,
  UINT,
  union,
} from "../../1-store/bytes/format.ts";
import { VALUE } from "./field-formats.ts";
import type {
  EntryId,
  NewId,
  StreamChange,
  StreamPart,
  StreamTime,
  Trim,
} from "./stream-operation.ts";

const ID_BYTES = 16;

export const ID: Format<EntryId> = {
  write: (writer, id) => writer.rawLatin1(id),
  read: (reader) => reader.rawLatin1(ID_BYTES),
};
const IDS = list(U32, ID);

const NEW_ID: Format<NewId> = union("kind", {
  now: [0, {}],
  next: [1, { id: ID }],
  exact: [2, { id: ID }],
});

const TRIM_OR_NONE: Format<Trim | { readonly by: "none" }> = union("by", {
  none: [0, {}],
  length: [1, { length: UINT, limit: U32 }],
  id: [2, { id: ID, limit: U32 }],
});

const OPTIONAL_TRIM: Format<Trim | undefined> = {
  write: (writer, trim) => TRIM_OR_NONE.write(writer, trim ?? { by: "none" }),
  read(reader) {
    const trim = TRIM_OR_NONE.read(reader);
    return trim.by === "none" ? undefined : trim;
  },
};

const TRIM: Format<Trim> = {
  write: OPTIONAL_TRIM.write,
  // A limit of 0 removes nothing.
  read: (reader) => OPTIONAL_TRIM.read(reader) ?? { by: "length", length: 0, limit: 0 },
};

const PLACE = { group: VALUE, after: optional(ID), read: optional(UINT) };
const CONSUMER = { group: VALUE, consumer: VALUE };
const CLAIMING = { ...CONSUMER, minIdleMs: UINT, onlyIds: FLAG };
const CLAIMED = { idleMs: UINT, deliveries: optional(UINT), isForced: FLAG, last: optional(ID) };

export const STREAM_TIME: Format<StreamTime> = struct({ time: UINT, wallMs: UINT });

export const STREAM_CHANGE: Format<StreamChange<ByteRange>> = union("does", {
  add: [0, { id: NEW_ID, value: VALUE, onlyExisting: FLAG, trim: OPTIONAL_TRIM }],
  trim: [1, { trim: TRIM }],
  delete: [2, { ids: IDS }],
  "set-last": [3, { id: ID, added: optional(UINT), deleted: optional(ID) }],
  "create-group": [4, { ...PLACE, makesStream: FLAG }],
  "set-group": [5, PLACE],
  "delete-group": [6, { group: VALUE }],
  "create-consumer": [7, CONSUMER],
  "delete-consumer": [8, CONSUMER],
  deliver: [9, { ...CONSUMER, limit: U32, isForgotten: FLAG }],
  "deliver-again": [10, { ...CONSUMER, after: ID, limit: U32 }],
  acknowledge: [11, { group: VALUE, ids: IDS }],
  claim: [12, { ...CLAIMING, ids: IDS, ...CLAIMED }],
  "claim-idle": [13, { ...CLAIMING, first: ID, limit: U32 }],
  "set-pending": [14, { ...CONSUMER, id: ID, idleMs: UINT, deliveries: UINT }],
  "set-deadline": [15, { ...CONSUMER, id: ID, dueInMs: UINT, deliveries: UINT }],
  "set-date": [16, { ...CONSUMER, id: ID, atMs: UINT, deliveries: UINT }],
});

const PAGE = { first: ID, last: ID, reverse: FLAG, limit: U32 };

export const STREAM_PART: Format<StreamPart<ByteRange>> = union("part", {
  state: [0, {}],
  groups: [1, {}],
  group: [2, { group: VALUE }],
  consumers: [3, { group: VALUE }],
  pending: [4, { group: VALUE, consumer: optional(VALUE), ...PAGE, until: UINT }],
});
