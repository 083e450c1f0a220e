/**
 * Knows the entries from which members that are behind need the log (log-retention.ts). Only a
 * leader sees that, but any follower may be the next leader. So the leader tells its followers, and
 * a new leader relies on what it was told until each member has answered.
 *
 * The notice has the form of an answer that no question awaits. A notice that is lost, late or
 * wrong costs disk space or a snapshot, and never safety.
 */
import * as z from "zod";
import type { LogIndex, MonotonicMs, NodeId, RaftNode } from "../../../raft/index.ts";
import { parseJson } from "../../platform/json.ts";
import type { LeaderAnswer } from "../peer/index.ts";

const noticeSchema = z.object({
  logNeeds: z.array(z.object({ id: z.int(), from: z.int() })).max(1_000),
});

type Need = z.infer<typeof noticeSchema>["logNeeds"][number];

const LOOK_MS = 500;
/** Each look repeats a notice, so a follower forgets one that its leader has not repeated. */
const NOTICE_LOOKS = 10;

interface Deps {
  readonly node: Pick<RaftNode, "role" | "leaderId" | "commitIndex" | "neededFrom" | "status">;
  readonly tell: (message: LeaderAnswer) => void;
}

export class LogNeeds {
  readonly #deps: Deps;
  #needs: readonly Need[] = [];
  #looksLeft = 0;
  #lookAtMs: MonotonicMs = 0;
  /** The commit index at the last look. A member that still lacks this entry is behind. */
  #commitIndex: LogIndex = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get indexes(): readonly LogIndex[] {
    return this.#needs.map(({ from }) => from);
  }

  isBehind(id: NodeId): boolean {
    return this.#needs.some((need) => need.id === id);
  }

  told({ from, text }: LeaderAnswer): void {
    const needs = noticeSchema.safeParse(parseJson(text)).data?.logNeeds;
    if (needs !== undefined && from === this.#deps.node.leaderId) this.#note(needs);
  }

  /** Returns whether the time for a look had come. */
  tick(nowMs: MonotonicMs): boolean {
    if (nowMs < this.#lookAtMs) return false;
    this.#lookAtMs = nowMs + LOOK_MS;
    const { node } = this.#deps;
    if (node.role === "leader") this.#look();
    else if (this.#looksLeft === 0) this.#needs = [];
    else if (node.leaderId !== 0) this.#looksLeft -= 1;
    this.#commitIndex = node.commitIndex;
    return true;
  }

  #look(): void {
    const { node, tell } = this.#deps;
    const { id: self, progress, firstIndex } = node.status();
    const logNeeds = progress
      .map(({ id, state, matchIndex, nextIndex }): Need => {
        if (state === "snapshot") return { id, from: Math.max(firstIndex, node.neededFrom) };
        if (state === "replicate") return { id, from: matchIndex + 1 };
        const known = matchIndex === 0 ? this.#needs.find((need) => need.id === id) : undefined;
        return { id, from: Math.min(nextIndex, known?.from ?? nextIndex) };
      })
      .filter(({ from }) => from >= firstIndex && from <= this.#commitIndex);
    this.#note(logNeeds);
    if (logNeeds.length === 0) return;
    const text = JSON.stringify({ logNeeds });
    for (const { id: to, active } of progress) {
      if (active) tell({ kind: "leader-answer", from: self, to, id: 0, text });
    }
  }

  #note(needs: readonly Need[]): void {
    this.#needs = needs;
    this.#looksLeft = NOTICE_LOOKS;
  }
}
