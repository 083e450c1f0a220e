/** HEXPIRE, HTTL, HSETEX and similar commands: fields of a hash that expire. */

import {
  type ByteString,
  type ExpiringField,
  type FieldExpiry,
  isFieldChanged,
  isOver,
  shownDeadlineOf,
} from "../../../kv/index.ts";
import { type Action, type Elements, TOO_MUCH_TO_READ } from "../action.ts";
import type { Command, Commands } from "../commands/command.ts";
import { ask, change, named, takeOrAdd } from "../commands/elements.ts";
import { answerValues } from "../commands/hashes.ts";
import type { Session } from "../connection/session.ts";
import { eachItem, finish, sizeOf } from "../execution/steps.ts";
import { MILLISECONDS, SECONDS, UNIX_MILLISECONDS, UNIX_SECONDS } from "../keys/expiry.ts";
import type { Reply } from "../wire/reply.ts";
import {
  type Conditioned,
  conditionedIn,
  fieldExpiryFrom,
  namesIn,
  optionsIn,
} from "./arguments.ts";

type Words = readonly ByteString[];

const of = "hash";
/** The replies for each field. */
const NO_FIELD = -2;
const NO_EXPIRY = -1;
const NOT_MET = 0;
const CHANGED = 1;
const DELETED = 2;

/** Redis checks the type of the key before the arguments. */
function afterTypeCheck(key: ByteString, error: Action): Action {
  return ask({ of, key, pick: named([]), shows: "count" }, (_found, reply) => {
    if (error.kind === "now") error.answer(reply);
  });
}

function expireFields(key: ByteString, expiry: FieldExpiry, { names, when }: Conditioned): Action {
  const unchanged = expiry.kind === "ttl" ? NOT_MET : NO_EXPIRY;
  const changed = isOver(expiry) ? DELETED : CHANGED;
  return takeOrAdd({ kind: "expire-fields", key, expiry, when, names }, ({ items }, reply) => {
    reply.list(items.length);
    for (const item of items) {
      reply.integer(item === undefined ? NO_FIELD : isFieldChanged(item) ? changed : unchanged);
    }
  });
}

function expire(unit: typeof SECONDS, command: string): Command["compile"] {
  return ([key = "", amount, ...words], { node }) => {
    const expiry = fieldExpiryFrom(amount, unit, node, command);
    if (expiry.kind !== "ttl") return afterTypeCheck(key, expiry);
    const found = conditionedIn(words);
    return "kind" in found ? afterTypeCheck(key, found) : expireFields(key, expiry, found);
  };
}

/** For the commands that take nothing but the names of fields. */
function withNames(
  compile: (key: ByteString, names: Words, session: Session) => Action,
): Command["compile"] {
  return ([key = "", ...words], session) => {
    const names = namesIn(words);
    return "kind" in names ? afterTypeCheck(key, names) : compile(key, names, session);
  };
}

/** Unlike TTL, these commands round up. */
function ending({ ms: unitMs, isMoment }: typeof SECONDS): Command["compile"] {
  return withNames((key, names, { node }) =>
    ask({ of, key, pick: named(names), shows: "names" }, (found, reply) => {
      const { clocks } = node;
      const addedMs = isMoment ? node.clockOffset.between(clocks) : -clocks.clusterTime;
      reply.list(sizeOf(found));
      return eachItem(found, (field) => {
        const deadline = field && shownDeadlineOf(field);
        if (field === undefined) reply.integer(NO_FIELD);
        else if (deadline === undefined) reply.integer(NO_EXPIRY);
        else reply.integer(Math.ceil(Math.max(0, deadline + addedMs) / unitMs));
      });
    }),
  );
}

function answerTaken(found: Elements, reply: Reply): void {
  finish(answerValues(found, reply));
}

function getAndDelete(key: ByteString, names: Words): Action {
  return takeOrAdd({ kind: "take", of, key, pick: named(names), shows: "all" }, answerTaken);
}

