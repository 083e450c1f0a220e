import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { planDevCluster } from "./plan.ts";
import { withFreeSentinels } from "./ports.ts";

async function checked(members: string) {
  const plan = planDevCluster({
    args: ["--cluster", members],
    environment: {},
    readFile: () => "",
  });
  const warnings: string[] = [];
  const { nodes } = await withFreeSentinels(plan, (text) => warnings.push(text));
  return { warnings, planned: plan.nodes[0]?.args.join(" "), args: nodes[0]?.args.join(" ") };
}

test("a node of dev starts without a Sentinel port that is taken, after a warning", async (context) => {
  const server = createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  const { port } = address;
  const { warnings, planned, args } = await checked(`1=127.0.0.1:9001/127.0.0.1:${port - 270}`);
  assert.match(
    warnings.join(),
    /^warning: node1 starts without a Sentinel port: port \d+ is busy/u,
  );
  assert.equal(args, planned?.replace(` --sentinel-listen 127.0.0.1:${port}`, ""));
  assert.notEqual(args, planned);
});

test("dev opens no Sentinel port on a port that the members were given", async () => {
  const { warnings, args = "" } = await checked("1=127.0.0.1:7271/127.0.0.1:7001");
  assert.match(warnings.join(), /port 7271 has another use/u);
  assert.doesNotMatch(args, /sentinel/u);
});
