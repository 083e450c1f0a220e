/** Commands for keys, independent of their values. */

import type { ByteString, Expiry, KvRecord, StepResult } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import { type Action, type Bytes, fail, unknownPart } from "../action.ts";
import type { Session } from "../connection/session.ts";
import {
  expiryFrom,
  MILLISECONDS,
  SECONDS,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
} from "../keys/expiry.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";

const NO_CONDITION = { kind: "none" } as const;

export function remove(keys: readonly ByteString[]): Action {
  const whenMet = keys.map(
    (key) =>
      ({
        kind: "delete",
        key: key as Bytes,
        condition: NO_CONDITION,
        wantPrevious: false,
      }) as const,
  );
  const [only] = whenMet;
  if (only !== undefined && whenMet.length === 1) {
    return { kind: "write", step: { kind: "operation", operation: only }, answer: answerDeleted };
  }
  const transaction = { compares: [], whenMet, otherwise: [] };
  return { kind: "write", step: { kind: "transaction", transaction }, answer: answerDeleted };
}

export function answerDeleted(result: StepResult, reply: Reply): void {
  const results =
    result.kind === "transaction" && result.results !== "omitted" ? result.results : [result];
  let deleted = 0;
  for (const one of results) deleted += one.kind === "deleted" ? one.deleted : 0;
  reply.integer(deleted);
}

function countExisting(keys: readonly ByteString[]): Extract<Action, { kind: "read" }> {
  return {
    kind: "read",
    keys,
    keysOnly: true,
    answer: (found, reply) => reply.integer(found.filter((one) => one !== undefined).length),
  };
}

type ExpiryChange = "always" | "unset" | "set" | "later" | "earlier" | "set-earlier";

