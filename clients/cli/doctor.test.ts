import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine, STATUS } from "../testing/command-line.ts";
import { failure } from "../testing/fake-cluster.ts";
import { EXIT } from "./context.ts";

const FINDING = {
  level: "warning",
  code: "disk",
  nodeId: 3,
  text: "The disk of node 3 has 5 % left.",
  advice: "Make room.",
};

/** Returns the answer to every request that the doctor sends to a node. */
function said(nodeId: number, findings: readonly unknown[], version = "1.2.3") {
  return { status: 200, body: { ...STATUS, nodeId, version, findings } };
}

test("the doctor says what is wrong and what mends it, once, with an exit code", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  const idOf = (endpoint: string) => (endpoint.endsWith("n1:8001") ? 1 : 2);
  cluster.fault = ({ endpoint }) => said(idOf(endpoint), []);
  const builds = "raft-kv 1.2.3 runs on nodes 1, 2.\n";
  assert.deepEqual(await run("doctor"), [EXIT.ok, `No problems found.\n${builds}`, ""]);
  cluster.fault = ({ endpoint }) => said(idOf(endpoint), [FINDING]);
  const [code, output] = await run("doctor");
  assert.equal(code, EXIT.notApplied);
  assert.equal(output, `The disk of node 3 has 5 % left. [disk]\n    Make room.\n${builds}`);
  cluster.fault = ({ endpoint }) => said(idOf(endpoint), [FINDING], `1.2.${idOf(endpoint)}`);
  const [, json] = await run("doctor -o json");
  const apart = [
    { version: "1.2.1", nodes: [1] },
    { version: "1.2.2", nodes: [2] },
  ];
  assert.deepEqual(JSON.parse(json), { findings: [FINDING], advice: [], builds: apart });
});

test("Advice for a healthy cluster is printed, but is no reason for a failure", async () => {
  const { run, cluster } = commandLine();
  for (const advised of ["memory", "late-report"]) {
    cluster.fault = () => said(1, [{ ...FINDING, code: advised }]);
    const [code, output] = await run("doctor");
    assert.deepEqual([code, output.includes(FINDING.advice)], [EXIT.ok, true], advised);
  }
});

test("The doctor advises no rolling upgrade that would be final", async () => {
  const { run, cluster } = commandLine();
  const versions = { ...FINDING, code: "versions", advice: "Restart the older ones." };
  const mistake = { ...FINDING, code: "not-begun", adviceKind: "old-cluster" };
  for (const [version, findings, isRolling] of [
    ["1.0.0", [versions], false],
    ["0.9.0", [versions], false],
    ["1.1.0", [versions], false],
    ["3.0.0", [versions, mistake], false],
    ["2.0.0", [versions], true],
    ["10.0.0", [versions], true],
  ] as const) {
    cluster.fault = () => said(1, findings, version);
    const [, output] = await run("doctor");
    assert.equal(output.includes(versions.advice), isRolling, version);
    assert.equal(output.includes("take a backup"), !isRolling, version);
  }
});

test("A node that is cut off, or lacks reports, does not speak for the cluster", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  const known = [FINDING, FINDING];
  for (const code of ["no-quorum", "no-leader", "late-report"]) {
    cluster.fault = ({ endpoint }) =>
      endpoint.endsWith("n1:8001") ? said(1, [{ ...FINDING, code }]) : said(2, known);
    const [, json] = await run("doctor -o json");
    assert.deepEqual(JSON.parse(json).findings, known, code);
  }
});

test("a node that does not answer is a finding, too", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  cluster.fault = ({ endpoint }) => (endpoint.endsWith("n1:8001") ? said(1, [FINDING]) : "refused");
  const [code, output] = await run("doctor");
  assert.equal(code, EXIT.notApplied);
  assert.match(output, /^http:\/\/n2:8002 does not answer: .*\n {4}Start the node/u);
  assert.match(output, /The disk of node 3/u);
  cluster.fault = () => "refused";
  const [, alone] = await run("doctor");
  assert.match(alone, /n1:8001 does not answer.*n2:8002 does not answer/su);
  assert.match(alone, /If all disks are lost, a start without --restore founds an empty cluster/u);
});

test("a node that needs a token is not called broken", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => failure("UNAUTHENTICATED");
  const [code, output] = await run("doctor");
  assert.equal(code, EXIT.notApplied);
  assert.match(
    output,
    /:8001 runs, but refuses the request: it needs a valid token\. \[refused\]\n {4}Set RAFT_KV_TOKEN/u,
  );
});

test("a stopped node of `raft-kv dev` is started there", async () => {
  const { run, cluster } = commandLine({
    devEndpoints: () => ["127.0.0.1:8001", "127.0.0.1:8002"],
  });
  cluster.fault = ({ endpoint }) => (endpoint.endsWith(":8001") ? said(1, []) : "refused");
  for (const command of ["doctor", "status"]) {
    const [, output, complaints] = await run(command);
    assert.match(output + complaints, /start it with `raft-kv dev start node2`/u, command);
  }
});

