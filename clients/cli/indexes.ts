/** The command for indexes. A word has no type, so a value of a query is read as JSON if it is. */
import type { IndexInfo, IndexValue } from "../contract.ts";
import { shown } from "../encoding/escapes.ts";
import { UsageError, type Values, wholeNumber } from "./arguments.ts";
import { type Context, EXIT, say } from "./context.ts";
import { entryLine, jsonEntry, jsonLine } from "./format.ts";
import { write, writeLines } from "./output.ts";

const PAGE_ITEMS = 1_000;
const OF_CREATE = ["unique", "optional"] as const;
const OF_QUERY = ["start", "end", "reverse", "limit", "count"] as const;

export const INDEX_ACTIONS = ["create", "list", "query", "drop"] as const;

export async function index(
  context: Context,
  [action = "", name, ...words]: readonly string[],
  values: Values,
): Promise<number> {
  const { client, io, isJson, signal } = context;
  const others = [
    ...(action === "create" ? [] : OF_CREATE),
    ...(action === "query" ? [] : OF_QUERY),
  ];
  const unused = others.find((option) => values[option] !== undefined);
  if (unused !== undefined) throw new UsageError(`index ${action} has no option --${unused}`);
  const [prefix, ...on] = words;
  if (action === "list" && name === undefined) {
    const all = await client.admin.indexes({ signal });
    await write(
      io.stdout,
      all.map((one) => `${isJson ? jsonLine(one) : indexLine(one)}\n`).join(""),
    );
  } else if (action === "create" && name !== undefined && prefix !== undefined && on.length > 0) {
    const { unique, optional } = values;
    await client.admin.createIndex(name, { prefix, on, unique, optional }, { signal });
  } else if (action === "drop" && name !== undefined && prefix === undefined) {
    await client.admin.dropIndex(name, { signal });
  } else if (action === "query" && name !== undefined) {
    await query(context, name, words.map(valueIn), values);
  } else {
    throw new UsageError(
      "use index create NAME PREFIX FIELD..., index list, index query NAME [VALUE...] or index drop NAME",
    );
  }
  return EXIT.ok;
}

function indexLine({ name, prefix, on, unique, optional, state, entries, failure }: IndexInfo) {
  const fields = [on.join(","), ...(unique ? ["unique"] : []), ...(optional ? ["optional"] : [])];
  const detail = failure?.message ?? (entries === undefined ? "-" : `${entries} items`);
  return [name, prefix, fields.join(" "), state, detail].map((part) => shown(part)).join("\t");
}

function valueIn(word: string): IndexValue {
  if (!/^(?:true|false|null|".*"|-?(?:0|[1-9]\d*)(?:\.\d+)?)$/su.test(word)) return word;
  try {
    return JSON.parse(word);
  } catch {
    throw new UsageError(`a value in double quotes must be a string of JSON, not ${shown(word)}`);
  }
}

function boundIn(name: "start" | "end", word: string | undefined) {
  if (word === undefined) return {};
  const value = valueIn(word);
  if (value === null) throw new UsageError(`--${name} cannot be null`);
  return { [name]: value };
}

async function query(context: Context, name: string, equal: readonly IndexValue[], values: Values) {
  const { client, io, isJson, signal } = context;
  const bounds = { ...boundIn("start", values.start), ...boundIn("end", values.end) };
  const limit = wholeNumber("limit", values.limit) ?? Number.POSITIVE_INFINITY;
  let count = 0;
  async function* lines() {
    let cursor: string | undefined;
    while (count < limit) {
      const asked = { limit: Math.min(limit - count, PAGE_ITEMS), reverse: values.reverse, cursor };
      const page = await client.admin.queryIndex(name, equal, { ...bounds, ...asked, signal });
      yield* page.items.map(isJson ? jsonEntry : entryLine);
      count += page.items.length;
      ({ cursor } = page);
      if (cursor === undefined) return;
    }
  }
  if (values.count) {
    if (values.limit !== undefined) throw new UsageError("give either --count or --limit");
    count = await client.admin.countIndex(name, equal, { ...bounds, signal });
    await write(io.stdout, `${isJson ? jsonLine({ count }) : count}\n`);
  } else await writeLines(io.stdout, lines());
  const number = [...equal, ...Object.values(bounds)].find((value) => typeof value === "number");
  if (count === 0 && limit > 0 && number !== undefined && !isJson)
    await say(io, `nothing was found for the number ${number}; for a string, type '"${number}"'`);
}