function changeOf(options: readonly ByteString[]): ExpiryChange | Action {
  const names = new TextSet(options.map((option) => option.toUpperCase()));
  for (const name of names) {
    if (!["NX", "XX", "GT", "LT"].includes(name)) return fail(`ERR Unsupported option ${name}`);
  }
  if (names.has("NX") && names.size > 1) {
    return fail("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (names.has("GT") && names.has("LT")) {
    return fail("ERR GT and LT options at the same time are not compatible");
  }
  if (names.has("NX")) return "unset";
  if (names.has("GT")) return "later";
  if (names.has("LT")) return names.has("XX") ? "set-earlier" : "earlier";
  return names.has("XX") ? "set" : "always";
}

function expire(unit: typeof SECONDS, command: string) {
  return ([key = "", amount, ...options]: readonly ByteString[], session: Session): Action => {
    const when = changeOf(options);
    if (typeof when !== "string") return when;
    const expiry = expiryFrom(amount, unit, session.node, command);
    return expiry.kind === "ttl" ? setExpiry(key, expiry, when) : expiry;
  };
}

function setExpiry(key: ByteString, expiry: Expiry, when: ExpiryChange): Action {
  const operation = { kind: "set-expiry", key, expiry, when } as const;
  return {
    kind: "write",
    step: { kind: "operation", operation },
    answer: (result, reply) => reply.flag(result.kind === "put"),
  };
}

const NO_KEY = -2;
const NO_EXPIRY = -1;

/**
 * Returns when a key expires, in units: as remaining time, or as a time on this node's wall clock.
 */
function ending({ ms: unitMs, isMoment }: typeof SECONDS) {
  return ([key = ""]: readonly ByteString[], { node }: Session): Action => ({
    kind: "read",
    keys: [key],
    keysOnly: true,
    answer: ([record], reply, clocks) => {
      if (record === undefined) return reply.integer(NO_KEY);
      if (record.expiresAt === 0) return reply.integer(NO_EXPIRY);
      const ms = isMoment
        ? record.expiresAt + node.clockOffset.between(clocks)
        : Math.max(0, record.expiresAt - clocks.clusterTime);
      return reply.integer(Math.round(ms / unitMs));
    },
  });
}

function rename(isReplacing: boolean) {
  return ([key = "", to = ""]: readonly ByteString[]): Action => {
    if (key === to) {
      return {
        kind: "read",
        keys: [key],
        keysOnly: true,
        answer: ([record], reply) => {
          if (record === undefined) reply.error("ERR no such key");
          else if (isReplacing) reply.ok();
          else reply.integer(0);
        },
      };
    }
    const operation = { kind: "rename", key, to, isReplacing } as const;
    return {
      kind: "write",
      step: { kind: "operation", operation },
      answer: (result, reply) => {
        if (isReplacing) reply.ok();
        else reply.flag(result.kind === "put");
      },
    };
  };
}

const EMBEDDED_BYTES_MAX = 44;
const PACKED_MAX = 128;
const EQUAL = { list: "quicklist", set: "hashtable", stream: "stream" };
const PACKED = { ...EQUAL, hash: "listpack", "sorted-set": "listpack" };
const LARGE = { ...EQUAL, hash: "hashtable", "sorted-set": "skiplist" };

/** Returns the encoding that Redis would use for such a value, which some tools show. */
function encodingOf({ value, collection }: KvRecord): string {
  if (collection !== undefined) {
    return (collection.length <= PACKED_MAX ? PACKED : LARGE)[collection.kind];
  }
  if (value.length > EMBEDDED_BYTES_MAX) return "raw";
  return /^(?:0|-?[1-9]\d{0,18})$/u.test(value.toString()) ? "int" : "embstr";
}

const NO_FREQUENCY =
  "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that " +
  "when switching between policies at runtime LRU and LFU data will take some time to adjust.";

function object([what = "", key = ""]: readonly ByteString[]): Action {
  const name = what.toUpperCase();
  if (!["ENCODING", "REFCOUNT", "IDLETIME", "FREQ"].includes(name)) {
    return unknownPart("OBJECT", what);
  }
  return {
    kind: "read",
    keys: [key],
    collections: "shown",
    parts: [{ first: 0, last: EMBEDDED_BYTES_MAX }],
    answer: ([record], reply) => {
      if (record === undefined) reply.none();
      else if (name === "ENCODING") reply.bulk(encodingOf(record));
      else if (name === "REFCOUNT") reply.integer(1);
      else if (name === "IDLETIME") reply.integer(0);
      else reply.error(NO_FREQUENCY);
    },
  };
}

export function typeOf({ collection }: KvRecord): string {
  const kind = collection?.kind ?? "string";
  return kind === "sorted-set" ? "zset" : kind;
}

function typeName([record]: readonly (KvRecord | undefined)[], reply: Reply): void {
  reply.simple(record === undefined ? "none" : typeOf(record));
}

const generic = { group: "generic", keys: [1, 1, 1] } as const;
const ending1 = { ...generic, arity: 2, flags: ["readonly", "fast"] } as const;
const expiring = { ...generic, arity: -3, flags: ["write", "fast"] } as const;

export const KEY_COMMANDS: Commands = {
  del: {
    ...generic,
    keys: [1, -1, 1],
    arity: -2,
    flags: ["write"],
    summary: "Deletes keys.",
    compile: remove,
  },
  unlink: {
    ...generic,
    keys: [1, -1, 1],
    arity: -2,
    flags: ["write", "fast"],
    summary: "Deletes keys, as DEL does.",
    compile: remove,
  },
  exists: {
    ...generic,
    keys: [1, -1, 1],
    arity: -2,
    flags: ["readonly", "fast"],
    summary: "Counts those of the keys that exist.",
    compile: countExisting,
  },
  touch: {
    ...generic,
    keys: [1, -1, 1],
    arity: -2,
    flags: ["readonly", "fast"],
    summary: "Counts those of the keys that exist, as EXISTS does.",
    compile: (keys) => ({ ...countExisting(keys), isTouch: true }),
  },
  type: {
    ...ending1,
    summary: "Returns the type of what a key has.",
    compile: ([key = ""]) => ({ kind: "read", keys: [key], keysOnly: true, answer: typeName }),
  },
  expire: {
    ...expiring,
    summary: "Deletes a key after a number of seconds.",
    compile: expire(SECONDS, "expire"),
  },
  pexpire: {
    ...expiring,
    summary: "Deletes a key after a number of milliseconds.",
    compile: expire(MILLISECONDS, "pexpire"),
  },
  expireat: {
    ...expiring,
    summary: "Deletes a key at a time, in seconds since 1970.",
    compile: expire(UNIX_SECONDS, "expireat"),
  },
  pexpireat: {
    ...expiring,
    summary: "Deletes a key at a time, in milliseconds since 1970.",
    compile: expire(UNIX_MILLISECONDS, "pexpireat"),
  },
  persist: {
    ...generic,
    arity: 2,
    flags: ["write", "fast"],
    summary: "Removes the expiry of a key.",
    compile: ([key = ""]) => setExpiry(key, { kind: "none" }, "set"),
  },
  ttl: {
    ...ending1,
    summary: "Returns the remaining time of a key in seconds.",
    compile: ending(SECONDS),
  },
  pttl: {
    ...ending1,
    summary: "Returns the remaining time of a key in milliseconds.",
    compile: ending(MILLISECONDS),
  },
  expiretime: {
    ...ending1,
    summary: "Returns when a key expires, in seconds since 1970.",
    compile: ending(UNIX_SECONDS),
  },
  pexpiretime: {
    ...ending1,
    summary: "Returns when a key expires, in milliseconds since 1970.",
    compile: ending(UNIX_MILLISECONDS),
  },
  rename: {
    ...generic,
    createsAt: 2,
    keys: [1, 2, 1],
    arity: 3,
    flags: ["write"],
    summary: "Renames a key.",
    compile: rename(true),
  },
  renamenx: {
    ...generic,
    createsAt: 2,
    keys: [1, 2, 1],
    arity: 3,
    flags: ["write", "fast"],
    summary: "Renames a key if the new name does not exist.",
    compile: rename(false),
  },
  object: {
    ...generic,
    keys: [2, 2, 1],
    arity: -3,
    flags: ["readonly"],
    summary: "Returns details of a value that some tools need.",
    compile: object,
  },
};
