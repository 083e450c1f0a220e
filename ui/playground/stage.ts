/**
 * The picture: nodes in a ring, their links, and messages on the way. Nodes and links are buttons
 * that stay in place, so that the keyboard does not lose them; what moves is drawn anew each time.
 */
import { majorityOf, type NodeId, type Term } from "../../raft/index.ts";
import type { Flight, LinkFault, NodeView, Scene } from "./scene.ts";

const CENTRE = { x: 320, y: 222 };
const RADIUS = { x: 225, y: 165 };
const NODE = 28;

interface Point {
  readonly x: number;
  readonly y: number;
}

export interface StageActs {
  choose(id: NodeId): void;
  changeLink(one: NodeId, other: NodeId, change: LinkFault | "heal"): void;
}

/** What a click does to a link: cut it, then slow it, then mend it. */
const CHANGES = {
  well: { next: "cut", name: "Cut the link" },
  cut: { next: "slow", name: "Slow the link, which is cut," },
  slow: { next: "heal", name: "Mend the link, which is slow," },
} as const;

const ROLES: Readonly<Record<NodeView["role"], string>> = {
  leader: "leads",
  follower: "follows",
  candidate: "asks for votes",
  "pre-candidate": "pre-candidate",
  learner: "learns",
  paused: "paused",
  down: "down",
};

export const FLIGHTS: readonly (readonly [Flight["kind"], string])[] = [
  ["entries", "entries"],
  ["acknowledgement", "acknowledged"],
  ["question", "asks for a vote"],
  ["vote", "votes"],
  ["heartbeat", "heartbeat"],
];

export function svg(
  name: string,
  attributes: Readonly<Record<string, string | number>>,
  ...children: readonly (Node | string)[]
): SVGElement {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, String(value));
  made.append(...children);
  return made;
}

/** A message is told by its shape, not by its colour alone. */
export function flightShape(kind: Flight["kind"]): SVGElement {
  switch (kind) {
    case "entries":
      return svg("rect", { x: -6, y: -6, width: 12, height: 12, rx: 2.5, class: "filled lead" });
    case "acknowledgement":
      return svg("circle", { r: 5, class: "open lead" });
    case "question":
      return svg("path", { d: "M0-8 7.5 6h-15z", class: "filled warn" });
    case "vote":
      return svg("circle", { r: 6, class: "filled warn" });
    case "heartbeat":
      return svg("circle", { r: 2.5, class: "filled quiet" });
  }
}

export class Stage {
  readonly #acts: StageActs;
  readonly #links = svg("g", {});
  readonly #flights = svg("g", { "aria-hidden": "true" });
  readonly #nodes = svg("g", {});
  #places = new Map<NodeId, Point>();

  constructor(root: SVGElement, acts: StageActs) {
    this.#acts = acts;
    root.append(this.#links, this.#flights, this.#nodes);
  }

  draw({ nodes, flights, faults }: Scene, chosen: NodeId): void {
    if (nodes.length !== this.#places.size) this.#build(nodes);
    const newest = Math.max(...nodes.map(({ role, term }) => (role === "leader" ? term : 0)));
    for (const [at, node] of nodes.entries()) {
      const shape = this.#nodes.children[at];
      if (shape !== undefined) this.#drawNode(node, shape, newest, votesFor(node, nodes));
      shape?.setAttribute("aria-pressed", String(node.id === chosen));
    }
    for (const link of this.#links.children) {
      const [one = "", other = ""] = (link.getAttribute("data-link") ?? "").split("-");
      const state = faults.get(`${one}>${other}`) ?? faults.get(`${other}>${one}`) ?? "well";
      if (link.getAttribute("data-state") === state) continue;
      link.setAttribute("data-state", state);
      link.setAttribute("aria-label", `${CHANGES[state].name} of nodes ${one} and ${other}`);
    }
    this.#flights.replaceChildren(...flights.map((flight) => this.#flight(flight)));
  }

  #build(nodes: readonly NodeView[]): void {
    this.#places = new Map(
      nodes.map(({ id }, at) => {
        const angle = ((at / nodes.length) * 2 - 0.5) * Math.PI;
        const x = CENTRE.x + RADIUS.x * Math.cos(angle);
        return [id, { x, y: CENTRE.y + RADIUS.y * Math.sin(angle) }];
      }),
    );
    const ids = [...this.#places.keys()];
    const pairs = ids.flatMap((one) =>
      ids.filter((other) => other > one).map((other) => [one, other]),
    );
    this.#links.replaceChildren(...pairs.map(([one = 0, other = 0]) => this.#link(one, other)));
    this.#nodes.replaceChildren(
      ...ids.map((id) => {
        const { x, y } = this.#place(id);
        const node = svg("g", { transform: `translate(${x} ${y})`, "data-node": id });
        return asButton(node, () => this.#acts.choose(id));
      }),
    );
  }

  #link(one: NodeId, other: NodeId): SVGElement {
    const from = this.#place(one);
    const to = this.#place(other);
    const x = (from.x + to.x) / 2;
    const y = (from.y + to.y) / 2;
    const link = svg(
      "g",
      { "data-link": `${one}-${other}` },
      svg("path", { d: `M${from.x} ${from.y}L${to.x} ${to.y}`, class: "link" }),
      svg("circle", { cx: x, cy: y, r: 12, class: "target" }),
      svg("circle", { cx: x, cy: y, r: 3.5, class: "dot" }),
      svg("path", { d: `M${x - 6} ${y - 6}l12 12m0-12l-12 12`, class: "cross" }),
      svg("circle", { cx: x, cy: y, r: 8, class: "clock" }),
      svg("path", { d: `M${x} ${y - 5}v5h4`, class: "clock" }),
    );
    return asButton(link, () => {
      const state = link.getAttribute("data-state");
      const { next } = CHANGES[state === "cut" || state === "slow" ? state : "well"];
      this.#acts.changeLink(one, other, next);
    });
  }

