/**
 * Asides: what members tell each other that is in no log, and that may get lost, such as the
 * messages of Redis channels. Each member has its own connection for them (aside-link.ts), which is
 * opened once somebody listens. Whoever listens decides what the bytes mean.
 */
import type { Member } from "../../../raft/index.ts";
import { type AsideContext, AsideLink } from "./outbound/aside-link.ts";

/** The number of bytes that may wait for one member. */
export const ASIDE_BYTES_MAX = 16 * 1024 * 1024;

/** `opening` is the state before the end of the first attempt. */
export type AsideState = "opening" | "open" | "closed";

export interface AsideListener {
  /** The state of the connection to a member, which knows nothing of earlier ones. */
  sending(id: number, state: AsideState): void;
  /** Whether the member is connected to this node. What it said before is void. */
  receiving(id: number, isOpen: boolean): void;
  /** The member was removed. */
  removed(id: number): void;
  heard(id: number, body: Buffer): void;
}

/** The part of it for whoever listens. */
export interface AsideTalk {
  /** Opens the connections. The listener hears of all members, and replaces an earlier one. */
  open(listener: AsideListener): void;
  /** Returns false if the aside was dropped, because there is no connection or no room. */
  send(id: number, body: Uint8Array): boolean;
  /** Replaces the connection to a member that must not miss what was dropped. */
  renew(id: number): void;
}

export class Asides implements AsideTalk {
  readonly #context: AsideContext;
  readonly #afterCallback: (run: () => void) => void;
  readonly #links = new Map<number, AsideLink>();
  readonly #filled: AsideLink[] = [];
  #members: readonly Member[] = [];
  #listener: AsideListener | undefined;
  #isClosed = false;

  constructor(context: AsideContext, afterCallback: (run: () => void) => void) {
    this.#context = context;
    this.#afterCallback = afterCallback;
  }

  open(listener: AsideListener): void {
    this.#listener = listener;
    this.setMembers(this.#members);
  }

  send(id: number, body: Uint8Array): boolean {
    return this.#links.get(id)?.send(body) ?? false;
  }

  renew(id: number): void {
    this.#links.get(id)?.renew();
  }

  /** `members` are all except this node. */
  setMembers(members: readonly Member[]): void {
    this.#members = members;
    const listener = this.#listener;
    if (listener === undefined || this.#isClosed) return;
    for (const [id, link] of this.#links) {
      if (this.isMember(id)) continue;
      link.close();
      this.#links.delete(id);
      listener.removed(id);
    }
    for (const member of members) {
      const link = this.#links.get(member.id);
      if (link?.member.peerAddress === member.peerAddress) {
        link.setMember(member);
        continue;
      }
      link?.close();
      listener.sending(member.id, "opening");
      this.#links.set(member.id, this.#newLink(listener, member));
    }
  }

  isMember(id: number): boolean {
    return this.#members.some((member) => member.id === id);
  }

  /** The member has opened its connection to this node, or lost it. */
  receiving(id: number, isOpen: boolean): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    this.#listener?.receiving(id, isOpen);
    if (isOpen) link.wake();
  }

  received(id: number, body: Buffer): void {
    if (this.#links.has(id)) this.#listener?.heard(id, body);
  }

  tick(isDue: (id: number) => boolean): void {
    for (const [id, link] of this.#links) if (isDue(id)) link.tick();
  }

  close(): void {
    this.#isClosed = true;
    this.#listener = undefined;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #newLink(listener: AsideListener, member: Member): AsideLink {
    return new AsideLink(this.#context, member, {
      filled: (link) => {
        this.#filled.push(link);
        if (this.#filled.length === 1) this.#afterCallback(this.#flush);
      },
      changed: ({ isOpen }) => listener.sending(member.id, isOpen ? "open" : "closed"),
    });
  }

  readonly #flush = (): void => {
    for (const link of this.#filled) link.flush();
    this.#filled.length = 0;
  };
}
