/** The sources of a node's metrics. */
import type { Protocol } from "../../../clients/contract.ts";
import type { MemoryAccount } from "../../platform/memory-account.ts";
import type { CertificateStatus } from "../../platform/tls/certificate.ts";
import type { NodeGateway, ReplicaStatus } from "../gateway.ts";
import type { ListedQueue } from "../queue-list.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Histogram } from "./histogram.ts";
import type { Meters } from "./meters.ts";
import type { Pulse } from "./pulse.ts";
import type { Surroundings } from "./surroundings.ts";

export interface Sources {
  readonly gateway: Pick<NodeGateway, "status" | "isReady" | "reader">;
  /** Only at a leader, or if a backup seems missed: other scrapes ask no members. */
  readonly cluster: ClusterView | undefined;
  readonly version: string;
  readonly memory: MemoryAccount;
  readonly meters: Meters;
  readonly audit: { readonly dropped: number } | undefined;
  readonly refusals: Readonly<Record<Protocol, number>>;
  readonly flushes: Histogram;
  readonly stepDowns: ReadonlyMap<string, number>;
  readonly pulse: Pulse;
  readonly surroundings: Surroundings;
  readonly openFilesMax: number | undefined;
  readonly electionTimeoutMs: number;
  readonly certificateEndsAt: () => number | undefined;
  readonly certificateStatus: () => CertificateStatus | undefined;
  readonly connections: () => {
    readonly http: number;
    readonly redis: number;
    readonly etcd: number;
  };
  readonly watches: () => number;
  /** As the caller of this scrape may see them. */
  readonly queues: readonly QueueSeries[];
}

export interface QueueSeries extends Omit<ListedQueue, "key"> {
  readonly labels: Labels;
  /** The waiting jobs of the one queue that has the longest wait. */
  readonly oldestBacklog: number;
}

export type Labels = Readonly<Record<string, string>>;

/** A number is one sample without labels; undefined means unknown. */
export type Samples =
  | number
  | undefined
  | readonly (readonly [Labels, number])[]
  | readonly (readonly [Labels, Histogram])[];

export interface Figure {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
  /** `status` is computed once for each scrape. */
  readonly read: (sources: Sources, status: ReplicaStatus) => Samples;
}
