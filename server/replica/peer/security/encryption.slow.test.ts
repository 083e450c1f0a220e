import assert from "node:assert/strict";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import type { Entry } from "../../../../raft/index.ts";
import { encodeEntry } from "../../../../storage/index.ts";
import { REPORT_PATH } from "../member-reports.ts";
import { envelope, LoopbackNode, memberAt, SECRET } from "../testing/loopback.ts";
import { provenCall } from "../testing/proven-call.ts";
import type { Claim } from "../transport.ts";
import type { PeerEncryption } from "./encryption.ts";

const TIMEOUT = { timeout: 10_000 };
const OTHER_SECRET = "a secret that takes the place of the first";

interface Side {
  readonly encryption: PeerEncryption;
  readonly secrets?: readonly string[];
}

async function withPair(
  [a, b]: readonly [Side, Side],
  run: (first: LoopbackNode, second: LoopbackNode) => Promise<void>,
): Promise<void> {
  const [first, second] = [a, b].map(
    ({ encryption, secrets = [SECRET] }, at) =>
      new LoopbackNode(at + 1, 101 + at, "127.0.0.1:0", secrets, encryption),
  );
  assert.ok(first !== undefined && second !== undefined);
  await Promise.all([first.listen(), second.listen()]);
  for (const node of [first, second]) node.transport.setMembers([first.member, second.member]);
  try {
    await run(first, second);
  } finally {
    await Promise.all([first.close(), second.close()]);
  }
}

async function talk(first: LoopbackNode, second: LoopbackNode): Promise<void> {
  await Promise.all([first.untilUp(2), second.untilUp(1)]);
  first.transport.send([envelope(1, 2, { kind: "timeout-now" })]);
  await second.until((event) => event.kind === "message");
}

test(
  "members talk over encrypted connections, also while a secret is replaced",
  TIMEOUT,
  async () => {
    const old = { encryption: "on", secrets: [SECRET] } as const;
    const both = { encryption: "on", secrets: [SECRET, OTHER_SECRET] } as const;
    const swapped = { encryption: "on", secrets: [OTHER_SECRET, SECRET] } as const;
    const above = { encryption: "on", secrets: [OTHER_SECRET, SECRET] } as const;
    await withPair([old, both], talk);
    await withPair([old, above], talk);
    await withPair([both, swapped], talk);
  },
);

test(
  "encryption can be turned on member by member, by way of accepting both",
  TIMEOUT,
  async () => {
    const off = { encryption: "off" } as const;
    const accepted = { encryption: "accepted" } as const;
    const on = { encryption: "on" } as const;
    await withPair([off, accepted], talk);
    await withPair([accepted, accepted], talk);
    await withPair([accepted, on], talk);
  },
);

test("who does not encrypt is refused by who does, and each log says why", TIMEOUT, async () => {
  await withPair([{ encryption: "off" }, { encryption: "on" }], async (first, second) => {
    const reasonAt = async (node: LoopbackNode): Promise<string> => {
      await node.until((event) => event.kind === "notice");
      const event = node.events.find(({ kind }) => kind === "notice");
      return event?.kind === "notice" && "reason" in event.notice ? event.notice.reason : "";
    };
    assert.match(await reasonAt(first), /ENCRYPTED_ONLY/u);
    assert.match(await reasonAt(second), /does not encrypt/u);
  });
});

test(
  "a node that lost the secret is told what others call it for, and nobody proves it",
  TIMEOUT,
  async () => {
    const wiped = new LoopbackNode(1, 101, "127.0.0.1:0", [OTHER_SECRET], "on", "founded anew");
    const caller = new LoopbackNode(2, 102, "127.0.0.1:0", [SECRET], "on");
    await Promise.all([wiped.listen(), caller.listen()]);
    const told = new Promise<Claim>((resolve) => {
      wiped.claimed = resolve;
    });
    caller.transport.setMembers([wiped.member, caller.member]);
    try {
      const unsaid = { incarnation: 0, configurationIndex: 0 };
      assert.deepEqual(await told, {
        clusterId: "loopback",
        caller: { id: 2, peerAddress: "127.0.0.1", ...unsaid },
        incarnation: 0,
        isProven: false,
      });
      await caller.until((event) => event.kind === "notice");
      const [notice] = caller.events;
      assert(notice?.kind === "notice" && "reason" in notice.notice);
      assert.match(notice.notice.reason, /another peer secret/u);
    } finally {
      await Promise.all([wiped.close(), caller.close()]);
    }
  },
);

