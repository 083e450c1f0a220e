/**
 * Finds the leader. The caller reports failures, and this class says which node to use next;
 * without failures it stays with the same node.
 *
 * Nodes are asked not to forward, so that a follower names the leader and later requests go there
 * directly. A named leader is used first, then the configured nodes in turn.
 *
 * Invariants:
 * - a named leader is dropped at its first failure, and the turns continue from where they were: a
 *   node that keeps naming a dead leader cannot prevent us from asking the others, nor send us back
 *   to one that hangs;
 * - results of any endpoint but the current one are outdated and change nothing: if fifty requests
 *   lose the same leader, the first one moves on and the others follow.
 */
import { type EndpointChooser, hintedEndpoint, isExposed, type Target } from "./endpoint.ts";

export class LeaderFinder implements EndpointChooser {
  readonly healthPath = "/readyz";
  readonly #endpoints: readonly string[];
  readonly #hasToken: boolean;
  /** The position of the current endpoint among the configured ones. */
  #turn = 0;
  #hint: string | undefined = undefined;
  /**
   * True after a named leader that is not configured could not be reached: its address may only
   * work inside the cluster's network. Then the node that named it forwards requests.
   */
  #forward = false;

  /** This endpoint hangs, and no other leader was named since. */
  #hanging: string | undefined = undefined;

  constructor(endpoints: readonly string[], hasToken = false) {
    this.#endpoints = endpoints;
    this.#hasToken = hasToken;
  }

  get hasOthers(): boolean {
    return this.#endpoints.length > 1 || this.#hint !== undefined;
  }

  next(): Target {
    return { endpoint: this.#current(), forward: this.#forward };
  }

  redirected(endpoint: string, leader: string | undefined): boolean {
    if (endpoint !== this.#current()) return true;
    const hint = hintedEndpoint(leader, endpoint);
    if (hint !== undefined && this.#wouldExposeToken(hint)) {
      const isNew = !this.#forward;
      this.#forward = true;
      return isNew;
    }
    if (hint !== undefined && hint === this.#hanging && !this.#endpoints.includes(hint)) {
      // No turn leads to that leader, so only a node that forwards can reach it.
      this.#forward = true;
      return false;
    }
    if (hint === undefined || hint === endpoint || hint === this.#hanging) {
      this.#moveOn(endpoint);
      return false;
    }
    this.#hint = hint;
    this.#hanging = undefined;
    return true;
  }

  unavailable(endpoint: string): void {
    if (endpoint === this.#current()) this.#moveOn(endpoint);
  }

  unreachable(endpoint: string, hangs = false): void {
    if (endpoint !== this.#current()) return;
    if (hangs) this.#hanging = endpoint;
    if (this.#endpoints.includes(endpoint)) {
      this.#moveOn(endpoint);
    } else {
      this.#hint = undefined;
      this.#forward = true;
    }
  }

  /** Only the program may allow that, with the `http://` address of another machine. */
  #wouldExposeToken(hint: string): boolean {
    return this.#hasToken && isExposed(hint) && !this.#endpoints.some(isExposed);
  }

  #moveOn(failed: string): void {
    this.#hint = undefined;
    this.#forward = false;
    this.#turn = (this.#turn + 1) % this.#endpoints.length;
    if (this.#current() === failed) this.#turn = (this.#turn + 1) % this.#endpoints.length;
  }

  #current(): string {
    return this.#hint ?? this.#endpoints[this.#turn] ?? "";
  }
}
