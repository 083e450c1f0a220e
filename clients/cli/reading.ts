/** The commands that read: get, list, watch and status. */
import { errorBodySchema } from "../contract.ts";
import { asText, joined, latin1Of } from "../encoding/bytes.ts";
import { shown, shownInLines } from "../encoding/escapes.ts";
import { type Key, keyBytes } from "../encoding/key.ts";
import { KvClientError } from "../errors.ts";
import type { ReadOptions } from "../options.ts";
import { readOptions, UsageError, type Values, wholeNumber } from "./arguments.ts";
import {
  A_COLLECTION,
  collectionsIn,
  descriptionLine,
  hasCollection,
  printCollection,
  tellOfCollections,
  wantsCollections,
} from "./collections.ts";
import { type Context, complain, EXIT, say } from "./context.ts";
import { diagnose, withoutAttempt } from "./diagnosis.ts";
import {
  entryLine,
  eventLines,
  jsonEntry,
  jsonEvent,
  jsonKey,
  jsonLine,
  jsonVersion,
  type NodeReport,
  statusTable,
  versionLine,
} from "./format.ts";
import { write, writeLines } from "./output.ts";
import { typedKey, typedPrefix } from "./text.ts";

/** A node that takes longer counts as unreachable. */
const STATUS_TIMEOUT_MS = 1_000;
const PAGE_ITEMS = 1_000;
const NEWLINE = Uint8Array.of(0x0a);

export async function get(context: Context, [typed = ""]: readonly string[], values: Values) {
  const { client, io, isJson, signal } = context;
  const key = typedKey(typed);
  const options = { ...readOptions(values), signal };
  if (wantsCollections(values) && (await printCollection(context, key))) return EXIT.ok;
  if (values.history) return await history(context, key, options);
  if (isJson && !values.raw) {
    const entry = await client.get(key, options);
    if (entry === undefined) return await withoutValue(key, context, options.revision);
    await write(io.stdout, `${jsonEntry(entry)}\n`);
    return EXIT.ok;
  }
  const bytes = await client.getBytes(key, options);
  if (bytes === undefined) return await withoutValue(key, context, options.revision);
  const isText = asText(bytes) !== undefined;
  if (values.raw) await write(io.stdout, bytes);
  else if (io.stdout.isTTY) await write(io.stdout, `${shownInLines(bytes)}\n`);
  else await write(io.stdout, isText ? joined([bytes, NEWLINE]) : bytes);
  return EXIT.ok;
}

async function history(context: Context, key: Key, options: ReadOptions) {
  const { client, io, isJson } = context;
  let page = await client.history(key, options);
  if (page.versions.length === 0) return await withoutValue(key, context, options.revision);
  for (;;) {
    const lines = page.versions.map((one) => `${isJson ? jsonVersion(one) : versionLine(one)}\n`);
    await write(io.stdout, lines.join(""));
    const last = page.versions.at(-1);
    if (!page.hasMore || last === undefined) return EXIT.ok;
    page = await client.history(key, { ...options, revision: last.revision - 1 });
  }
}

export async function list(context: Context, [typed = ""]: readonly string[], values: Values) {
  const { client, io, isJson, signal } = context;
  const limit = wholeNumber("limit", values.limit) ?? Number.POSITIVE_INFINITY;
  const prefix = typedPrefix(typed);
  const range = { ...readOptions(values), signal, prefix, reverse: values.reverse };
  const isAll = wantsCollections(values);
  if (values.count) {
    let count = await client.count({ ...range, reverse: undefined });
    if (isAll) for await (const _item of collectionsIn(context, range)) count += 1;
    await write(io.stdout, `${isJson ? jsonLine({ count }) : count}\n`);
    if (!isAll) await tellOfCollections(context, prefix, range.revision);
    return EXIT.ok;
  }
  const options = { ...range, pageLimit: Math.min(limit, PAGE_ITEMS) };
  const keyLine = (key: Key): string => (isJson ? jsonLine(jsonKey(key)) : shown(key));
  const lines = inKeyOrder(valueLines(), collectionLines(), values.reverse === true);
  await writeLines(io.stdout, first(limit, lines));
  if (!isAll && values.limit === undefined)
    await tellOfCollections(context, prefix, range.revision);
  return EXIT.ok;

  async function* valueLines(): KeyedLines {
    if (values.keys) for await (const key of client.keys(options)) yield [key, keyLine(key)];
    else {
      for await (const entry of client.entries(options)) {
        yield [entry.key, isJson ? jsonEntry(entry) : entryLine(entry)];
      }
    }
  }
  async function* collectionLines(): KeyedLines {
    for await (const item of isAll ? collectionsIn(context, range) : []) {
      yield [item.key, values.keys ? keyLine(item.key) : descriptionLine(context, item)];
    }
  }
}

type KeyedLines = AsyncGenerator<readonly [key: Key, line: string], void, undefined>;

