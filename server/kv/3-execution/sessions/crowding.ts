/**
 * Clients that open sessions and never close them use up the share of their source, and would block
 * other clients behind the same address for an hour. So before the share is used up, a leader
 * closes the longest idle sessions, with the same commands as clients. A client that is still
 * running opens another session with its next write.
 */
import type { ClusterTime } from "../../../../raft/index.ts";
import { withAuthor } from "../../2-commands/command/author.ts";
import { encodeCloseSession } from "../../2-commands/command/command.ts";
import { NODE_AUTHOR } from "../system/system-space.ts";
import type { Session } from "./session.ts";
import type { SessionIndex } from "./session-index.ts";

/** The fraction of a share beyond which the leader closes idle sessions. */
const NEAR = 7 / 8;
const LOOK_MS = 250;
const CLOSED_AT_ONCE = 500;

const NONE: readonly Session[] = [];

export interface Crowd {
  readonly index: SessionIndex;
  readonly size: number;
  readonly sessionsMax: number;
  /** Longer than the time after which a client retries an unanswered write. */
  readonly idleMsMax: number;
}

export class Crowding {
  /** The source of the newest session. It is not part of the state. */
  #source = 0;
  #looksAgainAt: ClusterTime = 0;

  opened(source: number): void {
    this.#source = source;
  }

  /** Returns the sessions that the leader should close now. */
  due(crowd: Crowd, now: ClusterTime): readonly Session[] {
    const { index, size, sessionsMax, idleMsMax } = crowd;
    const isFull = size > NEAR * sessionsMax;
    const source = isFull ? undefined : this.#source;
    const left = isFull
      ? size - NEAR * sessionsMax
      : index.heldBy(this.#source) - NEAR * shareOf(this.#source, crowd);
    if (left <= 0 || now < this.#looksAgainAt) return NONE;
    this.#looksAgainAt = now + LOOK_MS;
    const found: Session[] = [];
    for (const order of [index.unwritten, index.written]) {
      for (const session of order.items()) {
        if (session.lastUse + idleMsMax > now) break;
        if (source === undefined || session.source === source) found.push(session);
        if (found.length >= Math.min(left, CLOSED_AT_ONCE)) return found;
      }
    }
    return found;
  }
}

export function closingOf({ id, principal }: Session): Uint8Array {
  return withAuthor(encodeCloseSession({ id, principal }), NODE_AUTHOR);
}

/**
 * Returns how many sessions a source may have: half of what the others leave, or all if the source
 * is unknown.
 */
export function shareOf(
  source: number,
  { index, size, sessionsMax }: Omit<Crowd, "idleMsMax">,
): number {
  const left = sessionsMax - (size - index.heldBy(source));
  return source === 0 ? left : left / 2;
}
