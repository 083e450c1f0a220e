/** Tests a service on the client's own connections, with TLS, directly and behind nginx. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { KvClient } from "../../../clients/index.ts";
import {
  type Cluster,
  disturbLeader,
  PATIENCE_MS,
  ROOT,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { CERTIFICATES, skipWithout, startDocumented } from "../support/proxy/balancers.ts";
import { secured } from "../support/secured.ts";

const { scheme, flags } = secured();
const CUSTOMERS = 4;
const ORDERS_PER_ROUND = 30;
const LIMIT_MS = 6 * PATIENCE_MS;

/** Takes orders without a pause. A job adds each order to an item, which a watch follows. */
async function startShop(name: string, endpoints: readonly string[]) {
  const kv = new KvClient({ endpoints, timeoutMs: LIMIT_MS });
  const totals = kv.collection<number>(name);
  const errors: unknown[] = [];
  const seen: number[] = [];
  let orders = 0;
  let isOpen = true;
  const worker = await kv.queue(name).work(
    async (_, __, txn) => {
      const total = await totals.get("total");
      txn.ifItem(totals, "total", total).putItem(totals, "total", (total?.value ?? 0) + 1);
    },
    { concurrency: CUSTOMERS, onError: (error) => errors.push(error) },
  );
  const customer = async (): Promise<void> => {
    while (isOpen) {
      await kv.txn().add(`${name}-orders`, 1).enqueue(name, 1).commit();
      orders += 1;
      await until({ what: `${name} keeps up`, limitMs: LIMIT_MS }, () =>
        orders - seen.length < 2 * CUSTOMERS ? true : undefined,
      );
    }
  };
  const stopping = new AbortController();
  const watch = async (): Promise<void> => {
    for await (const event of totals.watch({ from: 0, signal: stopping.signal })) {
      for (const change of event.kind === "change" ? event.changes : [])
        if (change.type === "put") seen.push(change.item.value);
    }
  };
  const watched = assert.rejects(watch(), { code: "ABORTED" });
  const customers = Promise.all(Array.from({ length: CUSTOMERS }, customer));
  const done = (least: number) =>
    until({ what: `${name} has done ${least} orders`, limitMs: LIMIT_MS }, () =>
      seen.length >= least ? true : undefined,
    );
  const end = async (): Promise<void> => {
    isOpen = false;
    await customers;
    await done(orders);
    await worker.stop();
    stopping.abort();
    await watched;
    assert.deepEqual(errors, []);
    assert.equal(await kv.counter(`${name}-orders`).get(), orders);
    assert.equal((await kv.elements(name))?.length, 0);
    assert.equal((await totals.get("total"))?.value, orders);
    assert.deepEqual(
      seen,
      Array.from({ length: orders }, (_, at) => at + 1),
    );
    await kv.close();
  };
  return { progress: () => done(seen.length + ORDERS_PER_ROUND), end };
}

/** A follower would name the leader, to which the client would then go past the proxy. */
function forwarding(settings: string): string {
  const rule = 'if ($args ~ "^(.*)forward=false(.*)$") { set $args "$1forward=true$2"; }';
  const adapted = settings.replace("location / {", (start) => `${start} ${rule}`);
  assert.notEqual(adapted, settings);
  // Only Redis needs this block, whose module some builds of nginx lack.
  return adapted.replace(/^stream \{.*?^\}/msu, "");
}

function urlsOf(cluster: Cluster): readonly string[] {
  return cluster.nodes.map(({ id }) => cluster.urlOf(id));
}

test("A service loses and doubles nothing while the leader is killed or hangs", {
  skip: skipWithout("nginx"),
}, async (context) => {
  await withCluster({ nodes: 3, etcd: true, scheme, flags }, async (cluster) => {
    const front = await startDocumented(context, "nginx", cluster, forwarding);
    const shops = [
      await startShop("direct", urlsOf(cluster)),
      await startShop("proxied", [`https://${front.client}`]),
    ];
    const progress = () => Promise.all(shops.map((shop) => shop.progress()));
    await progress();
    for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
      await disturbLeader(cluster, signal, LIMIT_MS);
      await progress();
    }
    await Promise.all(shops.map((shop) => shop.end()));
  });
});

/** The program never closes its client. */
const PROGRAM = `
  import { KvClient } from "raft-kv/client";
  globalThis.fetch = undefined;
  const retry = { delayMsMin: 1e6, delayMsMax: 1e6 };
  const options = { endpoints: process.argv[1], retry, random: () => 0.5 };
  const kv = new KvClient({ ...options, session: false, timeoutMs: Infinity });
  const large = "x".repeat(3_000_000);
  try {
    await kv.put("large", large, { timeout: "1m" });
    for await (const event of kv.watch("none", { snapshot: true })) break;
    console.log((await kv.get("large")).value === large);
  } catch (error) {
    console.log(error.outcome, error.message);
  }`;

test("A program checks the node's certificate, and ends by itself", async () => {
  await withCluster({ nodes: 1, scheme, flags }, async (cluster) => {
    const run = async (env: NodeJS.ProcessEnv): Promise<string> => {
      const args = ["--input-type=module", "-e", PROGRAM, cluster.urlOf(1)];
      const options = { cwd: ROOT, env, timeout: 2 * PATIENCE_MS };
      return (await promisify(execFile)(process.execPath, args, options)).stdout;
    };
    assert.equal(await run({ NODE_EXTRA_CA_CERTS: join(CERTIFICATES, "authority.pem") }), "true\n");
    assert.match(await run({}), /^not_applied .*certificate/u);
  });
});
