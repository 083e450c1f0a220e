/**
 * Remembers the cluster of this client and which addresses belong to it. A survey of the endpoints
 * (cluster-survey.ts), or else the first node that serves, determines the cluster; from then on
 * only its nodes count. Addresses change their owners: the old address of a leader may belong to a
 * node of another cluster by now.
 *
 * A node that does not serve cannot determine the cluster: after losing its disk, it may not know
 * to which one it belongs.
 */
export class ClusterIdentity {
  #id: string | undefined = undefined;
  /** Addresses whose last answer came from a node of our cluster. */
  readonly #members = new Set<string>();

  /** Undefined until a node has served. */
  get id(): string | undefined {
    return this.#id;
  }

  /**
   * Whether an answer counts. `cluster` is the cluster that it names, or undefined if it does not
   * come from a node. `isServing` is false if the node cannot serve requests now.
   */
  admits(endpoint: string, cluster: string | undefined, isServing: boolean): boolean {
    if (this.#id === undefined && !isServing) return cluster !== undefined;
    this.#id ??= cluster;
    const isOurs = cluster !== undefined && cluster === this.#id;
    if (isOurs) this.#members.add(endpoint);
    else this.#members.delete(endpoint);
    return isOurs;
  }

  /** Another server may have this address next time. */
  lost(endpoint: string): void {
    this.#members.delete(endpoint);
  }

  /**
   * Returns false if a node of another cluster may have the address. Before the first answer, all
   * addresses are trusted, because the caller configured them.
   */
  trusts(endpoint: string): boolean {
    return this.#id === undefined || this.#members.has(endpoint);
  }
}
