/**
 * Keeps the clients of all protocols from a state that is not confirmed. An empty state looks like
 * a cluster of the oldest release without tokens, so its limits would refuse valid requests for
 * good, and its rights would admit everybody (docs/design/api.md).
 *
 * Each protocol asks the gate before it checks a limit or a token. A gate that has opened stays
 * open: a node that gives up its state builds another gate with the next state.
 */
import type { Clock, MonotonicMs, Timer } from "../../../raft/index.ts";
import { decodeSystemWrite } from "../../kv/index.ts";
import type { PeerTokens } from "../../replica/peer/index.ts";
import type { NodeGateway } from "../gateway.ts";
import { fingerprintOf, markOf, revokedFileTokens } from "./admin-token.ts";
import { type Caller, EVERYBODY, type Keyring } from "./keyring.ts";

/** A new cluster, or a new member of a small cluster, has its state sooner. */
const PATIENCE_MS = 3_000;
const LOOK_MS = 10;
const WAITING_MAX = 10_000;
/** Tickets, notes of backups and the clock's offset change often, and are no rights or limits. */
const ROUTINE_RECORD = /^(?:ticket\/|backup\/|setting\/clock-)/u;

/** Whether a command may change the rights or limits by which a node judges requests. */
export function changesAccess(command: Uint8Array): boolean {
  const changes = decodeSystemWrite(command)?.changes;
  return changes?.some(({ name }) => !ROUTINE_RECORD.test(name)) === true;
}

/** Every client may send its request again after each of these, best to another node. */
export type GateRefusal = "starting" | "repairing" | "fenced" | "stopping";

export interface GateParts {
  readonly gateway: Pick<NodeGateway, "hasState" | "leader" | "reader" | "status">;
  readonly keyring: Keyring;
  readonly clock: Pick<Clock, "after" | "now">;
  /** The token in --admin-token-file. The gate stays closed until the state has recorded it. */
  readonly adminToken?: string | undefined;
  readonly peerTokens?: (() => PeerTokens | undefined) | undefined;
}

interface Waiting {
  readonly sinceMs: MonotonicMs;
  readonly leaderlessMs: number;
  readonly done: (refusal: GateRefusal | undefined) => void;
}

export class StateGate {
  readonly #parts: GateParts;
  readonly #mark: string | undefined;
  /** The state begins with the data of this node's disk, not with the first entry of a leader. */
  readonly #hasOwnData: boolean;
  readonly #waiting = new Set<Waiting>();
  #timer: Timer | undefined;
  #isOpen = false;

  constructor(parts: GateParts) {
    this.#parts = parts;
    this.#mark = parts.adminToken === undefined ? undefined : markOf(parts.adminToken);
    this.#hasOwnData = parts.gateway.status().lastLogIndex > 0;
  }

  get isOpen(): boolean {
    this.#isOpen ||= this.#parts.gateway.hasState() && this.#hasAdminToken;
    return this.#isOpen;
  }

  get #hasAdminToken(): boolean {
    const { system } = this.#parts.gateway.reader;
    return this.#mark === undefined || system.find(this.#mark) !== undefined;
  }

  /** The cause for which the gate is closed. */
  get refusal(): GateRefusal {
    const { state, stopping } = this.#parts.gateway.status();
    if (state === "repairing" || state === "fenced") return state;
    return stopping ? "stopping" : "starting";
  }

  /**
   * For a closed gate. Calls `done` once and later than this returns: without a refusal if the gate
   * has opened. While no leader is known, the request waits for only `leaderlessMs`.
   */
  wait(done: Waiting["done"], leaderlessMs = PATIENCE_MS): void {
    const { clock } = this.#parts;
    if (this.#waiting.size >= WAITING_MAX) {
      clock.after(0, () => done("starting"));
      return;
    }
    this.#waiting.add({ sinceMs: clock.now(), leaderlessMs, done });
    this.#timer ??= clock.after(LOOK_MS, () => this.#look());
  }

  #look(): void {
    const { clock, gateway } = this.#parts;
    const refusal = this.isOpen ? undefined : this.refusal;
    const hasLeader = gateway.leader() !== undefined;
    const nowMs = clock.now();
    for (const waiting of [...this.#waiting]) {
      const patienceMs = hasLeader ? PATIENCE_MS : waiting.leaderlessMs;
      // Only a start ends with an open gate.
      if (refusal === "starting" && nowMs - waiting.sinceMs < patienceMs) continue;
      this.#waiting.delete(waiting);
      waiting.done(refusal);
    }
    this.#timer = this.#waiting.size > 0 ? clock.after(LOOK_MS, () => this.#look()) : undefined;
  }

  /**
   * Returns the caller as which `token` may read the status and the metrics behind a closed gate.
   * An operator needs those to see why the node waits. `token` is empty if none was sent.
   * `needsToken` says that this request needs one in any cluster.
   */
  observerOf(token: string, needsToken = false): Caller | undefined {
    const { gateway, keyring, peerTokens } = this.#parts;
    const told = peerTokens?.();
    const isOpen = this.#mark === undefined && keyring.isOpen && told?.areNeeded !== true;
    if (isOpen && !needsToken) return EVERYBODY;
    const revoked = [...(told?.revoked ?? []), ...revokedFileTokens(gateway.reader.system)];
    if (revoked.includes(fingerprintOf(token))) return undefined;
    if (markOf(token) === this.#mark) return EVERYBODY;
    return this.#hasOwnData ? keyring.find(token) : undefined;
  }
}
