/**
 * The first view: the health of the cluster, its leader, which nodes may fail, what is slow, and
 * recent events.
 */
import { type ComponentChild, h } from "preact";
import type { ClusterResponse } from "../../clients/contract.ts";
import { adviceOf } from "./advice.ts";
import { copied } from "./copied.ts";
import { eventList } from "./events.ts";
import type { World } from "./model.ts";
import { behindText, heardText, looksOf, picture, roleText } from "./picture.ts";
import { scrollingTable } from "./table.ts";
import { trendCard } from "./trend.ts";
import { ifItFails, type Verdict } from "./verdict.ts";
import { bytesText, grouped, kindOf } from "./words.ts";

const SHOWN_EVENTS = 8;

export function overview({ world, verdict }: { world: World; verdict: Verdict }): ComponentChild {
  const { cluster, trend, events } = world;
  const marks = events.filter((each) => kindOf(each) === "leader").map(({ time }) => time);
  return h(
    "div",
    { class: "view" },
    h(
      "header",
      { class: `verdict ${verdict.tone}` },
      h("div", {}, h("h1", {}, verdict.headline), h("p", {}, verdict.detail)),
      cluster && facts(cluster),
    ),
    world.isLost && cluster && otherNodes(cluster),
    cluster &&
      h(
        "section",
        { class: "card cluster", "aria-label": "Nodes" },
        h(picture, { cluster }),
        nodeTable(cluster),
      ),
    cluster && findings(cluster),
    h(trendCard, { trend, marks, nodeId: cluster?.nodeId }),
    h(
      "section",
      { class: "card", "aria-labelledby": "happened" },
      h(
        "header",
        {},
        h("h2", { id: "happened" }, "What happened"),
        h("a", { class: "more", href: "#/timeline" }, "All of it"),
      ),
      h(eventList, { events: events.slice(0, SHOWN_EVENTS) }),
    ),
  );
}

function facts({ term, members, nodeId }: ClusterResponse): ComponentChild {
  const own = members.find(({ id }) => id === nodeId)?.report;
  const fact = (name: string, value: string): ComponentChild =>
    h("div", {}, h("dt", {}, name), h("dd", {}, value));
  return h(
    "dl",
    { class: "facts" },
    fact("Term", grouped(term)),
    fact("Revision", grouped(own?.revision ?? 0)),
    fact("Keys", grouped(own?.keys ?? 0)),
    fact("State", bytesText(own?.stateBytes ?? 0)),
  );
}

/** Links to the pages of other nodes, while this one does not answer. */
export function otherNodes({ members, nodeId }: ClusterResponse): ComponentChild {
  const links = members
    .filter(({ id }) => id !== nodeId)
    .map(({ id, clientAddress }) =>
      h("li", {}, h("a", { href: `${location.protocol}//${clientAddress}/` }, `Node ${id}`)),
    );
  return h("nav", { class: "card others", "aria-label": "Other nodes" }, h("ul", {}, links));
}

function nodeTable(cluster: ClusterResponse): ComponentChild {
  const { members, nodeId } = cluster;
  const rows = members
    .toSorted((one, other) => one.id - other.id)
    .map((member) =>
      h(
        "tr",
        { key: member.id, class: looksOf(member, cluster.leaderId) },
        h(
          "th",
          { scope: "row" },
          `Node ${member.id}`,
          member.id === nodeId && h("small", {}, " this node"),
          h("small", { class: "rank" }, `${roleText(member, cluster)} · ${member.clientAddress}`),
        ),
        h("td", {}, behindText(member)),
        h("td", {}, heardText(member, nodeId)),
        h("td", {}, member.report === null ? "–" : `${member.report.flushP99Ms} ms`),
        h("td", {}, ifItFails(member, cluster)),
      ),
    );
  const names = ["Node", "Log", "Heard", "Flush p99", "If it fails"];
  return scrollingTable({ names }, rows, "Nodes as a table");
}

function findings(cluster: ClusterResponse): ComponentChild {
  const found = [...cluster.findings, ...(cluster.advice ?? [])];
  if (found.length === 0) return false;
  const items = found.map(({ level, text, advice }) => {
    const { prose, command } = adviceOf(advice);
    const parts = prose.split("`").map((part, at) => (at % 2 === 0 ? part : h("code", {}, part)));
    return h(
      "li",
      { class: level },
      h("p", {}, text),
      prose !== "" && h("div", { class: "remedy" }, parts),
      command !== undefined && h(copied, { text: command, key: command }),
    );
  });
  return h(
    "section",
    { class: "card", "aria-labelledby": "findings" },
    h("header", {}, h("h2", { id: "findings" }, "Worth a look")),
    h("ul", { class: "findings" }, items),
  );
}
