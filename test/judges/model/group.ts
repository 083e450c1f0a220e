/**
 * The state of a whole group, and everything that can happen to it next. The messages in transit
 * are a multiset. They arrive in any order, and one that never arrives is a lost one.
 */
import type {
  ConfChange,
  Configuration,
  Entry,
  MemberRole,
  RestoredState,
} from "../../../raft/index.ts";
import type { Input } from "./life.ts";
import { type Member, Members } from "./member.ts";
import { Messages } from "./messages.ts";
import type { OpenCore } from "./open-core.ts";
import { judge, NO_PAST, type Past } from "./rules.ts";
import { logView } from "./view.ts";

/** The maximum number of times that each event may happen. The default is never. */
export interface Allowance {
  /** An election timer expires, or a leader steps down. */
  readonly lapse?: number;
  readonly beat?: number;
  readonly propose?: number;
  readonly restart?: number;
  readonly read?: number;
  readonly compact?: number;
  readonly transfer?: number;
  /** A message arrives, but also remains in transit. */
  readonly repeat?: number;
}

export type Start =
  /**
   * No node has any entries. The timer of node 1 expires first, which excludes nothing since ids
   * are only names.
   */
  | { readonly kind: "new" }
  /** Node 1 is the leader, all nodes know it, and no messages are in transit. */
  | { readonly kind: "led" }
  /**
   * All nodes were down for a long time and start with these disks, by id. Node 1 campaigns first.
   */
  | { readonly kind: "disks"; readonly disks: readonly DiskStart[] };

interface DiskStart {
  readonly term: number;
  readonly vote: number;
  /** The terms of its entries, which have no other content. */
  readonly log: readonly number[];
  /** The number of entries that are committed and only exist in a snapshot. */
  readonly compacted?: number;
}

export interface Model {
  readonly name: string;
  /** The members by id, from 1 on. */
  readonly members: readonly MemberRole[];
  readonly start: Start;
  /** Whether flushes take time, so that a crash loses those in progress. */
  readonly hasLateDisk: boolean;
  /** The membership changes that are requested from the leader, in this order. */
  readonly changes: readonly ConfChange[];
  readonly allowed: Allowance;
}

export interface Group {
  readonly members: readonly Member[];
  readonly past: Past;
  readonly pastNumber: number;
  /** The numbers of the messages in transit, in increasing order. */
  readonly underWay: readonly number[];
  /** The number of times that each event may still happen, in the order of `CHANCES`. */
  readonly left: readonly number[];
}

/** A possible next event, with the resulting state or the rule that it breaks. */
export interface Move {
  readonly member: number;
  readonly key: number;
  readonly after: Group | string;
}

const CHANCES = [
  "lapse",
  "beat",
  "propose",
  "restart",
  "read",
  "compact",
  "transfer",
  "repeat",
  "change",
] as const;
type Chance = (typeof CHANCES)[number];
const AT = Object.fromEntries(CHANCES.map((chance, at) => [chance, at])) as Record<Chance, number>;
/** Inputs other than messages have negative keys, with a separate range for each kind. */
const KINDS = ["doubt", "flush", ...CHANCES] as const;
const ROW = 16;

export class World {
  readonly messages = new Messages();
  readonly #model: Model;
  readonly #members: Members;
  readonly #pasts = new Map<string, number>();

  constructor(core: OpenCore, model: Model) {
    this.#model = model;
    const { hasLateDisk } = model;
    const configuration = configurationOf(model.members);
    this.#members = new Members({ core, messages: this.messages, configuration, hasLateDisk });
  }

  get memberStates(): number {
    return this.#members.count;
  }

  start(): Group {
    const { members, allowed, changes, start } = this.#model;
    const disks = start.kind === "disks" ? start.disks : [];
    const born: Group = {
      members: members.map((_, at) => {
        const disk = disks[at] ?? { term: 0, vote: 0, log: [] };
        return this.#members.start(at + 1, restored(disk, configurationOf(members)));
      }),
      past: pastOf(disks),
      pastNumber: 0,
      underWay: [],
      left: CHANCES.map((chance) =>
        chance === "change" ? changes.length : (allowed[chance] ?? 0),
      ),
    };
    const awake = members.reduce((group, _, at) => this.#doubting(group, at), born);
    const first = settled(this.#after(awake, 0, keyOf("lapse", 0), undefined, false));
    return start.kind === "led" ? this.#led(first) : first;
  }

  /** Returns every possible next event that changes anything. */
  moves(group: Group): readonly Move[] {
    const moves: Move[] = [];
    const add = (member: number, key: number, kind: Chance | undefined, isKept = false): void => {
      const after = this.#after(group, member, key, kind, isKept);
      if (after !== undefined) moves.push({ member, key, after });
    };
    let last = -1;
    for (const number of group.underWay) {
      if (number === last) continue;
      last = number;
      const member = this.messages.at(number).to - 1;
      add(member, number, undefined);
      if ((group.left[AT.repeat] ?? 0) > 0) add(member, number, "repeat", true);
    }
    group.members.forEach((member, at) => {
      const isLeader = member.view.role === "leader";
      if (member.isFlushing) add(at, keyOf("flush", 0), undefined);
      if (member.loyalTo !== 0) add(at, keyOf("doubt", 0), undefined);
      for (const chance of CHANCES) {
        const left = group.left[AT[chance]] ?? 0;
        if (left === 0 || chance === "repeat" || (LEADERS.has(chance) && !isLeader)) continue;
        if (chance !== "transfer") add(at, keyOf(chance, left), chance);
        else for (const { view } of group.members) add(at, keyOf(chance, view.id), chance);
      }
    });
    return moves;
  }

  /** Describes a move for people. */
  describe(group: Group, { member, key }: Move): string {
    const input = this.#inputOf(key);
    const { view } = group.members[member] ?? {};
    const about = `${member + 1} (${view?.role}, term ${view?.term}, commit ${view?.commitIndex})`;
    if (input.kind !== "hear") return `${about}: ${JSON.stringify(input)}`;
    const { from, term, message } = input.envelope;
    return `${about} hears ${from}, term ${term}: ${JSON.stringify(message)}`;
  }

  #after(
    group: Group,
    at: number,
    key: number,
    chance: Chance | undefined,
    isKept: boolean,
  ): Group | string | undefined {
    const before = group.members[at];
    if (before === undefined) return undefined;
    const step = this.#members.step(before, key, () => this.#inputOf(key));
    if (step.isIdle) return undefined;
    const { next, sent } = step;
    const members = group.members.with(at, next);
    const event = { before, step, group: members, messages: this.messages };
    const past = judge(event, group.past);
    if (typeof past === "string") return past;
    return {
      members,
      past,
      pastNumber: past === group.past ? group.pastNumber : this.#numberOf(past),
      underWay: bagAfter(group.underWay, key >= 0 && !isKept ? key : undefined, sent),
      left: chance === undefined ? group.left : used(group.left, AT[chance]),
    };
  }

  #inputOf(key: number): Input {
    if (key >= 0) return { kind: "hear", envelope: this.messages.at(key) };
    const kind = KINDS[Math.floor((-key - 1) / ROW)];
    const value = (-key - 1) % ROW;
    switch (kind) {
      case "propose":
        return { kind, value };
      case "read":
        return { kind, context: value };
      case "transfer":
        return { kind, to: value };
      case "change": {
        const { changes } = this.#model;
        const change = changes[changes.length - value];
        if (change === undefined) throw new Error(`the model has no change ${value}`);
        return { kind, change };
      }
      case undefined:
      case "repeat":
        throw new Error(`${key} names no input`);
      default:
        return { kind };
    }
  }