test("members whose secrets differ in one cluster claim nothing", TIMEOUT, async () => {
  const other = { encryption: "on", secrets: [OTHER_SECRET] } as const;
  await withPair([{ encryption: "on" }, other], async (first, second) => {
    const claims: Claim[] = [];
    for (const node of [first, second]) node.claimed = (claim) => claims.push(claim);
    // A refused caller would have reported its claim before this.
    for (const node of [first, second]) await node.until((event) => event.kind === "notice");
    assert.deepEqual(claims, []);
  });
});

test("what members say cannot be read on the way", TIMEOUT, async () => {
  const seen: Buffer[] = [];
  const second = new LoopbackNode(2, 102, "127.0.0.1:0", [SECRET], "on");
  await second.listen();
  const spy = createServer((caller) => {
    const callee = connect(second.port, "127.0.0.1");
    caller.on("data", (bytes) => seen.push(bytes)).pipe(callee);
    callee.pipe(caller);
    for (const socket of [caller, callee]) socket.on("error", () => socket.destroy());
  });
  await new Promise<void>((resolve) => spy.listen(0, "127.0.0.1", resolve));
  const { port } = spy.address() as AddressInfo;
  const first = new LoopbackNode(1, 101, "127.0.0.1:0", [SECRET], "on");
  await first.listen();
  first.transport.setMembers([first.member, memberAt(2, port)]);
  await first.untilUp(2);
  const data = Buffer.from("a value that nobody should read");
  const entry: Entry = { type: "command", group: 0, term: 7, index: 1, time: 1, data };
  encodeEntry(entry, { term: 7, checksum: 0 });
  const prev = { prevLogIndex: 0, prevLogTerm: 0, commitIndex: 0 };
  first.transport.send([envelope(1, 2, { kind: "append-entries", ...prev, entries: [entry] })]);
  await second.untilMessages(1);
  const bytes = Buffer.concat(seen);
  assert.ok(bytes.length > 200);
  assert.equal(bytes.includes("nobody should read"), false);
  assert.equal(bytes.includes("raft"), false);
  await Promise.all([first.close(), second.close()]);
  spy.close();
});

test("the head of a request has to come in time, on any connection", {
  timeout: 30_000,
}, async () => {
  const kinds = ["off", "accepted"] as const;
  const nodes = kinds.map((kind) => new LoopbackNode(2, 102, "127.0.0.1:0", [SECRET], kind));
  await Promise.all(nodes.map((node) => node.listen()));
  const answers = nodes.map(async ({ port }) => {
    const line = { method: "GET", path: REPORT_PATH } as const;
    const { headers } = await provenCall(port, line);
    const socket = connect(port, "127.0.0.1");
    const fields = Object.entries({ host: `127.0.0.1:${port}`, ...headers });
    const head = fields.map(([name, value]) => `${name}: ${value}\r\n`).join("");
    // A caller that has proven its identity has no time limit for its next request.
    socket.write(`GET ${REPORT_PATH} HTTP/1.1\r\n${head}\r\nGET / HTTP/1.1\r\nx-slow: `);
    const slowly = setInterval(() => socket.write("a"), 100);
    const tooLate = setTimeout(() => socket.destroy(new Error("it waits forever")), 20_000);
    let text = "";
    for await (const bytes of socket) text += String(bytes);
    clearInterval(slowly);
    clearTimeout(tooLate);
    return text.match(/HTTP\/1.1 \d+/gu);
  });
  try {
    const both = ["HTTP/1.1 204", "HTTP/1.1 408"];
    assert.deepEqual(await Promise.all(answers), [both, both]);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
});