test("an address that belongs to another cluster is named", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  cluster.fault = ({ endpoint }) => {
    const isFirst = endpoint.endsWith("n1:8001");
    const { body } = said(isFirst ? 1 : 2, isFirst ? [FINDING] : []);
    const clusterId = isFirst ? "anew" : "old";
    const members = (isFirst ? [1] : [2, 3]).map((id) => {
      const addresses = { peerAddress: `n${id}:9001`, clientAddress: `n${id}:8001` };
      return { id, role: "voter", ...addresses };
    });
    return {
      status: 200,
      cluster: clusterId,
      body: { ...body, clusterId, members },
    };
  };
  const [code, output] = await run("doctor");
  assert.equal(code, EXIT.notApplied);
  const expected =
    /^http:\/\/n1:8001 belongs to cluster anew, not to cluster old of http:\/\/n2:8002\..*\n {4}.*\nraft-kv 1\.2\.3 runs on node 2\.\n$/u;
  assert.match(output, expected);
});

test("After a lost disk, the first advice is to replace the member", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n3:8003,n1:8001" } });
  const advice = "Any words may say to replace node 3.";
  const lost = { ...FINDING, code: "not-heard", advice, adviceKind: "lost-disk" };
  for (const third of ["refused", failure("STARTING")] as const) {
    cluster.fault = ({ endpoint }) =>
      endpoint.endsWith("n1:8001") ? said(1, [FINDING, lost]) : third;
    const [, output] = await run("doctor");
    assert.equal(output.split("\n")[1]?.trim(), advice);
    assert.equal(output.includes("check the network"), third === "refused", output);
  }
});

test("Advice is printed once, also that of a node which no member hears, and fails no check", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  const about = (nodeId: number) => ({ ...FINDING, code: "of-a-later-release", nodeId });
  cluster.fault = ({ endpoint }) => {
    const id = endpoint.endsWith("n1:8001") ? 1 : 2;
    return { status: 200, body: { ...said(id, []).body, advice: [about(id), about(3)] } };
  };
  const [code, output] = await run("doctor");
  assert.equal(code, EXIT.ok);
  const advised = `Advice: ${FINDING.text} [of-a-later-release]\n    Make room.\n`;
  assert.ok(output.startsWith(`No problems found.\n${advised}`), output);
  const [, json] = await run("doctor -o json");
  assert.deepEqual(JSON.parse(json).advice, [1, 2, 3].map(about));
});

test("Nodes without data never outvote the node that has data", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n2:8002,n3:8003,n1:8001" } });
  const silent = [2, 3].map((nodeId) => ({ ...FINDING, code: "not-heard", nodeId }));
  const known = [{ ...FINDING, code: "no-quorum", nodeId: null }, ...silent];
  const waits = [{ ...FINDING, code: "not-begun" }];
  const kinds = {
    wiped: { lastLogIndex: 0, findings: waits },
    "just started": { lastLogIndex: 0, findings: [] },
    "started with --restore again": { lastLogIndex: 7, findings: waits },
    "wiped after a restore": { lastLogIndex: 0, findings: waits, clusterId: "unrestored" },
  };
  for (const [kind, empty] of Object.entries(kinds)) {
    cluster.fault = ({ endpoint }) => {
      const id = Number(endpoint.at(-1));
      return id === 1 ? said(1, known) : { status: 200, body: { ...said(id, []).body, ...empty } };
    };
    const [, json] = await run("doctor -o json");
    assert.deepEqual(JSON.parse(json).findings, known, kind);
  }
});

test("An empty node that the cluster does not miss is still a wrong address", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n2:8002,n1:8001" } });
  const body = { ...said(2, []).body, lastLogIndex: 0, clusterId: "other" };
  cluster.fault = ({ endpoint }) => (endpoint.endsWith("1") ? said(1, []) : { status: 200, body });
  assert.match((await run("doctor"))[1], /^http:\/\/n2:8002 belongs to cluster other/u);
});

test("Without a majority, the first advice is not a command that needs one", async () => {
  const { run, cluster } = commandLine();
  const lost = { ...FINDING, code: "not-heard", adviceKind: "lost-disk" };
  const known = [{ ...FINDING, level: "error", code: "no-quorum" }, lost];
  cluster.fault = () => said(1, known);
  assert.deepEqual(JSON.parse((await run("doctor -o json"))[1]).findings, known);
});

test("A command that times out names the full disks, but no unrelated finding", async () => {
  const { run, cluster } = commandLine();
  const full = { ...FINDING, code: "no-room", text: "There is no room at node 2 and node 3." };
  cluster.fault = ({ path }) =>
    /^\/v1\/(?:kv|sessions)/u.test(path) ? failure("NOT_LEADER") : said(1, [FINDING, full]);
  for (const line of ["get a", "list a/", "put a 1"]) {
    const [, , complaint] = await run(line);
    assert.ok(complaint.includes(full.text) && !complaint.includes(FINDING.text), complaint);
  }
});
