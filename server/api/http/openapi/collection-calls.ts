/** The calls for keys of all types, for collections and for queues. */
import * as z from "zod";
import {
  collectionChangedSchema,
  collectionChangeSchema,
  collectionPageSchema,
  consumerSchema,
  descriptionPageSchema,
  descriptionSchema,
  elementSchema,
  groupSchema,
  jobAddedSchema,
  jobsCountedSchema,
  jobsSchema,
  LIMITS,
  pendingSchema,
  streamStateSchema,
} from "../../../../clients/contract.ts";
import { type Call, GUARDED, json, READING, WRITING } from "./call.ts";
import { described } from "./described.ts";
import { GUARDS, HEADER, PATH, type Parameter, QUERY, query, READ } from "./parameters.ts";

described(elementSchema, 'An element. Bytes that are not UTF-8 are `{"base64":"…"}`.', {
  name: "The field of a hash, or the member of a set or a sorted set.",
  value: "The value of a field, or an item of a list.",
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
  lag: "In answers: the number of entries that were not delivered yet.",
  pending: "In answers: the number of entries that were delivered and not acknowledged.",
});
described(consumerSchema, "A consumer of a group.");
described(pendingSchema, "An entry that was delivered and not acknowledged.");

const change = described(collectionChangeSchema, "An atomic change, in the order of its fields.", {
  moveFrom: "Replaces the key with the collection of this key, without its expiry.",
  remove: "Elements by name or id; of a list, the first item with each value.",
  add: "New or changed elements; a list gets them at its end.",
  maxLength: "Removes the oldest entries of a stream beyond this number.",
  groups: "Groups to create.",
  consumers: "Consumers to create in existing groups.",
  pending: "Entries to give to consumers of existing groups.",
});
const changed = described(collectionChangedSchema, "The result of a change.", {
  length: "The number of elements now.",
  changed: "How many elements, groups or consumers were added, changed or removed.",
  ids: "The ids of the entries that were added or given to consumers.",
  omitted: "A repeated call came too late for all but the revision.",
});
const counted = described(jobsCountedSchema, "How many of the jobs were found.");

const limit = query(
  "limit",
  z.int().min(1).max(LIMITS.elementsMax),
  "The maximum number of items (default 100).",
);
const PAGE = [QUERY.db, limit, QUERY.cursor, QUERY.reverse, ...READ];
const RANGE = [QUERY.prefix, QUERY.start, QUERY.end];
const key = {
  ...PATH.key,
  description: "The key. One that a path cannot contain is given as `/v1/collections/?key=`.",
};
const name = {
  ...PATH.name,
  description: "The name of the queue, which is the key of its stream.",
};
const ids: Parameter = {
  ...query("id", z.string().regex(/^\d{1,19}-\d{1,19}$/), "The id of a job."),
  isList: true,
  isRequired: true,
};

function ofJobs(action: string, id: string, summary: string): Call {
  return {
    ...{ method: "post", path: `/v1/queues/{name}/${action}`, id, group: "Queues", summary },
    parameters: [name, ids, QUERY.db, QUERY.forward],
    answers: [json(counted, "The number of these jobs that the queue had.")],
    errors: ["BAD_KEY", "BAD_JSON", "NOT_FOUND", "WRONG_TYPE", ...WRITING],
  };
}

export const COLLECTIONS: readonly Call[] = [
  {
    method: "get",
    path: "/v1/keys",
    id: "listAllKeys",
    group: "Collections",
    summary: "List the keys of all types with their size and expiry",
    parameters: [
      ...RANGE,
      { ...QUERY.delimiter, description: "Group the keys that continue after any of these bytes." },
      ...PAGE,
    ],
    answers: [
      json(
        described(descriptionPageSchema, "A page of keys.", {
          databases: "The databases that have keys, and that the caller may read.",
        }),
        "A page, as of now.",
      ),
    ],
    errors: ["BAD_KEY", ...READING],
  },
  {
    method: "get",
    path: "/v1/collections/{key}",
    id: "getCollection",
    group: "Collections",
    summary: "Read a hash, a list, a set, a sorted set or a stream",
    parameters: [
      key,
      query(
        "group",
        z.string(),
        "Return the consumers and pending entries of this group of a stream.",
      ),
      ...PAGE,
    ],
    answers: [
      json(described(collectionPageSchema, "A page of a collection.", SIZES), "A page, as of now."),
    ],
    errors: ["BAD_KEY", "NOT_FOUND", "WRONG_TYPE", ...READING],
  },
  {
    method: "post",
    path: "/v1/collections/{key}",
    id: "changeCollection",
    group: "Collections",
    summary: "Add and remove elements",
    parameters: [
      key,
      QUERY.db,
      QUERY.ttl,
      QUERY.ttlMs,
      HEADER.ifMatch,
      HEADER.ifNoneMatch,
      QUERY.forward,
      QUERY.explain,
      ...GUARDS,
    ],
    body: change,
    answers: [json(changed, "The change is durable on a majority.")],
    errors: [
      ...(["BAD_KEY", "BAD_JSON", "NOT_FOUND", "WRONG_TYPE", "CONDITION_FAILED"] as const),
      ...(["WRITE_TOO_LARGE", "TOO_MANY_KEYS", "NO_ROOM", ...GUARDED] as const),
    ],
  },
  {
    method: "get",
    path: "/v1/export",
    id: "exportKeys",
    group: "Collections",
    summary: "Read the keys of all types with their contents, at one moment",
    parameters: [...RANGE, QUERY.db, QUERY.allDatabases, ...READ],
    answers: [
      {
        status: 200,
        says: "A line with the revision, then lines that `raft-kv import` takes.",
        content: { "application/x-ndjson": "text" },
      },
    ],
    errors: ["BAD_KEY", "TOO_MANY_LISTS", ...READING],
  },
  {
    method: "post",
    path: "/v1/queues/{name}",
    id: "addJob",
    group: "Queues",
    summary: "Add a job",
    parameters: [name, QUERY.db, QUERY.forward, ...GUARDS],
    body: "bytes",
    answers: [json(described(jobAddedSchema, "The new job."), "The job is durable on a majority.")],
    errors: ["BAD_KEY", "BAD_JSON", "WRONG_TYPE", "WRITE_TOO_LARGE", ...GUARDED],
  },
  {
    method: "post",
    path: "/v1/queues/{name}/claim",
    id: "claimJobs",
    group: "Queues",
    summary: "Claim jobs",
    parameters: [
      ...[name, { ...QUERY.wait, description: "How long to wait for a job: `30s`." }],
      query("waitMs", z.int().min(0).max(LIMITS.claimWaitMsMax), "The same in milliseconds."),
      query(
        "visibility",
        QUERY.wait.schema,
        "Also take jobs that were claimed this long ago and not acknowledged (default `30s`).",
      ),
      query("visibilityMs", QUERY.ttlMs.schema, "The same in milliseconds."),
      query("limit", z.int().min(1).max(LIMITS.jobsMax), "The maximum number of jobs (default 1)."),
      QUERY.db,
      QUERY.forward,
    ],
    answers: [
      json(described(jobsSchema, "The claimed jobs."), "The jobs; none if the time has ended."),
    ],
    errors: ["BAD_KEY", "BAD_JSON", "WRONG_TYPE", "NO_ROOM", "READ_TIMEOUT", ...WRITING],
  },
  ofJobs("ack", "acknowledgeJobs", "Acknowledge jobs, which deletes them"),
  ofJobs("renew", "renewJobs", "Start the visibility timeout of jobs again"),
];
