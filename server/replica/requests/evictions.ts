/**
 * Decides when the leader proposes evictions, and holds the writes that must wait for them
 * (docs/design/kv.md#eviction). The other nodes tell the leader which keys were read.
 */
import type { RaftNode } from "../../../raft/index.ts";
import type { Quota } from "../options.ts";
import type { KeysRead } from "../peer/index.ts";
import type { EvictionRules } from "./eviction-rules.ts";
import type { Proposer } from "./proposer.ts";
import type { Waiting, WaitingList } from "./waiting-list.ts";

export interface EvictionsDeps {
  readonly node: Pick<RaftNode, "role" | "leaderId">;
  readonly self: { readonly id: number };
  readonly eviction?: EvictionRules | undefined;
  readonly quota: Quota | undefined;
  readonly tell?: ((message: KeysRead) => void) | undefined;
  readonly askTurn: () => void;
}

/** The number of eviction commands that may be in the log without being applied. */
const UNDER_WAY_MAX = 4;

export class Evictions<Result> {
  readonly #deps: EvictionsDeps;
  readonly #proposer: Pick<Proposer<Result>, "add" | "batch">;
  readonly #held: WaitingList<Result>;
  #underWay = 0;
  /** Whether victims get an entry of their own. Otherwise they join the next write. */
  #isPressing = false;
  /** Whether there was a search since the last tick. If so, the next write probably starts one. */
  #hasSearched = false;
  /** Set until the next tick after an eviction was refused, as it would be again at once. */
  #isPaused = false;

  constructor(
    deps: EvictionsDeps,
    proposer: Pick<Proposer<Result>, "add" | "batch">,
    held: WaitingList<Result>,
  ) {
    this.#held = held;
    this.#deps = deps;
    this.#proposer = proposer;
  }

  /** Called in a turn of the leader. Returns the writes that need not wait any longer. */
  advance(rules: EvictionRules): readonly Waiting<Result>[] {
    const { quota } = this.#deps;
    const [first] = this.#held.writes;
    const hasWrites = first !== undefined || this.#proposer.batch.size > 0;
    const isWanted = this.#isPressing || hasWrites || rules.isBehind;
    if (isWanted && !this.#isPaused && this.#underWay < UNDER_WAY_MAX) this.#propose(rules);
    if (first === undefined || rules.isBehind || quota?.isCrowded === true) return [];
    return quota?.waitOf?.(first.command, 0) === "evictions" ? [] : this.#held.take();
  }

  #propose(rules: EvictionRules): void {
    const { askTurn } = this.#deps;
    const eviction = rules.next(this.#held.size > 0);
    this.#hasSearched = eviction !== undefined;
    this.#isPressing = rules.isDue;
    if (this.#isPressing) askTurn();
    if (eviction?.command === undefined) return;
    this.#underWay += 1;
    this.#proposer.add(eviction.command, {
      kind: "local",
      write: undefined,
      done: ({ kind }) => {
        eviction.ended();
        this.#underWay -= 1;
        this.#isPaused ||= kind !== "applied";
        if (this.#isPressing || this.#held.size > 0 || rules.isBehind) askTurn();
      },
    });
  }

  /** Called on every node. */
  tick(): void {
    const { eviction: rules, node, self, tell, askTurn } = this.#deps;
    if (rules === undefined) return;
    const hashes = rules.takeReads();
    this.#isPaused = false;
    if (node.role === "leader" && rules.isOn) {
      rules.noteReads(hashes);
      this.#isPressing ||= !this.#hasSearched && rules.isDue;
      this.#hasSearched = false;
      if (this.#isPressing || this.#held.size > 0) askTurn();
      return;
    }
    rules.forget();
    if (hashes === undefined || node.leaderId === 0 || node.role === "leader") return;
    tell?.({ kind: "keys-read", from: self.id, to: node.leaderId, hashes });
  }

  heard({ hashes }: KeysRead): void {
    const { eviction: rules, node } = this.#deps;
    if (node.role === "leader" && rules?.isOn === true) rules.noteReads(hashes);
  }
}