function getAndExpire([key = "", ...words]: Words, { node }: Session): Action {
  const options = optionsIn(words, "hgetex", node);
  if ("kind" in options) return afterTypeCheck(key, options);
  const { fields: names, expiry } = options;
  const pick = named(names);
  if (expiry === undefined) return ask({ of, key, pick }, answerValues);
  if (isOver(expiry)) return getAndDelete(key, names);
  const when = expiry.kind === "ttl" ? "always" : "set";
  const whenMet = [
    { kind: "elements", of, key, pick, shows: "all" },
    { kind: "expire-fields", key, expiry, when, names },
  ] as const;
  return {
    kind: "write",
    step: { kind: "transaction", transaction: { compares: [], whenMet, otherwise: [] } },
    answer: (result, reply) => {
      const [found] =
        result.kind === "transaction" && result.results !== "omitted" ? result.results : [];
      if (found?.kind === "elements" && !found.isMore) answerTaken(found, reply);
      else reply.error(TOO_MUCH_TO_READ);
    },
  };
}

function setAndExpire([key = "", ...rest]: Words, { node }: Session): Action {
  const options = optionsIn(rest, "hsetex", node);
  if ("kind" in options) return options;
  const { fields: words, expiry = { kind: "none" }, when } = options;
  const fields: ExpiringField<ByteString>[] = [];
  for (let at = 0; at < words.length; at += 2) {
    fields.push({ name: words[at] ?? "", value: words[at + 1] ?? "", expiry });
  }
  return change({ kind: "set-fields", key, when, replaces: false, fields }, (done, reply) =>
    reply.flag(done.created + done.changed > 0),
  );
}

const one = { group: "hash", keys: [1, 1, 1], arity: -5 } as const;
const reading = { ...one, flags: ["readonly", "fast"] } as const;
const writing = { ...one, flags: ["write", "fast"] } as const;
const expiring = { ...writing, arity: -6 } as const;

export const FIELD_COMMANDS: Commands = {
  hexpire: {
    ...expiring,
    summary: "Deletes fields of a hash after a number of seconds.",
    compile: expire(SECONDS, "hexpire"),
  },
  hpexpire: {
    ...expiring,
    summary: "Deletes fields of a hash after a number of milliseconds.",
    compile: expire(MILLISECONDS, "hpexpire"),
  },
  hexpireat: {
    ...expiring,
    summary: "Deletes fields of a hash at a time, in seconds since 1970.",
    compile: expire(UNIX_SECONDS, "hexpireat"),
  },
  hpexpireat: {
    ...expiring,
    summary: "Deletes fields of a hash at a time, in milliseconds since 1970.",
    compile: expire(UNIX_MILLISECONDS, "hpexpireat"),
  },
  hpersist: {
    ...writing,
    summary: "Removes the expiry of fields.",
    compile: withNames((key, names) => expireFields(key, { kind: "none" }, { names, when: "set" })),
  },
  httl: {
    ...reading,
    summary: "Returns the remaining time of fields in seconds.",
    compile: ending(SECONDS),
  },
  hpttl: {
    ...reading,
    summary: "Returns the remaining time of fields in milliseconds.",
    compile: ending(MILLISECONDS),
  },
  hexpiretime: {
    ...reading,
    summary: "Returns when fields expire, in seconds since 1970.",
    compile: ending(UNIX_SECONDS),
  },
  hpexpiretime: {
    ...reading,
    summary: "Returns when fields expire, in milliseconds since 1970.",
    compile: ending(UNIX_MILLISECONDS),
  },
  hgetex: {
    ...writing,
    summary: "Returns the values of fields, and changes their expiry.",
    compile: getAndExpire,
  },
  hsetex: {
    ...expiring,
    flags: ["write", "denyoom", "fast"],
    summary: "Writes fields of a hash with an expiry, if all of them exist, or none.",
    compile: setAndExpire,
  },
  hgetdel: {
    ...writing,
    summary: "Returns the values of fields, and deletes the fields.",
    compile: withNames(getAndDelete),
  },
};
