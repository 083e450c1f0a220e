/**
 * A client that watches keys with the client library. The library chooses the nodes and repeats
 * requests by itself. The events are checked against the specification.
 */
import {
  CompactedError,
  type Entry,
  type KvClient,
  KvClientError,
  type WatchEvent,
} from "../../../../clients/index.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import { Violation } from "../checks/violation.ts";
import { type ToldChange, WatchJudge } from "../checks/watch-judge.ts";
import type { Cluster } from "../cluster.ts";
import { chance, pick } from "../environment/chance.ts";

type Change = Extract<WatchEvent, { readonly kind: "change" }>["changes"][number];

export class LibraryWatch {
  readonly #cluster: Cluster;
  readonly #kv: KvClient;
  readonly #prefix: string;
  readonly #beginsWithRecords: boolean;
  readonly #judge: WatchJudge;
  readonly #ending = new AbortController();
  #records: ToldChange[] = [];

  constructor(client: number, cluster: Cluster, kv: KvClient, random: SeededRandom) {
    this.#cluster = cluster;
    this.#kv = kv;
    this.#prefix = pick(random, ["", "free ", "key "]);
    this.#beginsWithRecords = chance(random, 0.5);
    this.#judge = new WatchJudge(client, cluster, this.#prefix);
    this.#follow().catch((error: unknown) => cluster.scheduler.fail(error));
  }

  end(): void {
    this.#ending.abort();
    this.#cluster.scheduler.wake();
  }

  async #follow(): Promise<void> {
    const { signal } = this.#ending;
    const range = this.#prefix === "" ? {} : { prefix: this.#prefix };
    while (!signal.aborted) {
      const floor = this.#cluster.ledger.seenRevision;
      const options = { ...range, snapshot: this.#beginsWithRecords, signal };
      try {
        for await (const event of this.#kv.watch(options)) this.#take(event, floor);
      } catch (error) {
        if (!(error instanceof KvClientError)) throw error;
        if (error instanceof CompactedError) this.#judge.lost(error.oldestRevision ?? Infinity);
        else if (!signal.aborted) {
          throw new Violation("the client library fails a watch", "crash", { cause: error });
        }
      }
    }
  }

  #take(event: WatchEvent, floor: number): void {
    const { tally } = this.#cluster;
    tally.count(`library: watch ${event.kind}`);
    switch (event.kind) {
      case "change": {
        const { revision, changes } = event;
        this.#judge.changes([{ revision, changes: changes.map(toldOf) }]);
        return;
      }
      case "snapshot":
        this.#records.push(...event.entries.map(recordOf));
        return;
      case "synced":
        this.#judge.synced(
          event.revision,
          floor,
          this.#beginsWithRecords ? this.#records : undefined,
        );
        this.#records = [];
        return;
      case "reset":
        this.#judge.forget();
        this.#records = [];
    }
  }
}

function toldOf(change: Change): ToldChange {
  if (change.type === "put") return recordOf(change.entry);
  return { type: "delete", cause: change.cause, key: `${change.key}` };
}

function recordOf({ key, value, type, version }: Entry): ToldChange {
  return { type: "put", cause: "write", key: `${key}`, value, valueType: type, version };
}
