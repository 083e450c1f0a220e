/** Reads the records of a table with a column for keys and one for values. */
import { InvalidArgumentError } from "../errors.ts";
import { type Header, type Row, TableReader } from "./csv.ts";
import { requireHarmless } from "./dropped-fields.ts";
import type { JsonForm } from "./json-forms.ts";
import { badPlace, invalid, type ReadItem, type ReadItems, toRecord } from "./record.ts";
import { type Bytes, textOf } from "./text.ts";

/** `content` says whether keys and values are in base64. */
export async function* tableItems(
  bytes: Bytes,
  header: Header,
  from: number,
  content: JsonForm,
): ReadItems {
  const { names, spellings, separation } = header;
  const keyAt = soleColumn(header, "key");
  const valueAt = soleColumn(header, "value");
  const width = names.findLastIndex((name) => name !== "") + 1;
  const dropped = names.flatMap((name, at) => (["", "key", "value"].includes(name) ? [] : at));
  const others = dropped.map((at) => names[at]);
  const without = others.length === 0 ? "" : `, without ${others.join(", ")}`;
  const form = `CSV with key and value${without}`;
  const table = new TableReader(separation);
  const read = ({ cells, line }: Row): ReadItem => {
    const place = { unit: "line", number: line } as const;
    if (cells.every((cell) => cell.trim() === "")) return { place, form, record: undefined };
    // The rest of a value that contains a separator would be lost.
    if (cells.slice(width).some((cell) => cell.trim() !== "")) {
      const advice = `put a value that contains ${JSON.stringify(separation.separator)} in quotes`;
      throw badPlace(place, `it has more cells than the header; ${advice}`);
    }
    if (["key", "value"].every((name) => cells.some((cell) => isNamed(cell, name))))
      throw badPlace(place, "it is another header; import one file at a time");
    const key = cells[keyAt] ?? "";
    const value = cells[valueAt];
    if (value === undefined) throw badPlace(place, "it has no value");
    try {
      for (const at of dropped) requireHarmless(spellings[at] ?? "", cells[at]?.trim() ?? "");
      const given = content.read({ key, value }, "");
      if (typeof given !== "object" || "elements" in given) return invalid("it has no value");
      return { place, form, record: toRecord(place, given), untyped: value };
    } catch (error) {
      throw error instanceof InvalidArgumentError ? badPlace(place, error.message) : error;
    }
  };
  const first = Math.max(from, header.line + 1);
  function* itemsIn(rows: Iterable<Row>): Generator<ReadItem> {
    for (const row of rows) if (row.line >= first) yield read(row);
  }
  for await (const text of textOf(bytes)) yield itemsIn(table.take(text));
  yield itemsIn(table.end());
}

/** A cell keeps its quotes behind the byte order mark of a further file. */
function isNamed(cell: string, name: string): boolean {
  return cell.length < 3 * name.length && cell.trim().replaceAll('"', "").toLowerCase() === name;
}

function soleColumn({ names, line }: Header, name: string): number {
  const at = names.indexOf(name);
  if (names.lastIndexOf(name) === at) return at;
  return invalid(`line ${line}: there are two columns ${name}; remove or rename one`);
}
