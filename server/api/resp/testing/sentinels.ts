/** Nodes with Sentinel ports that exchange their beacons in virtual time. */
import assert from "node:assert/strict";
import { type PortClient, PortNode } from "./ports.ts";
import { Wires } from "./wires.ts";

export const STEP_MS = 100;
export const ASK = ["SENTINEL", "get-master-addr-by-name", "mymaster"];

export class Cluster {
  readonly wires = new Wires();
  readonly #nodes = new Map<number, PortNode>();
  /** The nodes whose clocks stand still. */
  readonly halted = new Set<number>();

  constructor(ids = [1, 2, 3], withSentinel = ids) {
    this.wires.loses = (from, to) => this.halted.has(from) || this.halted.has(to);
    for (const id of ids.toReversed()) this.start(id, withSentinel.includes(id));
    this.pass(1_000);
  }

  node(id: number): PortNode {
    return this.#nodes.get(id) ?? assert.fail(`there is no node ${id}`);
  }

  start(id: number, hasSentinel = true): void {
    this.halted.delete(id);
    const others = [...this.#nodes.keys()].filter((other) => other !== id);
    this.#nodes.set(id, new PortNode(id, hasSentinel));
    this.wires.join(id, this.node(id));
    for (const other of others) {
      this.wires.connect(id, other);
      this.wires.connect(other, id);
    }
    this.wires.deliver();
  }

  kill(id: number): void {
    this.halted.add(id);
    for (const { channels } of this.#nodes.values()) channels.others.receiving(id, false);
  }

  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      for (const [id, { gateway }] of this.#nodes) {
        if (!this.halted.has(id)) gateway.clock.advance(STEP_MS);
        this.wires.deliver();
      }
    }
  }

  async client(id: number, library: string): Promise<PortClient> {
    const client = this.node(id).atSentinel();
    assert.equal(await client.command("CLIENT", "SETINFO", "LIB-NAME", library), "+OK\r\n");
    return client;
  }

  async subscriber(id: number, library = "jedis"): Promise<PortClient> {
    const client = await this.client(id, library);
    await client.command("SUBSCRIBE", "+switch-master", "+sdown");
    return client;
  }

  /** Returns the ids of the nodes that these Sentinels name to a library. */
  async named(ids: readonly number[], library = "jedis"): Promise<readonly number[]> {
    const answers = ids.map(async (id) => (await this.client(id, library)).command(...ASK));
    return (await Promise.all(answers)).map((text) => Number(/node(\d)\r/u.exec(text)?.[1]));
  }
}
