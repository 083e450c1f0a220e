/**
 * Holds a node in each stage of its life, and compares its answers on all protocols with those of a
 * healthy node. Each must be the same, or a retryable error that names the cause.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../../clients/index.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { asNode, changeSystem } from "../../../server/api/access/system-change.ts";
import { issue } from "../../../server/api/access/tokens.ts";
import { Lasting, NEWS } from "../support/stages/lasting.ts";
import { eventually, IDS, Nodes, type Tokens } from "../support/stages/nodes.ts";
import { DIAGNOSTICS, headersOf, KEY, probe, VALUE_BYTES_MAX } from "../support/stages/probes.ts";
import { foundFromList, HELD, MARKED_VALUE, STAGES, type Stage } from "../support/stages/stages.ts";

const TOKENS: readonly Tokens[] = ["off", "setting", "file"];

type Answers = ReadonlyMap<string, string>;
/** The token of each kind of caller. */
type Callers = Readonly<Record<string, string | undefined>>;

function clientOf(nodes: Nodes): KvClient {
  const endpoints = [1, 2].map((id) => nodes.addresses(id).http);
  return new KvClient({ endpoints, token: nodes.adminToken });
}

/** Gives the cluster data, settings and tokens, and waits until all nodes have them. */
async function fill(nodes: Nodes): Promise<Callers> {
  const { adminToken, tokens } = nodes;
  if (tokens === "setting") {
    const admin = issue(adminToken, { name: "admin", admin: true }, 0, () => {});
    await new Promise((done) => changeSystem(asNode(nodes.gateway(1)), true, admin, done));
  }
  const kv = clientOf(nodes);
  await kv.put(KEY, MARKED_VALUE);
  const { id, token: revoked } = await kv.admin.createToken({ name: "former", admin: true });
  if (tokens !== "off") await kv.admin.revokeToken(id);
  await kv.admin.changeSettings({
    valueBytesMax: VALUE_BYTES_MAX,
    tokensRequired: tokens !== "off",
  });
  // A commit index reaches the disk only with the next entry.
  const { revision } = await kv.put("last", "1");
  await kv.close();
  await eventually("all nodes have the data", () =>
    IDS.every((each) => nodes.gateway(each).reader.revision >= revision),
  );
  return tokens === "off"
    ? { anybody: undefined }
    : { admin: adminToken, revoked, stranger: undefined };
}

/** Writes and publishes the text at a healthy node. */
async function announceAt(nodes: Nodes, text: string): Promise<void> {
  const response = await fetch(`http://${nodes.addresses(1).http}/v1/redis/pipeline`, {
    method: "POST",
    headers: headersOf(nodes.adminToken),
    body: JSON.stringify([
      ["SET", NEWS, text],
      ["PUBLISH", NEWS, text],
    ]),
  });
  assert.ok(response.ok, await response.text());
}

async function probeAll(nodes: Nodes, id: number, callers: Callers): Promise<Answers> {
  const asked = Object.entries(callers).map(async ([who, token]) =>
    [...(await probe(nodes.addresses(id), token))].map(
      ([name, answer]) => [`${who}: ${name}`, answer] as const,
    ),
  );
  return new Map((await Promise.all(asked)).flat());
}

/**
 * The first script loads Lua, and the first call of etcd's protocol waits for several commits. On a
 * slow machine, that outlasts the node's patience, and the second probe finds it done.
 */
async function probeWarm(nodes: Nodes, callers: Callers): Promise<Answers> {
  const first = await probeAll(nodes, HELD, callers);
  const late = /^(?:TRYAGAIN:? overloaded|etcdserver: not capable|there is no connection)/u;
  const isLate = [...first.values()].some((answer) => late.test(answer));
  return isLate ? await probeAll(nodes, HELD, callers) : first;
}

function isDiagnostic(name: string): boolean {
  return Object.hasOwn(DIAGNOSTICS, name.replace(/^\w+: /u, ""));
}

/** Returns the answers that are neither a healthy node's nor permitted in this stage. */
function faultsIn(held: Answers, healthy: Answers, stage: Stage, tokens: Tokens): string[] {
  const isPermitted = (name: string, answer: string): boolean => {
    if (answer === healthy.get(name)) return true;
    if (!isDiagnostic(name)) return stage.refusals.test(answer);
    // The exception in docs/operations.md.
    if (answer === "ok") return stage.hearsNobody === true && tokens === "setting";
    const mustWork = tokens === "off" || (tokens === "file" && name.startsWith("admin"));
    return !mustWork && stage.refusals.test(answer);
  };
  return [...held]
    .filter(([name, answer]) => !isPermitted(name, answer))
    .map(([name, answer]) => `${name}: ${answer}, instead of ${healthy.get(name)}`);
}

/** A member tells in its handshake that tokens are needed. */
async function awaitHandshake(nodes: Nodes): Promise<void> {
  await eventually("the node refuses its status to a stranger", async () => {
    const response = await fetch(`http://${nodes.addresses(HELD).http}/v1/status`);
    await response.arrayBuffer();
    return !response.ok;
  });
}

for (const [what, stage] of Object.entries(STAGES)) {
  for (const tokens of TOKENS.slice(0, sized(2, 3))) {
    test(`A node that ${what} misleads no client; tokens: ${tokens}`, async (context) => {
      const nodes = await Nodes.create(context, tokens);
      await (stage.found ?? foundFromList)(nodes);
      const callers = await fill(nodes);
      const healthy = await probeWarm(nodes, callers);
      const refused = [...healthy].filter(
        ([name, answer]) => /^(?:admin|anybody)/u.test(name) && answer !== "ok",
      );
      const expected = ["SET above the setting", ...(tokens === "off" ? ["authenticate"] : [])];
      assert.deepEqual(
        refused.map(([name]) => name.replace(/^\w+: /u, "")),
        expected,
        refused.join("\n"),
      );

      const open = (): Lasting => {
        const lasting = new Lasting(nodes.addresses(HELD), callers["admin"]);
        context.after(() => lasting.close());
        return lasting;
      };
      const before = open();
      const announce = (text: string): Promise<void> => announceAt(nodes, text);
      // Behind the second text, the first one is no longer on its way to the node.
      for (const text of ["old news", "recent news"]) {
        assert.deepEqual(await before.carry(text, announce), []);
      }
      await stage.enter(nodes);
      if (tokens !== "off" && stage.hearsNobody !== true) await awaitHandshake(nodes);
      const early = open();
      assert.deepEqual(faultsIn(await probeAll(nodes, HELD, callers), healthy, stage, tokens), []);
      if (stage.isFinal) return;

      const late = open();
      nodes.silenced = undefined;
      await stage.leave?.(nodes);
      await nodes.ready(...IDS);
      assert.deepEqual(await probeAll(nodes, HELD, callers), healthy);
      const closed = await before.carry("latest news", announce);
      if (stage.keepsState) assert.deepEqual(closed, []);
      for (const lasting of [early, late]) {
        await lasting.carry("latest news", announce);
        assert.equal(lasting.hasCarried("old news"), false);
      }
    });
  }
}
