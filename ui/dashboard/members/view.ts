/** Shows the members, and changes them one step at a time after a preview. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { ClusterResponse, MemberView } from "../../../clients/contract.ts";
import type { World } from "../model.ts";
import { behindText, heardText, looksOf, roleText } from "../picture.ts";
import { scrollingTable } from "../table.ts";
import type { Change } from "./change.ts";
import { nextId, plan } from "./plan.ts";

interface MembersProps {
  readonly world: World;
  /** Called after a change. */
  readonly look: () => void;
}

export function membersView({ world: { cluster }, look }: MembersProps): ComponentChild {
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Members"),
    cluster && h(known, { cluster, look }),
  );
}

interface KnownProps {
  readonly cluster: ClusterResponse;
  readonly look: () => void;
}

function known({ cluster, look }: KnownProps): ComponentChild {
  const members = cluster.members.toSorted((one, other) => one.id - other.id);
  const [chosen, setChosen] = useState<Change>(() => ({
    kind: "add",
    id: nextId(members),
    isObserver: false,
  }));
  const choose = (kind: Change["kind"], member: MemberView): void => {
    setChosen({ kind, id: member.id, isObserver: false });
    document.getElementById("plan")?.scrollIntoView({ block: "nearest" });
  };
  return [h(plan, { members, chosen, changed: look }), memberTable(cluster, members, choose)];
}

type Choose = (kind: Change["kind"], member: MemberView) => void;

function memberTable(
  cluster: ClusterResponse,
  members: readonly MemberView[],
  choose: Choose,
): ComponentChild {
  const names = ["Node", "Log", "Heard", "Clients", "Other nodes", "Version"];
  const rows = members.map((member) =>
    h(
      "tr",
      { key: member.id, class: looksOf(member, cluster.leaderId) },
      h(
        "th",
        { scope: "row" },
        `Node ${member.id}`,
        h("small", { class: "rank" }, roleText(member, cluster)),
      ),
      h("td", {}, behindText(member)),
      h("td", {}, heardText(member, cluster.nodeId)),
      h("td", { class: "mono" }, member.clientAddress),
      h("td", { class: "mono" }, member.peerAddress),
      h("td", {}, member.report?.version ?? "–"),
      h("td", { class: "acts" }, actsOf(member, cluster, choose)),
    ),
  );
  return h(
    "section",
    { class: "card cluster-members", "aria-label": "Members" },
    scrollingTable({ names, hasActs: true }, rows, "Members as a table"),
  );
}

function actsOf(member: MemberView, { leaderId }: ClusterResponse, choose: Choose): ComponentChild {
  const { id, role } = member;
  const act = (kind: Change["kind"], text: string): ComponentChild =>
    h(
      "button",
      { type: "button", "aria-label": `${text} Node ${id}`, onClick: () => choose(kind, member) },
      text,
    );
  return [
    role === "voter" && id !== leaderId && act("transfer", "Lead…"),
    role !== "voter" && act("promote", "Vote…"),
    act("move", "Move…"),
    act("remove", "Remove…"),
  ];
}
