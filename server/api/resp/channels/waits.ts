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
  /** A line for each node and kind. A node tells its waits in the order in which they began. */
  readonly #byKey = new TextMap<Map<string, Set<Remote>>>();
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
      const name = lineNameOf(remote);
      for (const key of wait.keys) {
        const lines = this.#byKey.get(key) ?? new Map<string, Set<Remote>>();
        lines.set(name, (lines.get(name) ?? new Set<Remote>()).add(remote));
        this.#byKey.set(key, lines);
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

  /** Returns the waiters for such a key that came before one here, up to `limit` of each node. */
  before(
    key: ByteString,
    own: Pick<Wait, "of" | "since">,
    ownNode: number,
    limit = Number.POSITIVE_INFINITY,
  ): readonly Remote[] {
    const found: Remote[] = [];
    for (const line of this.#byKey.get(key)?.values() ?? []) {
      const lengthMax = found.length + limit;
      for (const remote of line) {
        const { of, since } = remote.wait;
        const isEarlier = since < own.since || (since === own.since && remote.node < ownNode);
        if (of !== own.of || !isEarlier || found.length >= lengthMax) break;
        found.push(remote);
      }
    }
    return found;
  }

  forget(remotes: readonly Remote[]): void {
    for (const remote of remotes) {
      this.#nodes.get(remote.node)?.delete(remote.wait.id);
      const name = lineNameOf(remote);
      for (const key of remote.wait.keys) {
        const lines = this.#byKey.get(key);
        const line = lines?.get(name);
        line?.delete(remote);
        if (line?.size === 0) lines?.delete(name);
        if (lines?.size === 0) this.#byKey.delete(key);
      }
    }
  }
}

function lineNameOf({ node, wait }: Remote): string {
  return `${node} ${wait.of}`;
}
