/** The schemas of collections and queues for the API document; see answers.ts. */

import { collectionChangeSchema } from "../../../../clients/contract/change-contract.ts";
import { receiptsUsedSchema } from "../../../../clients/contract/queue-contract.ts";
import {
  collectionChangedSchema,
  collectionPageSchema,
  consumerSchema,
  descriptionPageSchema,
  descriptionSchema,
  elementSchema,
  groupSchema,
  pendingSchema,
  streamStateSchema,
} from "../../../../clients/contract.ts";
import { described } from "./described.ts";

described(elementSchema, 'An element. Bytes that are not UTF-8 are `{"base64":"…"}`.', {
  name: "The field of a hash, or the member of a set or a sorted set.",
  value: "The value of a field, or an item of a list.",
  ttlMs: "The time that is left of a field that expires. In `add`, 0 removes the field.",
  expiresAt:
    "When the field expires, in milliseconds since 1970. In `add`, the earlier time counts.",
  score: "The score in a sorted set.",
  id: "The id of an entry in a stream. A new entry gets one if it has none.",
  fields: "The pairs of a name and a value in an entry.",
});
const SIZES = {
  bytes: "The size of the value, or of the collection as it counts for quotas.",
  length: "The number of elements of a collection.",
};
described(descriptionSchema, "A key of any type, without its value or its elements.", SIZES);
described(streamStateSchema, "The counters of a stream.", {
  lastId: "The highest id that an entry ever had.",
  deletedId: "The highest id that was deleted.",
  added: "How many entries were ever added.",
});
described(groupSchema, "A consumer group of a stream.", {
  lastId: "The last entry that was delivered.",
  read: "How many entries the stream ever had up to it, if that is known.",
  lag: "In responses: the number of entries that were not delivered yet.",
  pending: "In responses: the number of entries that were delivered and not acknowledged.",
});
described(consumerSchema, "A consumer of a group.");
described(pendingSchema, "An entry that was delivered and not acknowledged.");

export const change = described(
  collectionChangeSchema,
  "An atomic change, in the order of its fields.",
  {
    moveFrom: "Replaces the key with the collection of this key, without its expiry.",
    remove: "Elements by name or id; of a list, the first item with each value.",
    add: "New or changed elements; a list gets them at its end. A field loses its earlier deadline.",
    maxLength: "Removes the oldest entries of a stream beyond this number.",
    groups: "Groups to create.",
    consumers: "Consumers to create in existing groups.",
    pending: "Entries to give to consumers of existing groups.",
    origins: "The first ids of jobs that have moved, and their queues unless that is this one.",
    limits: "Replaces the limits of a queue or of groups of its jobs, and pauses them.",
    grouped: "Sorts some jobs of a queue into their groups. Repeat it until `changed` is 0.",
  },
);
export const changed = described(collectionChangedSchema, "The result of a change.", {
  length: "The number of elements now.",
  changed: "How many elements, groups or consumers were added, changed or removed.",
  ids: "The ids of the entries that were added or given to consumers.",
  omitted: "Set if a retry came so late that only the revision is remembered.",
});
export const counted = described(receiptsUsedSchema, "How many of the jobs were found.", {
  lost: "The receipts that were no longer valid.",
});

export const keyPage = described(descriptionPageSchema, "A page of keys.", {
  databases: "The databases that have keys, and that the caller may read.",
});
export const collectionPage = described(collectionPageSchema, "A page of a collection.", SIZES);
