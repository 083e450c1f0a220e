/** The frame that all tables of the dashboard share. */
import { type ComponentChild, h } from "preact";

interface Columns {
  readonly names: readonly string[];
  /** A last column has buttons, and no heading. */
  readonly hasActs?: boolean;
}

export function headOf({ names, hasActs = false }: Columns): ComponentChild {
  const heads = names.map((name) => h("th", { scope: "col" }, name));
  return h("thead", {}, h("tr", {}, heads, hasActs && h("td", {})));
}

/** It can be scrolled with the keyboard. Without a `label`, its card must have one. */
export function scrollingTable(
  columns: Columns,
  rows: readonly ComponentChild[],
  label?: string,
): ComponentChild {
  const region = label === undefined ? {} : { role: "region" as const, "aria-label": label };
  // On a phone, buttons would be out of sight, so page.css stacks the cells under these names.
  const names = columns.names.map((name, at) => [`--name-${at + 1}`, JSON.stringify(name)]);
  const looks = columns.hasActs ? { class: "stacked", style: Object.fromEntries(names) } : {};
  const table = h("table", looks, headOf(columns), h("tbody", {}, rows));
  return h("div", { class: "scroll", tabIndex: 0, ...region }, table);
}
