/** Production nodes in virtual time, with many clients that each send one request in a round. */
import type { QuotaLimits } from "../../clients/contract.ts";
import { createApp } from "../../server/api/http/index.ts";
import { encode } from "../../server/api/resp/testing/talker.ts";
import { encodeSystemWrite, quotaToName, quotaToValue } from "../../server/kv/index.ts";
import { GuardedCluster, type GuardedNode } from "../virtual/divergence/guarded-cluster.ts";
import { gatewayOf } from "../virtual/limits/redis-cluster.ts";
import { connectWith, partsOf } from "../virtual/simulation/node/redis-front.ts";

export const CLIENTS = 50;

export class CountedCluster extends GuardedCluster {
  readonly #asked = this.asked();
  readonly #gateway = gatewayOf(this.#asked);
  readonly #parts = partsOf(this.#gateway, this.#asked.clock);
  readonly #app = createApp({
    gateway: this.#gateway,
    clock: this.#asked.clock,
    logger: console,
    version: "counted",
  });
  #replies: string[] = [];
  readonly #connections = Array.from({ length: CLIENTS }, () => {
    const write = (text: string): boolean => this.#replies.push(text) > 0;
    return connectWith(this.#parts, { write, end() {}, cutOff() {}, pause() {}, resume() {} });
  });

  /** Returns the node to which the clients connect. */
  protected asked(): GuardedNode {
    return this.leader;
  }

  /** A real node takes snapshots so seldom that no workload would meet one. */
  override get logSizes() {
    return { snapshotEntries: 1e9, segmentBytes: 4 * 1024 * 1024 };
  }

  /** Sends each command on a connection of its own. All replies must begin with `expected`. */
  redis(commands: readonly (readonly string[])[], expected: string): void {
    this.#replies = [];
    this.#asked.clock.deliver(() => {
      for (const [at, words] of commands.entries()) {
        this.#connections[at]?.receive(Buffer.from(encode(words), "latin1"));
      }
    });
    this.until("all commands are answered", () => this.#replies.length === commands.length);
    const wrong = this.#replies.find((reply) => !reply.startsWith(expected));
    if (wrong !== undefined) throw new Error(`${commands[0]?.[0]} was answered with ${wrong}`);
  }

  /** Limits all keys. */
  setQuota(limits: QuotaLimits): void {
    const changes = [{ name: quotaToName(""), value: quotaToValue(limits), ttlMs: 0 }];
    const { clock, replica, machine } = this.leader;
    const command = encodeSystemWrite({ compares: [], changes });
    this.until("the level is raised", () => machine.featureLevel === this.featureLevel);
    clock.deliver(() => replica.submit({ command, forward: true }, () => {}));
    this.until("the quota is set", () => machine.reader.quotas.length > 0);
  }

  /** Begins behind the parser of HTTP, which needs a socket. */
  async put(keys: readonly string[], value: Buffer): Promise<void> {
    const { accelerator } = this.#app;
    const { machine, replica } = this.leader;
    // A request at the closed gate would continue in a promise, which virtual time does not await.
    if (!replica.hasState) this.until("the node has its state", () => replica.hasState);
    const revision = machine.revision + keys.length;
    const answers = keys.map((key) => {
      const target = `/v1/kv/${key}`;
      const route = accelerator?.routeOf("PUT", target);
      if (route === undefined) throw new Error("a PUT is not accelerated");
      return accelerator?.answer(route, {
        method: "PUT",
        target,
        awaitsContinue: false,
        remoteAddress: undefined,
        header: () => undefined,
        body: () => value,
      });
    });
    this.until("all values are written", () => machine.revision === revision);
    await Promise.all(answers);
  }
}

export class ForwardingCluster extends CountedCluster {
  protected override asked(): GuardedNode {
    const [follower] = this.followers;
    if (follower === undefined) throw new Error("nobody follows");
    return follower;
  }
}
