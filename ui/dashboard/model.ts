/** The data that the page has about the cluster. */
import type { ClusterResponse, NodeEvent, Sample } from "../../clients/contract.ts";

/** The pause between two updates of that data. */
export const POLL_MS = 500;

export interface World {
  /** Undefined until the first answer. */
  readonly cluster: ClusterResponse | undefined;
  readonly trend: readonly Sample[];
  /** Newest first. */
  readonly events: readonly NodeEvent[];
  /**
   * When the node last answered, on this page's clock. If that is long ago, the connection counts
   * as lost.
   */
  readonly heardMs: number;
  readonly isLost: boolean;
  /** The error of the node, which shows that it is up. */
  readonly refusal: string | undefined;
}
