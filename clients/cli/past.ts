/** The commands for the history: the changes since a revision, and reverting one. */
import { refusedByIndex } from "../calls/index-calls.ts";
import type { Transaction } from "../calls/transaction.ts";
import type { WatchedChange } from "../calls/watch-message.ts";
import { type KeyRecord, LIMITS } from "../contract.ts";
import { shown } from "../encoding/escapes.ts";
import { afterKey, type Key, keyBytes } from "../encoding/key.ts";
import type { Entry } from "../entry.ts";
import { CompactedError, RefusedError } from "../errors.ts";
import type { KvClient } from "../kv-client.ts";
import type { Condition, ExportOptions, PutOptions } from "../options.ts";
import { wholeNumber } from "./arguments.ts";
import { A_COLLECTION, tellOfCollectionsSince } from "./collections.ts";
import { type Context, complain, EXIT, say } from "./context.ts";
import { jsonEntry, jsonKey, jsonLine, shownValue } from "./format.ts";
import { write, writeLines } from "./output.ts";
import { databasesText, othersChanged } from "./past-databases.ts";
import { typedPrefix } from "./text.ts";

/** The store is empty at this revision, but a read takes the number for "now". */
const BEGINNING = 0;

/** A key whose value has changed. */
interface Difference {
  readonly key: Key;
  readonly before: Entry | undefined;
  readonly now: Entry | undefined;
}

export async function diff(
  context: Context,
  [typedRevision = "", typed = ""]: readonly string[],
): Promise<number> {
  const { client, io, isJson, signal } = context;
  const from = wholeNumber("revision", typedRevision) ?? 0;
  const prefix = typedPrefix(typed);
  let count = 0;
  const lines = (async function* () {
    for await (const difference of differencesIn(client, { prefix, signal }, from)) {
      count += 1;
      yield isJson ? jsonDifference(difference) : differenceLine(difference);
    }
  })();
  await writeLines(io.stdout, lines);
  await tellOfCollectionsSince(context, prefix, from);
  const differs = (kv: KvClient) => hasAny(differencesIn(kv, { prefix, signal }, from));
  const others = isJson ? [] : await othersChanged(context, { prefix, revision: from }, differs);
  if (others.length > 0)
    await say(io, `${databasesText(others)} also changed, but diff covers only database 0`);
  return count === 0 ? EXIT.ok : EXIT.absent;
}

/** Without `to`, compares with the present. */
function differencesIn(
  client: KvClient,
  range: { readonly prefix: Key; readonly signal: Context["signal"] },
  from: number,
  to?: number,
): AsyncGenerator<Difference, void> {
  const before = from === BEGINNING ? undefined : client.entries({ ...range, revision: from });
  return differencesOf(before, client.entries({ ...range, revision: to }));
}

async function hasAny(differences: AsyncGenerator<Difference, void>): Promise<boolean> {
  return (await differences.next()).done !== true;
}

/** Compares two lists in byte order of their keys, so only the next key of each matters. */
async function* differencesOf(
  before: AsyncGenerator<Entry, void> | undefined,
  now: AsyncGenerator<Entry, void>,
): AsyncGenerator<Difference, void> {
  const next = async (entries: AsyncGenerator<Entry, void> | undefined) =>
    (await entries?.next())?.value ?? undefined;
  let [old, current] = await Promise.all([next(before), next(now)]);
  while (old !== undefined || current !== undefined) {
    const order = orderOf(old?.key, current?.key);
    if (order < 0 && old !== undefined) {
      yield { key: old.key, before: old, now: undefined };
      old = await next(before);
    } else if (order > 0 && current !== undefined) {
      yield { key: current.key, before: undefined, now: current };
      current = await next(now);
    } else {
      if (old !== undefined && current !== undefined && !isSame(old, current)) {
        yield { key: old.key, before: old, now: current };
      }
      [old, current] = await Promise.all([next(before), next(now)]);
    }
  }
}

/** On the command line, a JSON value is the text that was stored. */
function isSame(one: Entry, other: Entry): boolean {
  if (one.revision === other.revision) return true;
  return one.type === other.type && orderOf(textOf(one), textOf(other)) === 0;
}

