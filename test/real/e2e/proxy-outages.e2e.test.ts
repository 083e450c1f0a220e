/**
 * The files of docs/proxies.md must not turn a trouble of all nodes into an outage. Stand-ins take
 * the place of the nodes, so that a test decides how each request and each check ends.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { pem } from "../../../server/platform/tls/testing/files.ts";
import { PATIENCE_MS, ROOT, until } from "../support/cluster-process.ts";
import { type Balancer, skipWithout, startDocumented } from "../support/proxy/balancers.ts";
import { secured } from "../support/secured.ts";

/** More than HAProxy needs to leave a single node. */
const FAILED_CHECKS = { silent: 6, unready: 9 } as const;
/** A node with 2 % of a core needs that long. */
const SLOW_HANDSHAKE_MS = 2_500;
const { scheme } = secured();
const skip = skipWithout("nginx") || skipWithout("haproxy");

/** A silent node accepts connections but completes no handshake, as during a large command. */
type Condition = "ready" | "unready" | "silent" | "slow" | "restarting" | "empty";

class StandIn {
  condition: Condition = "ready";
  connections = 0;
  /** If set, every request of a client gets this status. */
  status: number | undefined;
  answered = 0;
  keepsConnections = false;
  /** The requests of clients, which the test answers. */
  readonly waiting: ServerResponse[] = [];
  readonly #sockets: Socket[] = [];
  readonly #https = createHttpsServer(
    { cert: pem("first.pem"), key: pem("first-key.pem") },
    (request, response) => this.#answer(request, response),
  );

  loseData(): void {
    this.condition = "empty";
    this.status = 503;
  }

  async listen(context: TestContext, port: number): Promise<void> {
    const server = createServer({ pauseOnConnect: true }, (socket) => {
      this.connections += 1;
      this.#sockets.push(socket);
      const serve = (): void => {
        if (!socket.destroyed) this.#https.emit("connection", socket);
      };
      if (this.condition === "restarting") socket.destroy();
      else if (this.condition === "slow") setTimeout(serve, SLOW_HANDSHAKE_MS);
      else if (this.condition !== "silent") serve();
    });
    context.after(() => {
      server.close();
      for (const socket of this.#sockets) socket.destroy();
    });
    await once(server.listen(port, "127.0.0.1"), "listening");
  }

  #answer({ url, headers }: IncomingMessage, response: ServerResponse): void {
    if (!this.keepsConnections) response.setHeader("Connection", "close");
    if (url === "/readyz") response.writeHead(this.condition === "ready" ? 200 : 503).end();
    else if (this.status === undefined) this.waiting.push(response);
    else {
      this.answered += 1;
      if (this.condition === "empty" && "x-raft-kv-pass-on" in headers) {
        response.setHeader("X-Accel-Redirect", "@next_node");
      }
      response.writeHead(this.status).end("from a node");
    }
  }
}

/** A request that has reached a node. */
interface Arrival {
  readonly node: StandIn;
  readonly response: ServerResponse;
  /** The status that the client gets, or the error of the client's connection. */
  readonly outcome: Promise<number | string>;
}

async function behind(context: TestContext, name: Balancer) {
  const ports = await freePorts(3);
  const nodes: StandIn[] = [];
  for (const port of ports) {
    const node = new StandIn();
    await node.listen(context, port);
    nodes.push(node);
  }
  const addressesOf = (id: number) => {
    const address = `127.0.0.1:${ports[id - 1]}`;
    return { client: address, redis: address, etcd: address };
  };
  const front = await startDocumented(context, name, { node: addressesOf });
  if (name === "haproxy") {
    // Until a node has passed its first check, a single failure takes the node out.
    await until({ what: "the first checks are over", limitMs: PATIENCE_MS }, () => {
      return nodes.every(({ connections }) => connections > 1) || undefined;
    });
  }
  return { nodes, front };
}

async function put(address: string, nodes: readonly StandIn[], body = "value"): Promise<Arrival> {
  const init = { method: "PUT", body, signal: AbortSignal.timeout(3 * PATIENCE_MS) };
  let early: number | string | undefined;
  const outcome = fetch(`${scheme}://${address}/a//b%2F?c`, init).then((it) => it.status, String);
  void outcome.then((it) => {
    early = it;
  });
  const node = await until({ what: "a node gets the request", limitMs: PATIENCE_MS }, () => {
    assert.equal(early, undefined, `the proxy has answered by itself: ${early}`);
    return nodes.find(({ waiting }) => waiting.length > 0);
  });
  const response = node.waiting.shift() ?? assert.fail("no request");
  const { req } = response;
  assert.deepEqual([req.method, req.url, await text(req)], ["PUT", "/a//b%2F?c", body]);
  return { node, response, outcome };
}

async function complete({ response, outcome }: Arrival): Promise<void> {
  response.writeHead(204).end();
  assert.equal(await outcome, 204);
}

