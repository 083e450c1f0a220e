/**
 * Draws the cluster. Nodes keep their places when leadership changes. A table contains the same
 * information, so a screen reader sees a single image.
 */
import { type ComponentChild, h } from "preact";
import type { ClusterResponse, MemberView } from "../../clients/contract.ts";
import { doubtedIn } from "./verdict.ts";
import { duration, grouped } from "./words.ts";

const WIDTH = 420;
const HEIGHT = 330;
const CENTRE = { x: WIDTH / 2, y: HEIGHT / 2 + 6 };
const NODE = 26;
const DIAL = 34;

interface Place {
  readonly x: number;
  readonly y: number;
}

/** Two nodes are side by side. More form a ring, which begins at the top. */
function placeOf(at: number, count: number): Place {
  if (count === 1) return { x: CENTRE.x, y: CENTRE.y - 70 };
  const [wide, high] = count === 2 ? [130, 0] : [138, 104];
  const angle = count === 2 ? Math.PI * (at + 1) : (2 * Math.PI * at) / count - Math.PI / 2;
  return { x: CENTRE.x + wide * Math.cos(angle), y: CENTRE.y + high * Math.sin(angle) };
}

/** Returns the state that determines the colours of a node. */
export function looksOf(
  { id, role, isHeard, report }: MemberView,
  leaderId: number | null,
): string {
  if (!isHeard) return "lost";
  if (id === leaderId) return "leader";
  if (role !== "voter") return "learner";
  return report?.role.endsWith("candidate") === true ? "candidate" : "follower";
}

export function roleText(member: MemberView, { leaderId, term }: ClusterResponse): string {
  const looks = looksOf(member, leaderId);
  if (looks === "leader") return `Leader, term ${term}`;
  if (looks === "lost") return "Not heard";
  if (member.role === "observer") return "Observer";
  return looks.charAt(0).toUpperCase() + looks.slice(1);
}

export function behindText({ behind, isHeard }: MemberView): string {
  if (behind === null || !isHeard) return "–";
  // Entries that are being sent do not count as a delay.
  return behind < 100 ? "Level" : `${grouped(behind)} behind`;
}

export function heardText({ id, isHeard, silentMs, roundTripMs }: MemberView, own: number): string {
  if (id === own) return "–";
  if (isHeard) return `${roundTripMs ?? "–"} ms`;
  return silentMs === null ? "Never" : `${duration(silentMs)} ago`;
}

export function picture({ cluster }: { readonly cluster: ClusterResponse }): ComponentChild {
  const { members, leaderId } = cluster;
  const inOrder = members.toSorted((one, other) => one.id - other.id);
  const places = new Map(inOrder.map(({ id }, at) => [id, placeOf(at, members.length)]));
  const from = leaderId === null ? undefined : places.get(leaderId);
  const links = inOrder
    .filter(({ id }) => id !== leaderId)
    .map(
      (member) => from && link(from, places.get(member.id) ?? CENTRE, looksOf(member, leaderId)),
    );
  const label = inOrder.map((each) => `Node ${each.id}: ${roleText(each, cluster)}.`).join(" ");
  return h(
    "svg",
    { class: "picture", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img", "aria-label": label },
    links,
    members.length > 2 && dial(cluster),
    inOrder.map((each) => node(each, cluster, places.get(each.id) ?? CENTRE)),
  );
}

/** Draws a line from one circle's edge to the other's. */
function link(from: Place, to: Place, looks: string): ComponentChild {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const dx = (to.x - from.x) / length;
  const dy = (to.y - from.y) / length;
  const gap = NODE + 6;
  const ends = {
    x1: from.x + gap * dx,
    y1: from.y + gap * dy,
    x2: to.x - gap * dx,
    y2: to.y - gap * dy,
  };
  return h("line", { class: `link ${looks}`, ...ends });
}

function node(member: MemberView, cluster: ClusterResponse, { x, y }: Place): ComponentChild {
  const looks = looksOf(member, cluster.leaderId);
  const text = (dy: number, words: string, name: string): ComponentChild =>
    h("text", { y: dy, class: name, "text-anchor": "middle" }, words);
  return h(
    "g",
    { class: `node ${looks}`, transform: `translate(${x} ${y})`, key: member.id },
    looks === "leader" && h("circle", { class: "halo", r: NODE + 4 }),
    h("circle", { r: NODE }),
    text(6, String(member.id), "number"),
    looks === "lost" && h("path", { class: "stroke", d: `M-18 18 18-18` }),
    // The lines leave downwards there.
    text(y < CENTRE.y - 1 ? -NODE - 12 : NODE + 20, roleText(member, cluster), "role"),
  );
}

/** One segment for each voter, filled if it is usable, with a mark at the majority. */
function dial(cluster: ClusterResponse): ComponentChild {
  const { voters, votersHeard, verdict, needed } = cluster;
  const usable = verdict === undefined ? votersHeard : verdict.usableVoters - doubtedIn(cluster);
  const share = (2 * Math.PI) / voters;
  const at = (angle: number, radius: number): string =>
    `${(radius * Math.sin(angle)).toFixed(1)} ${(-radius * Math.cos(angle)).toFixed(1)}`;
  const part = (index: number): ComponentChild => {
    const begin = index * share + 0.07;
    const end = (index + 1) * share - 0.07;
    const isLong = end - begin > Math.PI ? 1 : 0;
    const d = `M${at(begin, DIAL)}A${DIAL} ${DIAL} 0 ${isLong} 1 ${at(end, DIAL)}`;
    return h("path", { class: index < usable ? "part heard" : "part", d });
  };
  const mark = h("path", {
    class: "mark",
    d: `M${at(needed * share, DIAL - 7)}L${at(needed * share, DIAL + 7)}`,
  });
  const lines: ComponentChild[] = [
    h("text", { class: "heard", y: 1, "text-anchor": "middle" }, `${usable} of ${voters}`),
    h("text", { class: "needed", y: 16, "text-anchor": "middle" }, `need ${needed}`),
  ];
  const transform = `translate(${CENTRE.x} ${CENTRE.y})`;
  return h(
    "g",
    { class: "dial", transform },
    Array.from({ length: voters }, (_, i) => part(i)),
    mark,
    lines,
  );
}
