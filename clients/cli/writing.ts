/** The commands that write: put, del, txn and lock. */

import { existsSync } from "node:fs";
import { deletedBefore } from "../calls/listing.ts";
import { whereabouts } from "../calls/whereabouts.ts";
import { durationText } from "../contract/duration.ts";
import { shellWord } from "../contract.ts";
import { shown, shownJson } from "../encoding/escapes.ts";
import type { Key } from "../encoding/key.ts";
import { quoted } from "../encoding/shell-word.ts";
import { KvClientError } from "../errors.ts";
import type { ConditionFailed } from "../options.ts";
import {
  conditionOf,
  LOCK_VARIABLE,
  lockOf,
  lockText,
  UsageError,
  type Values,
} from "./arguments.ts";
import { A_COLLECTION, hasCollection } from "./collections.ts";
import {
  type ClientIo,
  type Context,
  checkedJson,
  complain,
  EXIT,
  readAll,
  say,
} from "./context.ts";
import { timeMs, ttlMsOf } from "./durations.ts";
import { jsonEntry, jsonKey, jsonLine } from "./format.ts";
import { write } from "./output.ts";
import { absent } from "./reading.ts";
import { typedKey, typedPrefix, typedValue } from "./text.ts";

export async function put(
  context: Context,
  [typed = "", text = ""]: readonly string[],
  values: Values,
) {
  const { client, io, isJson, signal } = context;
  const key = typedKey(typed);
  const given = text === "-" ? await readAll(io) : typedValue(text);
  const value = values.json ? checkedJson(given) : given;
  const ttlMs = ttlMsOf(values.ttl);
  const lock = lockOf(values, io.env);
  const type = values.json ? "json" : undefined;
  const guards = { ...conditionOf(values), lock, signal };
  if (!isJson) await tellOfFile(io, typed, text);
  const result = await client.put(key, value, { ...guards, type, ttlMs });
  if (!result.ok) return await conditionFailed(result, key, context);
  const { revision, createRevision, version } = result;
  const json = jsonLine({ ...jsonKey(key), revision, createRevision, version, ttlMs });
  await write(io.stdout, isJson ? `${json}\n` : `revision ${revision}\n`);
  return EXIT.ok;
}

/** Some programs replace `@FILE` by the content of the file. */
async function tellOfFile(io: ClientIo, key: string, text: string): Promise<void> {
  const file = text.slice(1);
  if (!text.startsWith("@") || !existsSync(file)) return;
  await say(
    io,
    `the value is the text ${text}; for the file: put ${shellWord(key)} - < ${shellWord(file)}`,
  );
}

export async function del(context: Context, [typed]: readonly string[], values: Values) {
  const { client, io, isJson, signal } = context;
  const lock = lockOf(values, io.env);
  if (values.all ? typed !== undefined : typed === undefined) {
    throw new UsageError("usage: raft-kv del KEY, del PREFIX --prefix, or del --all");
  }
  if (values.prefix || typed === undefined) {
    if (typed === "") {
      throw new UsageError("an empty prefix would delete all keys; if you mean that: del --all");
    }
    if (Object.keys(conditionOf(values)).length > 0)
      throw new UsageError("a condition applies to one key, and not to --prefix or --all");
    return await delRange(context, typed, values);
  }
  const collections = collectionsOf(values);
  if (collections === false) throw new UsageError("--strings-only needs --prefix or --all");
  const key = typedKey(typed);
  const options = { ...conditionOf(values), collections, lock, signal };
  const result = await client.delete(key, options).catch((error: unknown) => {
    if (!meetsCollection(error)) throw error;
    throw new UsageError(
      `${shown(key)} is a queue or a Redis type; add --collections to delete it`,
    );
  });
  if (!result.ok) return await conditionFailed(result, key, context);
  const { deleted, revision } = result;
  if (isJson) await write(io.stdout, `${jsonLine({ deleted: deleted ? 1 : 0, revision })}\n`);
  if (!deleted) return isJson ? EXIT.absent : await absent(key, context);
  if (!isJson) await write(io.stdout, `deleted, revision ${revision}\n`);
  return EXIT.ok;
}

function meetsCollection(error: unknown): boolean {
  return error instanceof KvClientError && error.code === "WRONG_TYPE";
}

function collectionsOf({ collections, "strings-only": stringsOnly }: Values): boolean | undefined {
  if (collections && stringsOnly) throw new UsageError("give --collections or --strings-only");
  return stringsOnly ? false : collections;
}

/** Without a prefix, all keys are deleted. */
async function delRange(context: Context, typed: string | undefined, values: Values) {
  const { client, io, isJson } = context;
  const prefix = typed === undefined ? undefined : typedPrefix(typed);
  const collections = collectionsOf(values);
  const signal = context.signal ?? io.interrupted?.({ endsBySignal: true });
  const options = { lock: lockOf(values, io.env), signal };
  const undo = (revisions: readonly number[]): string =>
    undoAdvice(typed ?? "", revisions, placeOf(context, values)) +
    (collections ? "\nonly a backup restores queues and other collections" : "");
  try {
    const { deleted, revision, revisions } = await client.deleteRange(
      prefix === undefined ? { all: true, collections } : { prefix, collections },
      options,
    );
    // Without a deletion, `undo` of this revision would revert another write.
    const own = deleted > 0 ? `, revision ${revision}` : "";
    const text = isJson ? jsonLine({ deleted, revision, revisions }) : `${deleted} deleted${own}`;
    await write(io.stdout, `${text}\n`);
    if (revisions !== undefined && !isJson) await say(io, undo(revisions));
    return deleted > 0 ? EXIT.ok : EXIT.absent;
  } catch (error) {
    const parts = deletedBefore.get(Object(error));
    if (parts === undefined && meetsCollection(error)) {
      throw new UsageError(
        "nothing was deleted, because the range has queues, hashes or other collections; add --collections to delete such keys, too, or --strings-only to keep them",
      );
    }
    if (parts === undefined || !(error instanceof KvClientError)) throw error;
    const gone = `the deletion is only partly done: at least ${parts.deleted} keys are gone`;
    const advice = [`${gone}; repeat the command to finish it`, undo(parts.revisions)];
    const message = `raft-kv: ${error.message}`;
    await complain(context, { code: error.code, message, outcome: "unknown", advice });
    return EXIT.unknown;
  }
}

