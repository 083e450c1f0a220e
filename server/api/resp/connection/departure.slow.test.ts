import assert from "node:assert/strict";
import { test } from "node:test";
import { RESP_LIMITS } from "../limits.ts";
import type { PortClient } from "../testing/ports.ts";
import { Cluster } from "../testing/sentinels.ts";
import { encode } from "../testing/talker.ts";

const GET = encode(["GET", "a"]);
const SET = encode(["SET", "a", "old"]);
const BOTH_REPLIES = "$-1\r\n+OK\r\n";

/** A client of one node, whose reads wait until `resume`. */
class Scene extends Cluster {
  readonly #id: number;
  readonly #reads: (() => void)[] = [];

  constructor(id = 3, ids = [1, 2, 3]) {
    super(ids);
    this.#id = id;
    const { gateway } = this.node(id);
    const read = gateway.read.bind(gateway);
    gateway.read = (request, done) => void this.#reads.push(() => read(request, done));
  }

  /** Like a library, the client asks a Sentinel, and waits for the reply to its greeting. */
  async library(commands: string): Promise<PortClient> {
    await this.named([this.#id]);
    const client = this.node(this.#id).atRedis();
    await client.command("PING");
    await client.say(commands);
    return client;
  }

  makeUnready(ids: readonly number[], forMs: number): void {
    for (const id of ids) this.node(id).gateway.ready = false;
    this.pass(forMs);
  }

  grantReads(): void {
    for (const read of this.#reads.splice(0)) read();
  }

  /** Resolves with the replies. */
  async resume(client: PortClient): Promise<string> {
    let replies = "";
    for (let turns = 0; turns < 8; turns += 1) {
      this.grantReads();
      this.node(this.#id).gateway.clock.runSoon();
      replies += await client.say();
    }
    return replies;
  }
}

function leave({ connection }: PortClient): void {
  connection.halfClosed();
  connection.endInput();
}

/** Returns as soon as node 1 names another master, which is when the first clients move. */
function awaitSwitch(scene: Scene): void {
  const master = (): number | undefined => scene.node(1).service.sentinel?.choice.master.id;
  const before = master();
  for (let steps = 0; steps < 100 && master() === before; steps += 1) scene.pass(100);
  assert.notEqual(master(), before);
}

const REASONS: Readonly<Record<string, (scene: Scene) => void>> = {
  "is not ready": (scene) => scene.makeUnready([3], 0),
  "is cut off": ({ wires }) => {
    wires.loses = (from, to) => from === 3 || to === 3;
  },
  "is not heard": ({ wires }) => {
    wires.loses = (from) => from === 3;
  },
  "has lost its connections": (scene) => {
    scene.wires.loses = (from, to) => from === 3 || to === 3;
    for (const id of [1, 2]) {
      scene.node(id).channels.others.receiving(3, false);
      scene.node(3).channels.others.receiving(id, false);
    }
  },
  stops: (scene) => scene.node(3).service.sentinel?.choice.leave(),
};

for (const [reason, happen] of Object.entries(REASONS)) {
  test(`A master that ${reason} begins no command of a client that has left`, async () => {
    const scene = new Scene();
    const leaving = await scene.library(GET + SET);
    const staying = await scene.library(GET + SET);
    happen(scene);
    awaitSwitch(scene);
    leave(leaving);
    assert.equal(await scene.resume(leaving), "$-1\r\n");
    assert.equal(await staying.say(), BOTH_REPLIES);
    assert.equal(scene.node(3).gateway.submitted, 1);
    assert.deepEqual([leaving.isEnded, staying.isEnded], [true, false]);
  });
}

test("A master that is cut off together with another node lets its clients go", async () => {
  const scene = new Scene(5, [1, 2, 3, 4, 5]);
  const client = await scene.library(GET + SET);
  scene.wires.loses = (from, to) => from > 3 !== to > 3;
  scene.makeUnready([4, 5], 0);
  awaitSwitch(scene);
  leave(client);
  assert.equal(await scene.resume(client), "$-1\r\n");
});

test("A deputy begins no command of a client that has left, even after its recovery", async () => {
  const scene = new Scene(2);
  const client = await scene.library(GET + SET);
  scene.makeUnready([2], 3_000);
  leave(client);
  scene.node(2).gateway.ready = true;
  scene.pass(10_000);
  assert.equal(await scene.resume(client), "$-1\r\n");
});

test("After a hang, a command that was read before waits until the socket was read", async () => {
  const scene = new Scene();
  const client = await scene.library(GET + SET);
  scene.node(3).gateway.clock.nowMs += 3_000;
  scene.grantReads();
  await client.say();
  leave(client);
  await scene.resume(client);
  assert.equal(scene.node(3).gateway.submitted, 0);
});

test("A command that has only read so far does not write after its client has left", async () => {
  for (const end of [leave, ({ connection }: PortClient) => connection.closed()]) {
    const scene = new Scene();
    const client = await scene.library(encode(["SUNIONSTORE", "a", "b"]));
    scene.makeUnready([3], 3_000);
    end(client);
    assert.equal(await scene.resume(client), "");
    assert.equal(scene.node(3).gateway.submitted, 0);
  }
});

test("A write that found no leader is not repeated after its client has left", async () => {
  const scene = new Scene();
  const client = await scene.library("");
  const node = scene.node(3);
  node.setLeader(false);
  scene.pass(1_500);
  await client.say(SET);
  awaitSwitch(scene);
  leave(client);
  node.setLeader(true);
  scene.pass(100);
  assert.equal(await scene.resume(client), "");
  assert.equal(node.gateway.reader.get("a"), undefined);
});

test("An element that was taken for a client that has left is given back", async () => {
  const scene = new Scene();
  const { gateway } = scene.node(3);
  const client = await scene.library(encode(["RPUSH", "jobs", "one"]));
  gateway.isHolding = true;
  await client.command("BLPOP", "jobs", "0");
  scene.makeUnready([3], 3_000);
  leave(client);
  gateway.isHolding = false;
  gateway.release();
  await scene.resume(client);
  assert.equal(gateway.submitted, 3);
  assert.equal(gateway.reader.withCollections.get("jobs")?.collection?.length, 1);
});

test("A node that is left reads a long pipeline, to see the end of its connection", async () => {
  const scene = new Scene();
  const client = await scene.library(GET);
  await client.say(SET.repeat(1 + RESP_LIMITS.waitingBytesMax / 16));
  assert.equal(client.isPaused, true);
  scene.makeUnready([3], 3_000);
  assert.equal(client.isPaused, false);
});

const HARMLESS: Readonly<Record<string, (scene: Scene, client: PortClient) => void>> = {
  "while all nodes are too slow to be ready": (scene) => scene.makeUnready([1, 2, 3], 20_000),
  "while one node is dead, and the others are slow": (scene) => {
    scene.kill(1);
    scene.makeUnready([2, 3], 20_000);
  },
  "by the last node with a Sentinel port": (scene) => {
    for (const id of [1, 2]) scene.kill(id);
    scene.pass(10_000);
  },
  "by a former master that has recovered": (scene) => {
    scene.makeUnready([3], 5_000);
    scene.node(3).gateway.ready = true;
    scene.pass(2_000);
  },
  "if it left before the Sentinels did": (scene, client) => {
    leave(client);
    scene.makeUnready([3], 5_000);
  },
};

for (const [situation, happen] of Object.entries(HARMLESS)) {
  test(`A client that sends and leaves is served ${situation}`, async () => {
    const scene = new Scene();
    const client = await scene.library(GET + SET);
    happen(scene, client);
    leave(client);
    assert.equal(await scene.resume(client), BOTH_REPLIES);
  });
}

test("A node that is left serves a client that has never waited for a reply", async () => {
  const scene = new Scene();
  await scene.named([3]);
  const client = scene.node(3).atRedis();
  assert.equal(await client.say(encode(["SET", "b", "1"]) + GET), "+OK\r\n");
  await client.say(SET);
  scene.makeUnready([3], 3_000);
  leave(client);
  assert.equal(await scene.resume(client), BOTH_REPLIES);
});

test("A node that was left long ago serves a new client that sends and leaves", async () => {
  const scene = new Scene();
  scene.makeUnready([3], 10_000);
  const client = await scene.library(GET + SET);
  leave(client);
  assert.equal(await scene.resume(client), BOTH_REPLIES);
});
