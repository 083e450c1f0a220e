/**
 * Checks the events of a watch against the specification: every change of the watched keys arrives
 * once, in the order of revisions, and with all other changes of its revision.
 */
import type { Cluster } from "../cluster.ts";
import type { Change } from "../specification/versions.ts";
import { jsonOf } from "../workload/operation.ts";
import { promised } from "./violation.ts";

/** A change in the format of the hub. */
export interface ToldChange {
  readonly type: "put" | "delete";
  readonly cause: string;
  readonly key: string;
  readonly value?: unknown;
  readonly valueType?: string;
  readonly version?: number;
}

export interface ToldMessage {
  readonly revision: number;
  readonly changes: readonly ToldChange[];
}

export class WatchJudge {
  readonly #id: number;
  readonly #cluster: Cluster;
  readonly #prefix: string;
  /**
   * The revision up to which the client knows all changes. Undefined at the start, and after it
   * lost its position.
   */
  #heard: number | undefined;

  constructor(id: number, cluster: Cluster, prefix: string) {
    this.#id = id;
    this.#cluster = cluster;
    this.#prefix = prefix;
  }

  get heard(): number | undefined {
    return this.#heard;
  }

  /** Whether the client has received all changes. */
  get isLevel(): boolean {
    const { specification } = this.#cluster.ledger;
    if (this.#heard === undefined) return false;
    return this.#firstWanted(this.#heard, specification.revision) === undefined;
  }

  changes(messages: readonly ToldMessage[]): void {
    const { specification } = this.#cluster.ledger;
    for (const { revision, changes } of messages) {
      if (this.#heard !== undefined) {
        promised(
          "not-linearizable",
          revision > this.#heard,
          () => `watch ${this.#id} hears of ${revision} after ${this.#heard}`,
        );
        this.#heardThrough(revision - 1);
      }
      const expected = this.#wantedAt(revision);
      promised(
        "not-linearizable",
        revision <= specification.revision && isSame(expected, changes),
        () =>
          `watch ${this.#id} hears of ${revision}: ${jsonOf(changes)}, right is ${jsonOf(expected)}`,
      );
      this.#heard = revision;
      this.#cluster.tally.count("watch events", changes.length);
    }
  }

  /** Checks that no change up to a revision is missing. */
  #heardThrough(revision: number): void {
    const missing = this.#firstWanted(this.#heard ?? revision, revision);
    promised(
      "not-linearizable",
      missing === undefined,
      () => `watch ${this.#id} is at ${revision} and never heard of ${missing}`,
    );
  }

  /**
   * The watch is up to date with its node. If it has just begun, its revision must be at least
   * `floor`.
   */
  synced(revision: number, floor: number, records: readonly ToldChange[] | undefined): void {
    const { ledger, tally } = this.#cluster;
    if (this.#heard === undefined) {
      promised(
        "not-linearizable",
        revision >= floor,
        () => `watch ${this.#id} begins at ${revision}, right is ${floor} or later`,
      );
    } else this.#heardThrough(revision);
    if (records !== undefined) {
      const request = { prefix: this.#prefix, start: this.#prefix, limit: Infinity };
      const { items } = ledger.specification.pageAt(request, revision);
      const isRight =
        items.length === records.length &&
        items.every(({ key, record }, at) => {
          const told = records[at];
          return told?.key === key && told.version === record.version;
        });
      promised(
        "not-linearizable",
        isRight,
        () => `watch ${this.#id} begins with ${jsonOf(records)}, right is ${jsonOf(items)}`,
      );
      tally.count("watch snapshots");
    }
    this.#heard = Math.max(this.#heard ?? 0, revision);
  }

  /** The history no longer includes the client's position. */
  lost(oldest: number): void {
    const heard = this.#heard ?? 0;
    promised(
      "not-linearizable",
      heard < oldest,
      () => `watch ${this.#id} at ${heard} is told that history begins at ${oldest}`,
    );
    this.#cluster.tally.count("watch compacted");
    this.#heard = undefined;
  }

  /** The node said that the watch starts again. */
  forget(): void {
    this.#heard = undefined;
  }

  #firstWanted(after: number, through: number): number | undefined {
    for (let revision = after + 1; revision <= through; revision += 1) {
      if (this.#wantedAt(revision).length > 0) return revision;
    }
    return undefined;
  }

  #wantedAt(revision: number): readonly Change[] {
    const changes = this.#cluster.ledger.specification.changesAt(revision);
    return changes.filter(({ key }) => key.startsWith(this.#prefix));
  }
}

/** The order within a revision does not matter. */
function isSame(expected: readonly Change[], told: readonly ToldChange[]): boolean {
  if (expected.length !== told.length) return false;
  return expected.every(({ key, record, cause }) => {
    const change = told.find((one) => one.key === key);
    if (change === undefined || change.cause !== cause) return false;
    if (record === undefined) return change.type === "delete";
    const isValue =
      change.valueType !== "text" ||
      Buffer.from(String(change.value)).toString("latin1") === record.value;
    return change.type === "put" && change.version === record.version && isValue;
  });
}
