/**
 * Decides from which callers this node accepts messages.
 *
 * A leader, or a candidate that deserves the vote, may be missing in the newest configuration that
 * this node knows (thesis 4.1): a new member knows no configuration, and one that was down while
 * others were replaced does not know the current leader. But if a node accepted every caller, a
 * removed member could take part again. So a caller is accepted if it is
 *
 * - a member of the newest or of the committed configuration. A leader that is only in the
 *   committed one may be about to replace the newest one.
 * - or a guest: it knows a newer configuration than all that are committed here. Every elected
 *   leader has all committed entries (leader completeness, Figure 3), so it is in the newest
 *   committed configuration or knows a newer one. A removed member only knows an older one. A guest
 *   may even have the id of a known member with another disk, because that member was replaced
 *   since.
 *
 * A guest may only send what Raft needs: it cannot write, report hashes or get entries for a
 * repair. It is called back at the address that its handshake proved. It is forgotten when this
 * node's log has reached the configuration that it claimed to know, after a minute, or after many
 * other guests. If it is still there, it calls again.
 *
 * A member that has moved while this node was down also knows a newer configuration. Until this
 * node has it, answers go to the address from which the member calls. At the known address, nobody
 * would receive them, so this node could neither catch up nor elect a leader.
 *
 * Raft's safety does not depend on this; it only decides whose messages are read.
 */
import type {
  Configuration,
  IndexedConfiguration,
  Member,
  MonotonicMs,
  RaftNode,
} from "../../../raft/index.ts";
import type { Caller, Membership } from "../peer/index.ts";
import { checkMember } from "./bootstrap.ts";

/** More members than this cannot have joined while this one was down. */
const GUESTS_MAX = 16;
/** By this time, a leading guest has sent its configuration, unless a snapshot is on its way. */
const GUEST_MS = 60_000;

type Knowledge = Pick<
  RaftNode,
  "configuration" | "committedConfiguration" | "commitIndex" | "leaderId"
>;

interface Guest {
  readonly caller: Caller;
  readonly calledAtMs: MonotonicMs;
}

export class AcceptedCallers {
  readonly #node: Knowledge;
  /** `members` has changed. */
  readonly #changed: () => void;
  /** The most recent caller comes last. */
  readonly #guests = new Map<number, Guest>();
  /** Members that called from another address than the one known here. */
  readonly #moved = new Map<number, Caller>();
  #nowMs: MonotonicMs = 0;
  #newest: Configuration | undefined;
  #committed: IndexedConfiguration | undefined;
  #haveCallersChanged = false;

  constructor(node: Knowledge, changed: () => void) {
    this.#node = node;
    this.#changed = changed;
  }

  /** Checks a call, and remembers a new guest. */
  check(caller: Caller): Membership {
    const { configuration, committedConfiguration: committed } = this.#node;
    const { id, incarnation } = caller;
    let standing = checkMember(configuration, id, incarnation);
    if (standing === "unknown") standing = checkMember(committed.configuration, id, incarnation);
    if (!this.#knowsMore(caller)) {
      if (standing === "member") this.#forgetLeftAddress(caller);
      return standing;
    }
    if (standing === "member") {
      this.#locate(caller);
      return standing;
    }
    this.#welcome(caller);
    return "guest";
  }

  isGuest(id: number): boolean {
    return this.#guests.has(id);
  }

  tick(nowMs: MonotonicMs): void {
    this.#nowMs = nowMs;
    for (const { caller, calledAtMs } of this.#guests.values()) {
      const isLate = nowMs - calledAtMs > GUEST_MS && caller.id !== this.#node.leaderId;
      if (isLate || !this.#knowsMore(caller)) this.#forget(caller.id);
    }
    for (const caller of this.#moved.values()) {
      if (!this.#knowsMore(caller)) this.#forget(caller.id);
    }
  }

  /** Whether `members` may have changed since it was last read. */
  get haveChanged(): boolean {
    const { configuration, committedConfiguration } = this.#node;
    const isSame = this.#newest === configuration && this.#committed === committedConfiguration;
    return !isSame || this.#haveCallersChanged;
  }

  /** The members to call, each with its newest known address. */
  get members(): readonly Member[] {
    const { configuration, committedConfiguration: committed } = this.#node;
    this.#newest = configuration;
    this.#committed = committed;
    const known = new Map<number, Member>();
    for (const member of committed.configuration.members) known.set(member.id, member);
    for (const member of configuration.members) known.set(member.id, member);
    for (const caller of this.#moved.values()) {
      const member = known.get(caller.id);
      if (member === undefined || !isOf(member, caller) || !this.#knowsMore(caller)) {
        this.#moved.delete(caller.id);
      } else known.set(caller.id, { ...member, peerAddress: caller.peerAddress });
    }
    for (const { caller } of this.#guests.values()) {
      const member = known.get(caller.id);
      const isMember = member !== undefined && isOf(member, caller);
      if (isMember || !this.#knowsMore(caller)) this.#guests.delete(caller.id);
      else known.set(caller.id, memberOf(caller));
    }
    this.#haveCallersChanged = false;
    return [...known.values()];
  }

  #knowsMore({ configurationIndex }: Caller): boolean {
    return configurationIndex > this.#node.commitIndex;
  }

  /** The newest call determines the address, because the member may have moved back. */
  #locate(caller: Caller): void {
    const { configuration, committedConfiguration: committed } = this.#node;
    const isCaller = ({ id }: Member): boolean => id === caller.id;
    const member =
      configuration.members.find(isCaller) ?? committed.configuration.members.find(isCaller);
    const known = this.#moved.get(caller.id) ?? member;
    if (known?.peerAddress === caller.peerAddress) return;
    this.#moved.set(caller.id, caller);
    this.#haveCallersChanged = true;
    this.#changed();
  }

  /** A member may restart elsewhere, and have lost the entry by which it knew more. */
  #forgetLeftAddress({ id, peerAddress }: Caller): void {
    const known = this.#moved.get(id);
    if (known !== undefined && known.peerAddress !== peerAddress) this.#forget(id);
  }

  #welcome(caller: Caller): void {
    const known = this.#guests.get(caller.id)?.caller;
    this.#guests.delete(caller.id);
    this.#guests.set(caller.id, { caller, calledAtMs: this.#nowMs });
    if (this.#guests.size > GUESTS_MAX) this.#forgetOldest();
    if (known?.peerAddress === caller.peerAddress) return;
    this.#haveCallersChanged = true;
    this.#changed();
  }

  #forgetOldest(): void {
    for (const id of this.#guests.keys()) {
      if (id === this.#node.leaderId) continue;
      this.#forget(id);
      return;
    }
  }

  #forget(id: number): void {
    this.#guests.delete(id);
    this.#moved.delete(id);
    this.#haveCallersChanged = true;
    this.#changed();
  }
}

function isOf({ incarnation }: Member, caller: Caller): boolean {
  return incarnation === 0 || incarnation === caller.incarnation;
}

/** Returns the known facts about a guest until its configuration has arrived. */
function memberOf({ id, incarnation, peerAddress }: Caller): Member {
  return { id, incarnation, role: "learner", peerAddress, clientAddress: "" };
}