  #numberOf(past: Past): number {
    const name = JSON.stringify(past);
    const known = this.#pasts.get(name);
    if (known !== undefined) return known;
    this.#pasts.set(name, this.#pasts.size + 1);
    return this.#pasts.size;
  }

  #doubting(group: Group, at: number): Group {
    if (group.members[at]?.loyalTo === 0) return group;
    return settled(this.#after(group, at, keyOf("doubt", 0), undefined, false));
  }

  /** Elects node 1, and informs all nodes. */
  #led(first: Group): Group {
    let group = first;
    for (let turn = 0; turn < 2; turn += 1) {
      while (group.underWay.length > 0 || group.members.some((member) => member.isFlushing)) {
        const at = group.members.findIndex((member) => member.isFlushing);
        const [number = 0] = group.underWay;
        const next =
          at >= 0
            ? this.#after(group, at, keyOf("flush", 0), undefined, false)
            : this.#after(group, this.messages.at(number).to - 1, number, undefined, false);
        const underWay = group.underWay.slice(1);
        group = next === undefined ? { ...group, underWay } : settled(next);
      }
      // The next heartbeat distributes the commit index.
      if (turn === 0) group = settled(this.#after(group, 0, keyOf("beat", 0), undefined, false));
    }
    return group;
  }
}

/** A rule was broken before the initial state of a model was reached. */
export class BrokenStart extends Error {
  override readonly name = "BrokenStart";
}

/** Only leaders react to these events. */
const LEADERS: ReadonlySet<Chance> = new Set(["beat", "propose", "change", "transfer"]);

function keyOf(kind: (typeof KINDS)[number], value: number): number {
  return -1 - KINDS.indexOf(kind) * ROW - value;
}

function settled(after: Group | string | undefined): Group {
  if (typeof after === "object") return after;
  throw new BrokenStart(after ?? "nothing happens at the start");
}

function entriesOf({ log }: DiskStart): readonly Entry[] {
  return log.map((term, at) => {
    return { type: "noop", group: 0, term, index: at + 1, time: 0, encoded: undefined };
  });
}

function restored(disk: DiskStart, configuration: Configuration): RestoredState {
  const { term, vote, compacted = 0 } = disk;
  const entries = entriesOf(disk);
  const last = entries[compacted - 1];
  const about = { configuration, configurationIndex: 0, entryChecksum: 0, group: 0, time: 0 };
  return {
    hardState: { term, vote, commitIndex: compacted },
    snapshot: last && { ...about, index: last.index, term: last.term },
    entries: entries.slice(compacted),
  };
}

/** Returns what was committed according to the snapshots. */
function pastOf(disks: readonly DiskStart[]): Past {
  const [longest] = disks.toSorted((a, b) => (b.compacted ?? 0) - (a.compacted ?? 0));
  if (longest?.compacted === undefined) return NO_PAST;
  const entries = entriesOf(longest).slice(0, longest.compacted);
  const committed = logView(undefined, entries).names;
  return { ...NO_PAST, committed, committedIn: entries.map(({ term }) => term) };
}

function used(left: readonly number[], at: number): readonly number[] {
  return left.with(at, (left[at] ?? 0) - 1);
}

function bagAfter(
  bag: readonly number[],
  taken: number | undefined,
  sent: readonly number[],
): readonly number[] {
  const after = bag.slice();
  if (taken !== undefined) after.splice(after.indexOf(taken), 1);
  if (sent.length === 0) return after;
  after.push(...sent);
  return after.sort((one, other) => one - other);
}

function configurationOf(roles: readonly MemberRole[]): Configuration {
  return {
    members: roles.map((role, at) => ({
      id: at + 1,
      incarnation: at + 1,
      role,
      peerAddress: "",
      clientAddress: "",
    })),
  };
}