/** Compares keys by their bytes. The end of a list comes last. */
function orderOf(one: Key | undefined, other: Key | undefined): number {
  if (one === undefined || other === undefined) return one === undefined ? 1 : -1;
  const bytes = keyBytes(one);
  const others = keyBytes(other);
  const length = Math.min(bytes.length, others.length);
  for (let at = 0; at < length; at += 1) {
    const difference = (bytes[at] ?? 0) - (others[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return bytes.length - others.length;
}

function differenceLine({ key, before, now }: Difference): string {
  const lines = [
    ...(before === undefined ? [] : [`- ${shown(key)}\t${shownValue(before)}`]),
    ...(now === undefined ? [] : [`+ ${shown(key)}\t${shownValue(now)}`]),
  ];
  return lines.join("\n");
}

function jsonDifference({ key, before, now }: Difference): string {
  const [old, current] = [before, now].map((entry) => (entry ? jsonEntry(entry) : "null"));
  return `{${jsonLine(jsonKey(key)).slice(1, -1)},"before":${old},"now":${current}}`;
}

/** The limits of one transaction: many small records, or some large ones. */
const BATCH_KEYS = LIMITS.transactionStepsMax;
const BATCH_BYTES = LIMITS.transactionBytesMax / 4;
/** A larger burst opens so many TLS connections that reads time out on a busy machine. */
const READS_AT_ONCE = 16;

/** Restores the values before a revision, if nobody has written the same keys since. */
export async function undo(
  context: Context,
  [typedRevision = ""]: readonly string[],
): Promise<number> {
  const { client, signal } = context;
  const revision = wholeNumber("revision", typedRevision) ?? 0;
  if (revision === BEGINNING) return await revert(context, revision, []);
  // The watch ends last: after an abort, the `fetch` of Node.js 24 may connect anew for each read.
  const watch = client.watch({ from: revision - 1, signal });
  try {
    const { value: event } = await watch.next().catch((error) => explainLoss(error, revision));
    const isFound = event?.kind === "change" && event.revision === revision;
    return await revert(context, revision, isFound ? event.changes : []);
  } finally {
    await watch.return();
  }
}

/** Only database 0 has watches, so the others are compared before and after the revision. */
async function othersChangedBy(context: Context, revision: number): Promise<readonly number[]> {
  if (revision === BEGINNING) return [];
  const { signal } = context;
  const hasChanged = async (kv: KvClient) =>
    (await kv.admin.countCollections({ revision, changed: true, signal })) > 0 ||
    (await hasAny(differencesIn(kv, { prefix: "", signal }, revision - 1, revision)));
  return await othersChanged(context, { prefix: "", revision: revision - 1 }, hasChanged);
}

async function revert(
  context: Context,
  revision: number,
  changes: readonly WatchedChange[],
): Promise<number> {
  const { client, signal } = context;
  const explain = (error: unknown): never => explainLoss(error, revision);
  const keys = changes.map((change) => (change.type === "put" ? change.entry.key : change.key));
  const refuse = async (message: string) => {
    await complain(context, { code: "CONDITION_FAILED", message, outcome: "not_applied" });
    return EXIT.absent;
  };
  // A key may have moved between two databases, so undoing only one half would lose the key.
  const others = await othersChangedBy(context, revision).catch(explain);
  if (others.length > 0) {
    const found = `revision ${revision} changed ${databasesText(others)}`;
    return await refuse(`${found}, but undo covers only database 0; nothing changed`);
  }
  const changesCollection = async (): Promise<boolean> =>
    revision !== BEGINNING &&
    (await client.admin.countCollections({ revision, changed: true, signal })) > 0;
  if (keys.length === 0) {
    return await refuse(
      (await changesCollection())
        ? `revision ${revision} changed ${A_COLLECTION}, which only a backup can restore`
        : `no key was written in revision ${revision}`,
    );
  }
  const causes = new Set(changes.map((change) => change.type === "delete" && change.cause));
  if (causes.has("lease"))
    return await refuse(`revision ${revision} ended a lease, whose keys stay gone`);
  if (causes.has("evicted")) {
    return await refuse(
      `revision ${revision} evicted its keys, and evictions cannot be undone; nothing changed`,
    );
  }
  const all = await recordsBefore(context, keys, revision).catch(explain);
  const restorable = all.filter((before) => !hasExpired(before));
  if (restorable.length === 0)
    return await refuse(`the values before revision ${revision} have expired; nothing changed`);
  const batches = batchesOf(restorable);
  for (const { key, entry } of revision - 1 === BEGINNING ? [] : batches.flat()) {
    const before = { start: key, end: afterKey(key), revision: revision - 1, signal };
    if (entry === undefined && (await client.admin.countCollections(before)) > 0) {
      return await refuse(
        `${shown(key)} had ${A_COLLECTION}, which only a backup can restore; nothing changed`,
      );
    }
  }
  // The values may have moved from there or to there, so undoing only their half would lose data.
  if (await changesCollection()) {
    return await refuse(`that revision also changed ${A_COLLECTION}; nothing changed`);
  }
  // Before the first of several is written, none may be in the way of the others.
  for (const batch of batches.length > 1 ? batches : []) {
    const { succeeded } = await ifUnchanged(context, batch, revision).commit({ signal });
    if (!succeeded) return await refuse(WRITTEN_SINCE);
  }
  const restored: Before[] = [];
  let written = revision;
  for (const batch of batches) {
    const step = await restoreLiving(context, batch, revision).catch((error: unknown) => {
      if (!(error instanceof KeyRefusedError)) throw error;
      const most = `${restored.length} of ${restorable.length} keys are as before`;
      const message = `${error.message}; ${restored.length === 0 ? "nothing changed" : most}`;
      throw new RefusedError(error.code, message, error);
    });
    if (step === undefined) {
      const most = `; ${restored.length} of ${restorable.length} keys are as before`;
      return await refuse(`${WRITTEN_SINCE}${restored.length === 0 ? "" : most}`);
    }
    restored.push(...step.restored);
    written = step.revision ?? written;
  }
  if (restored.length === 0)
    return await refuse(`the values before revision ${revision} have expired; nothing changed`);
  await tellOfUndone(context, all, new Set(restored), written);
  return EXIT.ok;
}

async function tellOfUndone(
  { io, isJson }: Context,
  all: readonly Before[],
  restored: ReadonlySet<Before>,
  revision: number,
) {
  const keys = all.filter((before) => restored.has(before)).map(({ key }) => key);
  const text = `${keys.map(shown).join("\n")}\nas before, revision ${revision}`;
  const others = all.filter((before) => !restored.has(before));
  const expired = others.length > 0 ? others.map(({ key }) => jsonKey(key)) : undefined;
  const json = jsonLine({ keys: keys.map(jsonKey), revision, expired });
  await write(io.stdout, `${isJson ? json : text}\n`);
  for (const { key, lease } of isJson ? [] : others) {
    const why = lease === undefined ? "has expired" : "had a lease that it cannot get again";
    await say(io, `left as it is, because its earlier value ${why}: ${shown(key)}`);
  }
}

/** What has expired stays gone, and must not keep the other keys of its revision from returning. */
function hasExpired({ entry, lease }: Before): boolean {
  return entry?.ttlMs === 0 || lease === "of-etcd";
}

const WRITTEN_SINCE = "keys of that revision were written again since; nothing changed";

/** The client's own advice, to list the keys again, is meant for watches. */
function explainLoss(error: unknown, revision: number): never {
  if (!(error instanceof CompactedError)) throw error;
  const message =
    (error.oldestRevision ?? 0) < revision
      ? `revision ${revision} does not exist`
      : `the values before revision ${revision} are no longer kept; use a backup`;
  throw new CompactedError(message, { outcome: "not_applied", cause: error }, error);
}

interface Before {
  readonly key: Key;
  readonly entry: Entry | undefined;
  /** A client of etcd may choose an id that no write over HTTP can name. */
  readonly lease?: { readonly id: number } | "of-etcd" | undefined;
}

function lifeOf({ entry, lease }: Before): Pick<PutOptions, "lease" | "ttlMs"> {
  return typeof lease === "object" ? { lease } : { ttlMs: entry?.ttlMs };
}

/** A batch has at most one lease. If that has ended, the other keys return without its keys. */
async function restoreLiving(context: Context, batch: readonly Before[], before: number) {
  const attempt = async (restored: readonly Before[]) => {
    if (restored.length === 0) return { restored, revision: undefined };
    const revision = await restore(context, restored, before).catch((error: unknown) => {
      throw withKey(error, restored);
    });
    return revision === undefined ? undefined : { restored, revision };
  };
  try {
    return await attempt(batch);
  } catch (error) {
    if (!(error instanceof RefusedError && error.code === "NO_SUCH_LEASE")) throw error;
    return await attempt(batch.filter(({ lease }) => lease === undefined));
  }
}

/** An index refuses the earlier value of the key that the message names. */
class KeyRefusedError extends RefusedError {}

/** A node numbers the operations, and a batch has one for each key. */
function withKey(error: unknown, batch: readonly Before[]): unknown {
  const refusal = refusedByIndex(error);
  const key = refusal && batch[refusal.at]?.key;
  if (!(error instanceof RefusedError) || key === undefined) return error;
  const message = `the earlier value of ${shown(key)} is refused: ${refusal?.why}`;
  return new KeyRefusedError(error.code, message, error);
}

function ifUnchanged({ client }: Context, batch: readonly Before[], revision: number): Transaction {
  const txn = client.txn();
  for (const { key } of batch) txn.ifUnchanged({ start: key, end: afterKey(key) }, revision);
  return txn;
}

/** Returns the new revision, or undefined if one of the keys was written after `revision`. */
async function restore(
  context: Context,
  batch: readonly Before[],
  revision: number,
): Promise<number | undefined> {
  const { signal } = context;
  const txn = ifUnchanged(context, batch, revision);
  for (const before of batch) {
    const { key, entry } = before;
    if (entry === undefined) txn.delete(key);
    else if (isLarge(entry)) return await restoreLarge(context, entry, lifeOf(before), revision);
    // On the command line, JSON is the text that was stored.
    else txn.put(key, textOf(entry), { type: entry.type, ...lifeOf(before) });
  }
  const answer = await txn.commit({ signal });
  return answer.succeeded ? answer.revision : undefined;
}

/** A large value is a batch of its own. With its escapes, it may not fit into a transaction. */
function isLarge(entry: Entry): boolean {
  return textOf(entry).length > BATCH_BYTES;
}

async function restoreLarge(
  context: Context,
  entry: Entry,
  life: ReturnType<typeof lifeOf>,
  revision: number,
): Promise<number | undefined> {
  const { client, signal } = context;
  const { key, type } = entry;
  // The check comes second, so that it confirms the count.
  const exists = (await client.count({ start: key, end: afterKey(key), signal })) > 0;
  const check = ifUnchanged(context, [{ key, entry }], revision);
  if (!(await check.commit({ signal })).succeeded) return undefined;
  const condition: Condition = exists ? { ifRevision: revision } : { ifAbsent: true };
  const answer = await client.put(key, textOf(entry), { type, ...life, signal, ...condition });
  return answer.ok ? answer.revision : undefined;
}

async function recordsBefore(
  { client, signal }: Context,
  keys: readonly Key[],
  revision: number,
): Promise<readonly Before[]> {
  const options = { revision: revision - 1, signal };
  const read = async (key: Key): Promise<Before> => {
    const entry = options.revision === BEGINNING ? undefined : await client.get(key, options);
    const mayHaveLease = entry !== undefined && entry.ttlMs === undefined;
    return { key, entry, lease: mayHaveLease ? await leaseOf(client, key, options) : undefined };
  };
  const all: Before[] = [];
  for (let at = 0; at < keys.length; at += READS_AT_ONCE) {
    const some = keys.slice(at, at + READS_AT_ONCE);
    all.push(...(await Promise.all(some.map(read))));
  }
  return all;
}

/** An entry does not name its lease, but a line of an export does. */
async function leaseOf(
  client: Context["client"],
  key: Key,
  options: Pick<ExportOptions, "revision" | "signal">,
): Promise<Before["lease"]> {
  const range = { ...options, start: key, end: afterKey(key), stringsOnly: true };
  let text = "";
  for await (const { bytes } of client.exportLines(range)) text += new TextDecoder().decode(bytes);
  const { lease, leaseId }: Partial<KeyRecord> = JSON.parse(text);
  if (leaseId !== undefined) return "of-etcd";
  return lease === undefined ? undefined : { id: lease };
}

function batchesOf(all: readonly Before[]): readonly (readonly Before[])[] {
  const idOf = (before: Before | undefined) =>
    typeof before?.lease === "object" ? before.lease.id : 0;
  const batches: Before[][] = [];
  let bytes = 0;
  for (const before of all.toSorted((one, other) => idOf(one) - idOf(other))) {
    const valueLength = before.entry === undefined ? 0 : textOf(before.entry).length;
    // The condition names the key twice, and the write once.
    const length = valueLength + 3 * before.key.length;
    const last = batches.at(-1);
    const isFull = last?.length === BATCH_KEYS || bytes + length > BATCH_BYTES;
    const hasOtherLease = ![0, idOf(before)].includes(idOf(last?.at(-1)));
    if (last === undefined || isFull || hasOtherLease) {
      batches.push([before]);
      bytes = length;
    } else {
      last.push(before);
      bytes += length;
    }
  }
  return batches;
}

function textOf({ value }: Entry): string | Uint8Array {
  return value instanceof Uint8Array ? value : String(value);
}
