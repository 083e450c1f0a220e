/** Measures indexes on many items beside few, and what others notice of a build and a deletion. */
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import { KvClient } from "../../../clients/index.ts";
import { seededRandom } from "../../loads/key-space.ts";
import { count, program, UsageError, unknown } from "../../options.ts";
import { createCluster } from "../../processes/cluster.ts";
import { machineLine } from "../../processes/machine.ts";
import { SERVER, type System, systemOf } from "../../systems/systems.ts";
import { compare, costOf, type Measure, printHeading, using } from "./ratios.ts";

const ENGINES = ["memory", "disk"];
const FEW_ITEMS = 1_000;
/** Each tenant has a few pages, also among few items. */
const ITEMS_PER_TENANT = 200;
const PAGE_ITEMS = 50;
const CALLERS = 50;
const PUTS_AT_ONCE = 250;
const BYSTANDER_PAUSE_MS = 10;
const START_LIMIT_MS = 60_000;

const ORDER = z.object({ code: z.string(), tenant: z.string(), at: z.number(), note: z.string() });
const INDEXES = {
  byCode: { on: ["code"], unique: true },
  byTenant: { on: ["tenant", "at"] },
} as const;

export const RUN = program({
  details:
    "Three nodes have items of 180 bytes, with a unique and a compound index. A ratio is the\n" +
    "median of the rounds, with the least and the most. CPU time is the leader's. The run ends\n" +
    "with code 1 after an election.",
  words: "[memory] [disk]",
  options: {
    items: count("the many items", 1_000_000),
    rounds: count("rounds by turns, after one that warms up", 5),
    calls: count("the look-ups or puts of a round; a tenth as many pages and counts", 10_000),
  },
  run: async (sizes, engines) => {
    const wrong = engines.find((engine) => !ENGINES.includes(engine));
    if (wrong !== undefined) throw new UsageError(unknown("engine", wrong, ENGINES));
    console.log(machineLine());
    let elections = 0;
    for (const engine of engines.length === 0 ? ENGINES : engines) {
      await using(start(engine), async (system) => {
        const large = await Store.open(system, sizes.items);
        console.log(`\n${engine} engine, ${sizes.items.toLocaleString("en-US")} items`);
        elections += await large.observe("build two indexes", () => large.orders.createIndexes());
        await using(start(engine), async (other) => {
          const small = await Store.open(other, FEW_ITEMS);
          await small.orders.createIndexes();
          await compareCalls(large, small, sizes);
          await small.kv.close();
        });
        const range = { prefix: "orders/" };
        elections += await large.observe("delete all items", () => large.kv.deleteRange(range));
        await large.kv.close();
      });
    }
    return elections === 0 ? 0 : 1;
  },
});

async function start(engine: string): Promise<System> {
  const cluster = await createCluster({ script: SERVER, nodes: 3, flags: ["--engine", engine] });
  cluster.startAll();
  await cluster.settled(START_LIMIT_MS);
  return systemOf(cluster);
}

function scattered(number: number): string {
  return (Math.imul(number, 2_654_435_761) >>> 0).toString(36);
}

/** The orders of ids, of codes and of tenants all differ. */
function orderOf(number: number): z.output<typeof ORDER> {
  const tenant = `tenant-${scattered(Math.floor(number / ITEMS_PER_TENANT))}`;
  return { code: `${scattered(~number)}@example.com`, tenant, at: number, note: "x".repeat(100) };
}

function ordersOf(kv: KvClient) {
  return kv.collection("orders", ORDER, { indexes: INDEXES });
}

class Store {
  readonly kv: KvClient;
  readonly orders: ReturnType<typeof ordersOf>;
  readonly #system: System;
  readonly #endpoints: string;
  readonly #random = seededRandom(1);
  size = 0;

  private constructor(system: System, endpoints: string) {
    this.#system = system;
    this.#endpoints = endpoints;
    this.kv = new KvClient({ endpoints });
    this.orders = ordersOf(this.kv);
  }

  static async open(system: System, items: number): Promise<Store> {
    const store = new Store(system, await system.address("http"));
    while (store.size < items) {
      const txn = store.kv.txn();
      const end = Math.min(items, store.size + PUTS_AT_ONCE);
      for (; store.size < end; store.size += 1)
        txn.putJson(`orders/${scattered(store.size)}`, orderOf(store.size));
      await txn.commit();
    }
    return store;
  }

  /** `call` gets an order that exists. */
  measure(calls: number, call: (order: z.output<typeof ORDER>) => Promise<unknown>): Measure {
    return () => {
      let left = calls;
      const caller = async (): Promise<void> => {
        while (left-- > 0) await call(orderOf(Math.floor(this.#random() * this.size)));
      };
      return costOf(this.#system, () => Promise.all(Array.from({ length: CALLERS }, caller)));
    };
  }

  /** Prints the latencies of another client's writes during `work`. Returns the elections. */
  async observe(name: string, work: () => Promise<unknown>): Promise<number> {
    const termOf = async (): Promise<number> => (await this.#system.roles?.())?.term ?? 0;
    const term = await termOf();
    const other = new KvClient({ endpoints: this.#endpoints });
    const latencies: Promise<number>[] = [];
    const write = async (): Promise<number> => {
      const sentMs = performance.now();
      await other.put("bystander", "x");
      return performance.now() - sentMs;
    };
    let isOver = false;
    const startedMs = performance.now();
    const working = work().finally(() => {
      isOver = true;
    });
    // A write does not wait for the one before it, so a stall counts for each write that it delays.
    const writing = async (): Promise<void> => {
      for (; !isOver; await sleep(BYSTANDER_PAUSE_MS)) latencies.push(write());
    };
    await Promise.all([working, writing()]);
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(0);
    const sorted = (await Promise.all(latencies)).sort((a, b) => a - b);
    await other.close();
    const [p99, most] = [Math.floor(0.99 * sorted.length), -1].map((at) =>
      sorted.at(at)?.toFixed(0),
    );
    const elections = (await termOf()) - term;
    console.log(
      `${name}: ${seconds} s, ${elections} elections; others: p99 ${p99} ms, at most ${most} ms`,
    );
    return elections;
  }
}

async function compareCalls(
  large: Store,
  small: Store,
  { calls, rounds }: { readonly calls: number; readonly rounds: number },
): Promise<void> {
  const reads: Readonly<Record<string, (store: Store) => Measure>> = {
    "look-ups": (store) =>
      store.measure(calls, async ({ code }) => {
        if ((await store.orders.getBy("byCode", code)) === undefined) throw new Error(`no ${code}`);
      }),
    [`pages of ${PAGE_ITEMS}`]: (store) =>
      store.measure(calls / 10, ({ tenant }) =>
        store.orders.list("byTenant", [tenant], { limit: PAGE_ITEMS, reverse: true }),
      ),
    "counts up to a random tenant": (store) =>
      store.measure(calls / 10, ({ tenant }) =>
        store.orders.count("byTenant", [], { end: tenant }),
      ),
  };
  printHeading("reads; at most 2", "many", "1,000");
  for (const [name, read] of Object.entries(reads))
    await compare(name, read(large), read(small), rounds);
  let next = large.size;
  const putsTo = (name: string): Measure =>
    large.measure(calls, () => {
      next += 1;
      return large.kv.putJson(`${name}/${scattered(next)}`, orderOf(next));
    });
  printHeading("writes; goal: 3", "indexed", "plain");
  await compare("puts of new items", putsTo("orders"), putsTo("plain"), rounds);
}
