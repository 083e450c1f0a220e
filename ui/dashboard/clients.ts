/** Shows the slow requests, the connections and the commands of all nodes. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { NodeActivity, NodeClients } from "../../clients/contract.ts";
import { call, type Refused } from "./api.ts";
import { failedRead } from "./outcome.ts";
import { useLive } from "./reading.ts";
import { scrollingTable } from "./table.ts";
import { clockTime, counted, duration, grouped } from "./words.ts";

const ROWS_MAX = 100;
const SENDER = ["Node", "Protocol", "Address", "Token", "Name"];

type Row = readonly string[];

async function read(): Promise<readonly NodeClients[] | Refused> {
  const answer = await call("v1/clients");
  return answer.kind === "refused" ? answer : (await answer.response.json()).nodes;
}

export function clientsView(): ComponentChild {
  const { data: nodes, refused } = useLive(read, []);
  const [filter, setFilter] = useState("");
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }): void =>
    setFilter(currentTarget.value);
  const field = {
    type: "search",
    "aria-label": "Filter",
    placeholder: "Token, address, command or key",
  };
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Clients"),
    h("div", { class: "filters" }, h("input", { ...field, size: 32, value: filter, onInput })),
    failedRead(refused),
    nodes && tables(nodes, filter),
  );
}

function tables(nodes: readonly NodeClients[], filter: string): ComponentChild {
  const all = <Item extends object>(itemsOf: (activity: NodeActivity) => readonly Item[]) =>
    nodes.flatMap(({ nodeId, activity }) =>
      activity === null ? [] : itemsOf(activity).map((item) => ({ node: String(nodeId), ...item })),
    );
  const slow = all((activity) => activity.slow)
    .sort((one, other) => other.time - one.time)
    .map((each) => [
      clockTime(each.time),
      inMs(each.durationMs),
      each.command,
      each.keys.join(", "),
      each.node,
      each.protocol,
      each.address,
      each.token ?? "",
      each.name,
    ]);
  const clients = all((activity) => activity.clients)
    .sort((one, other) => one.idleMs - other.idleMs)
    .map((each) => [
      each.node,
      each.protocol,
      each.address,
      each.token ?? "",
      each.name,
      each.lastCommand ?? "",
      duration(each.idleMs),
      grouped(each.requests),
    ]);
  const commands = all((activity) => activity.commands)
    .sort((one, other) => other.errors - one.errors || other.count - one.count)
    .map((each) => [
      each.node,
      each.protocol,
      each.command,
      grouped(each.count),
      grouped(each.errors),
      inMs(each.meanMs),
      inMs(each.p99Ms),
    ]);
  const matching = (rows: readonly Row[]): readonly Row[] =>
    rows.filter((row) => row.join(" ").toLowerCase().includes(filter.toLowerCase()));
  return [
    nodes.map(notice),
    table("Slow requests", ["Time", "Took", "Command", "Keys", ...SENDER], matching(slow)),
    table("Connections", [...SENDER, "Last command", "Idle for", "Requests"], matching(clients)),
    table(
      "Commands",
      ["Node", "Protocol", "Command", "Count", "Errors", "Mean", "99 %"],
      matching(commands),
    ),
  ];
}

function notice({ nodeId, activity, reason }: NodeClients): ComponentChild {
  if (activity === null)
    return h("p", { class: "banner" }, `Node ${nodeId} is left out: ${reason}.`);
  const text = `Node ${nodeId} has ${counted(activity.connections, "connection")}; the most active ones are listed.`;
  return activity.connections > activity.clients.length && h("p", { class: "note" }, text);
}

function inMs(ms: number): string {
  return ms === 0 ? "" : `${ms < 10 ? ms.toFixed(2) : grouped(Math.round(ms))} ms`;
}

function table(title: string, names: Row, rows: readonly Row[]): ComponentChild {
  const body = rows.slice(0, ROWS_MAX).map((row) =>
    h(
      "tr",
      {},
      row.map((cell) => h("td", {}, cell)),
    ),
  );
  const count = rows.length > ROWS_MAX ? `${ROWS_MAX} of ${grouped(rows.length)}` : "";
  return h(
    "section",
    { class: "card clients", "aria-label": title },
    h("header", {}, h("h2", {}, title), h("span", { class: "note" }, count)),
    rows.length === 0
      ? h("p", { class: "empty" }, `There are no ${title.toLowerCase()}.`)
      : scrollingTable({ names }, body),
  );
}
