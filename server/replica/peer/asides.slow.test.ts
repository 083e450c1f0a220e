import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import type { AsideListener, AsideState } from "./asides.ts";
import { connectedNodes, envelope, type LoopbackNode } from "./testing/loopback.ts";

const TIMEOUT = { timeout: 10_000 };
const open: LoopbackNode[] = [];

afterEach(async () => {
  for (const node of open.splice(0)) await node.close();
});

/** Records what a node hears, and resolves when the last of it is as expected. */
class Ear implements AsideListener {
  readonly heardTexts: string[] = [];
  readonly states: string[] = [];
  #check = (): void => {};

  sending(id: number, state: AsideState): void {
    this.states.push(`to ${id}: ${state}`);
    this.#check();
  }

  receiving(id: number, isOpen: boolean): void {
    this.states.push(`from ${id}: ${isOpen ? "open" : "closed"}`);
    this.#check();
  }

  removed(id: number): void {
    this.states.push(`${id} removed`);
    this.#check();
  }

  heard(id: number, body: Buffer): void {
    this.heardTexts.push(`${id}: ${body.toString()}`);
    this.#check();
  }

  until(isMet: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#check = () => {
        if (isMet()) resolve();
      };
      this.#check();
    });
  }
}

async function listening(count: number): Promise<{ nodes: LoopbackNode[]; ears: Ear[] }> {
  const nodes = await connectedNodes(count);
  open.push(...nodes);
  const ears = nodes.map((node) => {
    const ear = new Ear();
    node.transport.asides.open(ear);
    return ear;
  });
  for (const [at, ear] of ears.entries()) {
    const others = nodes.filter((_node, of) => of !== at).map(({ id }) => id);
    const wanted = others.flatMap((id) => [`to ${id}: open`, `from ${id}: open`]);
    await ear.until(() => wanted.every((state) => ear.states.includes(state)));
  }
  return { nodes, ears };
}

test("an aside reaches the member that it is for, in order and beside Raft", TIMEOUT, async () => {
  const { nodes, ears } = await listening(3);
  const [first, second] = nodes;
  const ear = ears[1];
  assert.ok(first !== undefined && second !== undefined && ear !== undefined);
  for (const text of ["a", "b"]) {
    assert.ok(first.transport.asides.send(2, Buffer.from(text)));
    assert.ok(first.transport.asides.send(3, Buffer.from(`not ${text}`)));
  }
  first.transport.send([envelope(1, 2, { kind: "timeout-now" })]);
  await ear.until(() => ear.heardTexts.length === 2);
  assert.deepEqual(ear.heardTexts, ["1: a", "1: b"]);
  await second.untilMessages(1);
});

test("asides that do not fit are dropped, and Raft's messages still arrive", TIMEOUT, async () => {
  const { nodes } = await listening(2);
  const [first, second] = nodes;
  assert.ok(first !== undefined && second !== undefined);
  const large = Buffer.alloc(1024 * 1024);
  const taken = Array.from({ length: 10 }, () => first.transport.asides.send(2, large));
  assert.ok(taken.includes(true) && taken.includes(false), String(taken));
  first.transport.send([envelope(1, 2, { kind: "timeout-now" })]);
  await second.untilMessages(1);
});

test("a member that connects again is told to begin anew", TIMEOUT, async () => {
  const { nodes, ears } = await listening(2);
  const [ear, other] = ears;
  assert.ok(ear !== undefined && other !== undefined);
  ear.states.length = 0;
  other.states.length = 0;
  nodes[0]?.transport.asides.renew(2);
  await other.until(() => other.states.includes("from 1: open"));
  await ear.until(() => ear.states.includes("to 2: open"));
  assert.deepEqual(other.states, ["from 1: closed", "from 1: open"]);
  assert.deepEqual(ear.states, ["to 2: closed", "to 2: open"]);
});

test("nobody listens to a removed member", TIMEOUT, async () => {
  const { nodes, ears } = await listening(2);
  const [first, second] = nodes;
  const [ear] = ears;
  assert.ok(first !== undefined && second !== undefined && ear !== undefined);
  first.transport.setMembers([first.member]);
  second.transport.asides.send(1, Buffer.from("hello"));
  await ear.until(() => ear.states.includes("2 removed"));
  assert.ok(!first.transport.asides.send(2, Buffer.from("hello")));
  assert.deepEqual(ear.heardTexts, []);
});
