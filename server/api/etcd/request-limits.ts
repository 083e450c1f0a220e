/**
 * The limits on a request that a node's options change. Only the node that is asked checks them,
 * and `apply` does not know them, so the nodes of a cluster may have different ones.
 */
import { ETCD_LIMITS } from "./limits.ts";

/** The room for the fields around the keys and values, as in etcd. */
const FIELD_BYTES = 512 * 1024;

export interface RequestLimitOptions {
  readonly requestBytesMax?: number | undefined;
  readonly operationsMax?: number | undefined;
  /** Returns the present limit on a value. */
  readonly valueLimit?: (() => number) | undefined;
}

export class RequestLimits {
  /** The number of comparisons of a transaction, and of operations in each branch. */
  readonly operationsMax: number;
  readonly #chosenBytes: number;
  readonly #valueLimit: () => number;

  constructor(options: RequestLimitOptions = {}) {
    this.operationsMax = options.operationsMax ?? ETCD_LIMITS.operationsMax;
    this.#chosenBytes = options.requestBytesMax ?? ETCD_LIMITS.requestBytesMax;
    this.#valueLimit = options.valueLimit ?? (() => 0);
  }

  /**
   * The size of the keys and values of one request. A raised limit ends at the limit on a value,
   * which says what the budget and the node's memory allow.
   */
  get requestBytesMax(): number {
    const usual = ETCD_LIMITS.requestBytesMax;
    if (this.#chosenBytes <= usual) return this.#chosenBytes;
    return Math.max(usual, Math.min(this.#chosenBytes, this.#valueLimit()));
  }

  get messageBytesMax(): number {
    return this.requestBytesMax + FIELD_BYTES;
  }
}