/** Returns the status and the body that a client gets, and how many nodes got the request. */
async function ask(address: string, nodes: readonly StandIn[]): Promise<string> {
  for (const node of nodes) node.answered = 0;
  const response = await fetch(`${scheme}://${address}/`, { method: "PUT", body: "value" });
  const asked = nodes.reduce((sum, { answered }) => sum + answered, 0);
  return `${response.status} ${await response.text()}, ${asked} asked`;
}

/** The node that the hash chooses for this client has lost its data. */
async function behindNginxWithEmptyNode(context: TestContext) {
  const { nodes, front } = await behind(context, "nginx");
  const first = await put(front.client, nodes);
  await complete(first);
  first.node.loseData();
  return { nodes, address: front.client, others: nodes.filter((node) => node !== first.node) };
}

describe("Nodes that refuse", { skip, concurrency: true }, () => {
  test("nginx passes requests on over one connection, without a handshake for each", async (t) => {
    const { nodes, address, others } = await behindNginxWithEmptyNode(t);
    for (const node of others) node.keepsConnections = true;
    for (let count = 0; count < 3; count += 1) await complete(await put(address, nodes));
    assert.deepEqual(new Set(others.map(({ connections }) => connections)), new Set([0, 1]));
  });

  test("nginx passes a request on from a node without data, unchanged", async (context) => {
    const { nodes, address } = await behindNginxWithEmptyNode(context);
    // nginx keeps the larger body in a file.
    for (const bytes of [1, 30_000]) await complete(await put(address, nodes, "v".repeat(bytes)));
  });

  test("nginx does not repeat such a request if the second answer is lost", async (context) => {
    const { nodes, address } = await behindNginxWithEmptyNode(context);
    const { response, outcome } = await put(address, nodes);
    for (const node of nodes) node.status = 200;
    response.destroy();
    assert.equal(await outcome, 502);
  });

  test("nginx returns a node's error if the others are empty or down", async (context) => {
    const { nodes, address, others } = await behindNginxWithEmptyNode(context);
    for (const node of others) node.loseData();
    assert.equal(await ask(address, nodes), "503 from a node, 2 asked");
    for (const node of others) node.condition = "restarting";
    assert.equal(await ask(address, nodes), "503 from a node, 2 asked");
  });

  for (const name of ["nginx", "haproxy"] as const) {
    test(`${name} returns every other error, and asks no second node`, async (context) => {
      const { nodes, front } = await behind(context, name);
      for (const status of [500, 503, 504]) {
        for (const node of nodes) node.status = status;
        assert.equal(await ask(front.client, nodes), `${status} from a node, 1 asked`);
      }
    });
  }
});

// These tests mostly wait for checks, so they run at the same time.
describe("Nodes in trouble", { skip, concurrency: true }, () => {
  for (const name of ["nginx", "haproxy"] as const) {
    test(`${name} serves while the handshakes of all nodes are slow`, async (context) => {
      const { nodes, front } = await behind(context, name);
      for (const node of nodes) node.condition = "slow";
      await complete(await put(front.client, nodes));
    });
  }

  for (const condition of ["silent", "unready"] as const) {
    test(`HAProxy cuts no connection while all nodes are ${condition}`, async (context) => {
      const { nodes, front } = await behind(context, "haproxy");
      const arrivals = [await put(front.client, nodes), await put(front.redis, nodes)];
      for (const node of nodes) {
        node.condition = condition;
        node.connections = 0;
      }
      await until({ what: "the checks fail", limitMs: 2 * PATIENCE_MS }, () => {
        return (
          nodes.every(({ connections }) => connections > FAILED_CHECKS[condition]) || undefined
        );
      });
      for (const arrival of arrivals) await complete(arrival);
    });

    test(`HAProxy moves the clients of a single ${condition} node`, async (context) => {
      const { nodes, front } = await behind(context, "haproxy");
      const { node, outcome } = await put(front.redis, nodes);
      node.condition = condition;
      assert.equal(await outcome, "TypeError: fetch failed");
      const next = await put(front.redis, nodes);
      assert.notEqual(next.node, node);
      await complete(next);
    });
  }
});

test("nginx passes a request to another node if it was never sent, but not if its answer was lost", {
  skip,
}, async (context) => {
  const { nodes, front } = await behind(context, "nginx");
  const first = await put(front.client, nodes);
  first.response.destroy();
  assert.equal(await first.outcome, 502);
  const second = await put(front.client, nodes);
  await complete(second);
  second.node.condition = "restarting";
  await complete(await put(front.client, nodes));
});

const nginx = readFileSync(join(ROOT, "docs", "deploy", "nginx.conf"), "utf8");

test("nginx leaves out a node for no longer than a restart takes, at every port", () => {
  assert.deepEqual(
    nginx.match(/(?<=^ +server 10\S+ ).*/gmu),
    new Array(9).fill("fail_timeout=1s;"),
  );
});

test("nginx may open a socket and a temporary file for each connection", () => {
  const [, files] = /^worker_rlimit_nofile (\d+);/mu.exec(nginx) ?? [];
  const [, connections] = /worker_connections (\d+);/u.exec(nginx) ?? [];
  assert.ok(Number(files) >= 2 * Number(connections));
});