  /** Whoever leads in a term that is not the newest only believes it. */
  #drawNode(
    { id, role, term, commitIndex }: NodeView,
    node: Element,
    newest: Term,
    { votes, needed, voters }: Votes,
  ): void {
    const isOld = role === "leader" && term < newest;
    const isCandidate = role === "candidate";
    const does = isCandidate ? `${votes} of ${needed} votes` : isOld ? "led" : ROLES[role];
    const words = `Node ${id}: ${does}, term ${term}, commit index ${commitIndex}`;
    if (node.getAttribute("aria-label") === words) return;
    node.setAttribute("aria-label", words);
    node.setAttribute("class", `node ${role}${isOld ? " old" : ""}`);
    node.replaceChildren(
      svg("circle", { r: NODE + 11, class: "halo" }),
      svg("circle", { r: NODE + 5, class: "outer" }),
      svg("circle", { r: NODE, class: "inner" }),
      ...(isCandidate ? ballots(votes, voters) : []),
      // With a space, or it would be read as one word with what follows.
      svg("text", { y: 7, class: "number" }, `${id} `),
      svg("text", { y: NODE + 24, class: "caption" }, `${does}, term ${term}`),
    );
  }

  #flight({ from, to, way, kind, isLost }: Flight): SVGElement {
    const start = this.#place(from);
    const end = this.#place(to);
    const x = start.x + (end.x - start.x) * way;
    const y = start.y + (end.y - start.y) * way;
    const place = { transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})` };
    const cross = svg("path", { d: "m-8 8 16-16", class: "lost" });
    return svg("g", place, flightShape(kind), ...(isLost ? [cross] : []));
  }

  #place(id: NodeId): Point {
    return this.#places.get(id) ?? CENTRE;
  }
}

interface Votes {
  readonly votes: number;
  readonly needed: number;
  readonly voters: number;
}

/** As they are on disk: the answer may still be on its way. */
function votesFor({ id, term }: NodeView, nodes: readonly NodeView[]): Votes {
  const votes = nodes.filter((node) => node.vote === id && node.term === term).length;
  return { votes, needed: majorityOf(nodes.length), voters: nodes.length };
}

/** A part of the ring for each voter, filled for each vote. */
function ballots(votes: number, voters: number): readonly SVGElement[] {
  const radius = NODE + 5;
  const share = (2 * Math.PI) / voters;
  const point = (angle: number): string =>
    `${(radius * Math.sin(angle)).toFixed(1)} ${(-radius * Math.cos(angle)).toFixed(1)}`;
  return Array.from({ length: voters }, (_, at) => {
    const from = at * share + 0.08;
    const to = (at + 1) * share - 0.08;
    const d = `M${point(from)}A${radius} ${radius} 0 0 1 ${point(to)}`;
    return svg("path", { d, class: at < votes ? "ballot given" : "ballot" });
  });
}

function asButton(element: SVGElement, act: () => void): SVGElement {
  element.setAttribute("role", "button");
  element.setAttribute("tabindex", "0");
  element.addEventListener("click", act);
  element.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    event.stopPropagation();
    act();
  });
  return element;
}
