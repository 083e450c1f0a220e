/**
 * The clients of other nodes that wait for elements of collections (blocking/waiting.ts). Nodes
 * tell each other who begins and ends to wait, so that the cluster serves those who came first.
 *
 * This only decides about the order. A node that hears something too late, or never, lets somebody
 * wait a little longer, but loses no element.
 */

import type { ByteString } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";

/** The positions are part of the format. */
export const WAITED_KINDS = ["list", "sorted-set"] as const;

export type WaitedKind = (typeof WAITED_KINDS)[number];

export function isWaited(kind: string): kind is WaitedKind {
  return WAITED_KINDS.some((one) => one === kind);
}

export interface Wait {
  /** Unique at its node. */
  readonly id: number;
  readonly of: WaitedKind;
  /** The cluster time at which the wait began. */
  readonly since: number;
  readonly keys: readonly ByteString[];
}

interface Remote {
  readonly node: number;
  readonly wait: Wait;
}

export class Waits {
  readonly #nodes = new Map<number, Map<number, Remote>>();
  readonly #byKey = new TextMap<Set<Remote>>();
  /** Called with the keys for which fewer clients wait now. */
  onEnd: (keys: readonly ByteString[]) => void = () => {};

  begin(node: number, waits: readonly Wait[]): void {
    const known = this.#nodes.get(node) ?? new Map<number, Remote>();
    this.#nodes.set(node, known);
    for (const wait of waits) {
      const earlier = known.get(wait.id);
      if (earlier !== undefined) this.forget([earlier]);
      const remote = { node, wait };
      known.set(wait.id, remote);
      for (const key of wait.keys) {
        const remotes = this.#byKey.get(key) ?? new Set<Remote>();
        remotes.add(remote);
        this.#byKey.set(key, remotes);
      }
    }
  }

  end(node: number, ids: readonly number[]): void {
    const known = this.#nodes.get(node);
    const ended = ids.flatMap((id) => known?.get(id) ?? []);
    this.forget(ended);
    if (ended.length > 0) this.onEnd(ended.flatMap(({ wait }) => wait.keys));
  }

  /** The connection to the node is lost or new. */
  clear(node: number): void {
    this.end(node, [...(this.#nodes.get(node)?.keys() ?? [])]);
  }

  /** Returns those who began to wait for such a key before somebody at this node. */
  before(key: ByteString, own: Pick<Wait, "of" | "since">, ownNode: number): readonly Remote[] {
    const remotes = this.#byKey.get(key);
    if (remotes === undefined) return [];
    return [...remotes].filter(
      ({ node, wait: { of, since } }) =>
        of === own.of && (since < own.since || (since === own.since && node < ownNode)),
    );
  }

  forget(remotes: readonly Remote[]): void {
    for (const remote of remotes) {
      this.#nodes.get(remote.node)?.delete(remote.wait.id);
      for (const key of remote.wait.keys) {
        const others = this.#byKey.get(key);
        others?.delete(remote);
        if (others?.size === 0) this.#byKey.delete(key);
      }
    }
  }
}