/** Merges two lists that are in the order of their keys. */
async function* inKeyOrder(some: KeyedLines, others: KeyedLines, isReverse: boolean) {
  const comesFirst = (one: Key, other: Key): boolean =>
    latin1Of(keyBytes(one)) < latin1Of(keyBytes(other)) !== isReverse;
  let other = await others.next();
  for await (const [key, line] of some) {
    for (; !other.done && comesFirst(other.value[0], key); other = await others.next()) {
      yield other.value[1];
    }
    yield line;
  }
  for (; !other.done; other = await others.next()) yield other.value[1];
}

async function* first(limit: number, lines: AsyncIterable<string>) {
  if (limit === 0) return;
  let count = 0;
  for await (const line of lines) {
    yield line;
    count += 1;
    if (count >= limit) return;
  }
}

const WATCH_BEGINS_MS = 10_000;
const NOT_BEGUN =
  "The watch has not begun; still trying. Check the nodes. Behind a proxy, turn off its buffering (nginx: proxy_buffering off).";

export async function watch(context: Context, [typed]: readonly string[], values: Values) {
  const { client, io, isJson, signal } = context;
  if (values.key && typed === undefined) throw new UsageError("which key?");
  const prefix = typedPrefix(typed ?? "");
  const options = {
    ...(values.key && typed !== undefined ? { keys: [typedKey(typed)] } : { prefix }),
    snapshot: values.snapshot,
    from: wholeNumber("from", values.from),
    signal,
  };
  const limit = wholeNumber("limit", values.limit) ?? Number.POSITIVE_INFINITY;
  let count = 0;
  if (limit === 0) return EXIT.ok;
  // The client tries for ever, so it reports no error.
  const cancelHint = context.ports.clock.after(WATCH_BEGINS_MS, () => {
    if (!isJson) void say(io, NOT_BEGUN);
  });
  try {
    for await (const event of client.watch(options)) {
      cancelHint();
      const lines = isJson ? jsonEvent(event) : eventLines(event);
      if (lines.length > 0) await write(io.stdout, `${lines.join("\n")}\n`);
      if (event.kind === "change") count += event.changes.length;
      if (count >= limit) break;
    }
  } finally {
    cancelHint();
  }
  return EXIT.ok;
}

export async function status(context: Context) {
  const { client, ports, io, isJson, signal, timeoutMs = STATUS_TIMEOUT_MS } = context;
  const reports = await Promise.all(
    client.endpoints.map(async (endpoint): Promise<NodeReport> => {
      try {
        return { endpoint, status: await client.status({ endpoint, timeoutMs, signal }) };
      } catch (error) {
        if (!(error instanceof KvClientError)) throw error;
        const [diagnosis] = await diagnose([endpoint], ports);
        return { endpoint, error: diagnosis ?? withoutAttempt(error.message) };
      }
    }),
  );
  await write(io.stdout, isJson ? `${jsonLine(reports)}\n` : statusTable(reports));
  for (const report of reports) {
    if (isJson || !("error" in report)) continue;
    const { endpoint, error } = report;
    await say(io, error.startsWith(endpoint) ? error : `${endpoint}: ${error}`);
  }
  for (const report of reports) {
    if (isJson || !("status" in report) || report.status.leaderId !== null) continue;
    const why = await whyUnready(context, report.endpoint);
    if (why !== undefined) await say(io, `${report.endpoint}: ${why}`);
  }
  const hasLeader = reports.some((each) => "status" in each && each.status.leaderId !== null);
  return hasLeader ? EXIT.ok : EXIT.notApplied;
}

/** A node without a leader knows why, for example that its disk was lost. */
export async function whyUnready(
  { ports }: Pick<Context, "ports">,
  endpoint: string,
): Promise<string | undefined> {
  const controller = new AbortController();
  const init = { method: "GET", headers: {}, body: null, redirect: "manual" } as const;
  // The first call loads `fetch`, which must not use up the time limit on a slow machine.
  const answering = ports.fetch(`${endpoint}/readyz`, { ...init, signal: controller.signal });
  const cancel = ports.clock.after(STATUS_TIMEOUT_MS, () => controller.abort());
  try {
    const answer = await answering;
    const body: unknown = JSON.parse(await answer.text());
    return errorBodySchema.accepts(body) ? body.error.message : undefined;
  } catch {
    // The caller already shows that the node does not serve.
    return undefined;
  } finally {
    cancel();
  }
}

async function withoutValue(key: Key, context: Context, revision: number | undefined) {
  if (!(await hasCollection(context, key, revision))) return await absent(key, context);
  const message = `${shown(key)} has ${A_COLLECTION}, and no value: get --collections prints it`;
  await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
  return EXIT.absent;
}

export async function absent(key: Key, context: Context): Promise<number> {
  const message = `no such key: ${shown(key)}`;
  await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
  return EXIT.absent;
}