/**
 * `undo` would refuse a whole revision if one of its keys has been written again. The export goes
 * to a file first, because the import may push the deleted values out of the history. The file may
 * then be their only copy, so a second attempt gets a new one. The export skips the collections,
 * which an earlier revision does not have.
 */
function undoAdvice(prefix: string, revisions: readonly number[], place: string): string {
  const [first = 1] = revisions;
  const before = `--strings-only --revision ${first - 1} ${place} -- ${quoted(prefix)}`;
  return [
    `the deletion took the revisions ${revisions.join(" ")}; to undo all of it: ` +
      `copy=$(mktemp deleted-${first}.XXXXXX) && raft-kv export ${before} >> "$copy" && ` +
      `raft-kv import --existing skip ${place} < "$copy"`,
    "that leaves out keys with a lease, and writes during the deletion; `undo` restores those, too",
  ].join("\n");
}

/** The options that reach the same database. The shell's variables may name another cluster. */
function placeOf({ client }: Context, values: Values): string {
  const given = (["db", "token-file", "tls-cert", "tls-key", "tls-ca"] as const).flatMap((name) => {
    const value = values[name];
    return value === undefined ? [] : [`--${name} ${quoted(value)}`];
  });
  return [`--endpoint ${quoted(client.endpoints.join())}`, ...given].join(" ");
}

const BY_LINES = "; to type a transaction line by line, use shell, and then type `begin`";

/** Prints the JSON of the answer unchanged. */
export async function txn(context: Context, [typed = "-"]: readonly string[], values: Values) {
  const { client, io, signal } = context;
  if (typed.startsWith("@")) throw new UsageError(`for a file: txn < ${typed.slice(1)}`);
  const json = checkedJson(typed === "-" ? await readAll(io) : typed, BY_LINES);
  const answer = await client.txnJson(json, { lock: lockOf(values, io.env), signal });
  await write(io.stdout, `${shownJson(answer.trim())}\n`);
  return Object(JSON.parse(answer)).succeeded === true ? EXIT.ok : EXIT.absent;
}

/** Runs a program while it holds a lock. Writes of the program with this command name the lock. */
export async function lock(
  context: Context,
  [name = "", ...words]: readonly string[],
  values: Values,
) {
  const { client, io, signal } = context;
  const ttlMs = ttlMsOf(values.ttl);
  const waitMs = timeMs("wait", values.wait);
  const owner = `${whereabouts(words[0])} ${crypto.randomUUID().slice(0, 8)}`;
  const elected = (forMs: number | undefined) =>
    client.elect(name, { owner, ttlMs, waitMs: forMs, signal }).catch((error: unknown) => {
      if (error instanceof KvClientError && error.code === "LOCK_HELD") return undefined;
      throw error;
    });
  // Who waits outlives a cluster that goes away; one that was never there is told at once.
  const held = (await elected(0)) ?? (waitMs === 0 ? undefined : await elected(waitMs));
  if (held === undefined) {
    const since = waitMs ? `, still after ${durationText(waitMs)}` : "";
    const message = `the lock ${name} is held by another client${since}`;
    await complain(context, { code: "LOCK_HELD", message, outcome: "not_applied" });
    return EXIT.absent;
  }
  try {
    const code = await io.run(words, { [LOCK_VARIABLE]: lockText(held) }, held.signal);
    if (!held.signal.aborted) return code;
    const message = `the lock ${name} was lost, so the program was ended`;
    await complain(context, { code: "LOCK_LOST", message, outcome: "unknown" });
    return EXIT.unknown;
  } finally {
    await held.release();
  }
}

async function conditionFailed(
  refused: ConditionFailed,
  key: Key,
  context: Context,
): Promise<number> {
  if (context.isJson) await write(context.io.stdout, `{${jsonRefusal(refused)}}\n`);
  const isOther = refused.omitted !== undefined && (await hasCollection(context, key));
  const now = isOther ? `the key has ${A_COLLECTION}` : currently(refused);
  const message = `condition failed: ${now}`;
  await complain(context, { code: "CONDITION_FAILED", message, outcome: "not_applied" });
  return EXIT.absent;
}

function jsonRefusal(refused: ConditionFailed): string {
  if (refused.omitted !== undefined) return `"omitted":"${refused.omitted}"`;
  return `"current":${refused.current === undefined ? "null" : jsonEntry(refused.current)}`;
}

function currently(refused: ConditionFailed): string {
  if (refused.omitted !== undefined) return "the current record is missing from the answer";
  const { current } = refused;
  return current === undefined ? "the key is absent" : `the key is at revision ${current.revision}`;
}
