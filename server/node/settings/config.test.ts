import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { normalize } from "node:path";
import { test } from "node:test";
import { loadServerConfig, serverSchema } from "./config.ts";
import { ConfigError, optionsOf } from "./options.ts";

interface Given {
  readonly args?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly files?: ReadonlyMap<string, string>;
}

function load({ args = [], environment = {}, files = new Map() }: Given) {
  const readFile = (path: string): string => {
    const content = files.get(path);
    if (content === undefined) throw new Error(`ENOENT: no such file, open '${path}'`);
    return content;
  };
  const variables = { RAFT_KV_PEER_SECRET_FILE: "peer-secret", ...environment };
  return loadServerConfig({ args, environment: variables, readFile });
}

function problemsOf(given: Given): readonly string[] {
  try {
    load(given);
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  throw new assert.AssertionError({ message: "the settings were accepted" });
}

const THREE =
  "3=127.0.0.1:9003/127.0.0.1:8003,1=127.0.0.1:9001/127.0.0.1:8001,2=127.0.0.1:9002/127.0.0.1:8002";

test("a node with --discover names no members, and may take its id from the name of its pod", () => {
  const args = ["--discover", "members:9001", "--advertise", "kv-4.members:9001/kv-4.members:8001"];
  const { members, own } = load({
    args: [...args, "--insecure"],
    environment: { RAFT_KV_ID: "kv-4" },
  });
  assert.deepEqual(members, []);
  assert.deepEqual(own, { id: 5, peer: "kv-4.members:9001", client: "kv-4.members:8001" });
});

test("settings that contradict --discover, or leave its addresses open, are refused", () => {
  const refusal = (...args: readonly string[]) =>
    problemsOf({ args: ["--id", "1", ...args] }).join();
  const discover = ["--discover", "members:9001"];
  assert.match(refusal(...discover, "--cluster", THREE), /replaces --cluster/u);
  assert.match(refusal(...discover, "--restore", "backup"), /raft-kv found --restore/u);
  assert.match(refusal(...discover, "--peer-listen", "0.0.0.0:9001"), /--advertise .* missing/u);
  assert.match(refusal(...discover, "--advertise", "a:9001"), /must be PEER\/CLIENT/u);
  assert.match(refusal("--advertise", "a:9001/a:8001"), /needs --discover/u);
  assert.match(refusal("--discover", "members"), /must be host:port/u);
});

test("by default, a request ends well before redis-py gives up and repeats it", () => {
  const redisPyTimeoutMs = 5_000;
  assert.ok(load({ args: ["--id", "1"] }).requestTimeoutMs <= redisPyTimeoutMs - 500);
});

test("a config file may begin with a byte order mark", () => {
  const files = new Map([["bom.json", '\uFEFF{"id":7}']]);
  assert.equal(load({ args: ["--config", "bom.json"], files }).id, 7);
});

test("a config file that cannot be read is one complaint, not also what it would have said", () => {
  const utf16 = Buffer.from('\uFEFF{"id":1}', "utf16le").toString("utf8");
  const files = new Map([
    ["comma.json", '{"id":1,}'],
    ["comment.json", '{"id":1} // one'],
    ["list.json", "[1]"],
    ["utf16.json", utf16],
  ]);
  for (const path of [...files.keys(), "none.json"]) {
    const [problem, ...others] = problemsOf({ args: ["--config", path], files });
    assert.match(problem ?? "", new RegExp(path, "u"));
    assert.deepEqual(others, []);
  }
  const wrong = problemsOf({ args: ["--config", "utf16.json", "--tick-ms", "x"], files });
  assert.match(wrong.join(), /it is UTF-16 and must be UTF-8,--tick-ms/u);
});

test("what a file of variables leaves in a value is named, and makes no other directory", () => {
  const environment = {
    RAFT_KV_ID: '"1"',
    RAFT_KV_DATA: "data/a\r",
    RAFT_KV_LOG_LEVEL: "info\r",
    RAFT_KV_ENGINE: "'memory'",
  };
  assert.deepEqual(problemsOf({ environment }), [
    'RAFT_KV_ID (given "\\"1\\"") must not be in quotes, which `docker --env-file` and others do not take away',
    'RAFT_KV_DATA (given "data/a\\r") ends with a line break; its file may have Windows line endings',
    'RAFT_KV_LOG_LEVEL (given "info\\r") ends with a line break; its file may have Windows line endings',
    "RAFT_KV_ENGINE (given \"'memory'\") must not be in quotes, which `docker --env-file` and others do not take away",
  ]);
  const isOverruled = load({
    args: ["--id", "1", "--data", "d"],
    environment: { RAFT_KV_DATA: "\r" },
  });
  assert.equal(isOverruled.data, "d");
  assert.match(problemsOf({ args: ["--id=1", "--data=a\r"] }).join(), /^--data \(given/u);
});

test("a path of Windows in a config file needs two backslashes, and says so", () => {
  const files = new Map([
    ["refused.json", String.raw`{"id":1,"data":"C:\data\node1"}`],
    ["misread.json", String.raw`{"id":1,"data":"C:\new\temp"}`],
    ["right.json", String.raw`{"id":1,"data":"C:\\new\\temp"}`],
  ]);
  const problemWith = (path: string) => problemsOf({ args: ["--config", path], files }).join();
  assert.match(
    problemWith("refused.json"),
    /^cannot read refused.json: .*; write each backslash twice$/u,
  );
  assert.match(
    problemWith("misread.json"),
    /^"data" in misread.json .* in JSON, write each backslash twice$/u,
  );
  assert.equal(load({ args: ["--config", "right.json"], files }).data, "C:\\new\\temp");
});

test("a node that is told only its id is a cluster of its own with the default addresses", () => {
  const config = load({ args: ["--id", "2"] });
  assert.deepEqual(config.listen, { host: "127.0.0.1", port: 8002 });
  assert.deepEqual(config.peerListen, { host: "127.0.0.1", port: 9002 });
  assert.equal(config.data, "data/node2");
  assert.equal(config.token, "raft-kv");
  assert.equal(config.leaseDriftBound, undefined);
  assert.deepEqual(config.members, [
    {
      id: 2,
      incarnation: 0,
      role: "voter",
      peerAddress: "127.0.0.1:9002",
      clientAddress: "127.0.0.1:8002",
    },
  ]);
});

test("members are sorted by id, and a node listens where the cluster says it is", () => {
  const moved = THREE.replace("127.0.0.1:9002/127.0.0.1:8002", "127.0.0.1:19002/[::1]:18002");
  const config = load({ args: ["--id=2", `--cluster=${moved}`] });
  assert.deepEqual(
    config.members.map(({ id }) => id),
    [1, 2, 3],
  );
  assert.deepEqual(config.peerListen, { host: "127.0.0.1", port: 19002 });
  assert.deepEqual(config.listen, { host: "::1", port: 18002 });
});

test("members of a cluster need a secret that all of them know", () => {
  const remote = ["--id", "1", "--cluster", THREE.replace("127.0.0.1:9002", "10.0.0.2:9002")];
  const joining = ["--id", "4", "--join", "4=127.0.0.1:9004/127.0.0.1:8004@8c1f0000"];
  const environment = { RAFT_KV_PEER_SECRET_FILE: "" };
  // A new secret would be refused by the members that are there.
  const copied = /^--peer-secret-file FILE is missing: copy the peer secret of another member/u;
  for (const [args, told] of [
    [remote, /^--peer-secret-file FILE is missing.*umask 077; head -c 32/u],
    [joining, copied],
  ] as const) {
    const [problem] = problemsOf({ args, environment });
    assert.match(problem ?? "", told);
    assert.equal(load({ args }).makesPeerSecret, false);
  }
});

test("members on one machine have their secret beside their data, made by the first", () => {
  const environment = { RAFT_KV_PEER_SECRET_FILE: "" };
  for (const [data, expected] of [
    [[], "data/peer-secret"],
    [["--data", "node1/"], "peer-secret"],
    [["--data", "."], "../peer-secret"],
    [["--data", "/srv/a"], "/srv/peer-secret"],
  ] as const) {
    const config = load({ args: ["--id", "1", "--cluster", THREE, ...data], environment });
    assert.equal(config.peerSecretFile, normalize(expected));
    assert.deepEqual([config.makesPeerSecret, config.isSecretExpectedHere], [true, true]);
  }
  const named = load({ args: ["--id", "1", "--cluster", THREE] });
  assert.deepEqual([named.makesPeerSecret, named.isSecretExpectedHere], [true, false]);
});

test("a node alone keeps a secret of its own with its data", () => {
  const environment = { RAFT_KV_PEER_SECRET_FILE: "" };
  const config = load({ args: ["--id", "1", "--data", "d"], environment });
  assert.equal(config.peerSecretFile, normalize("d/peer-secret"));
  assert.equal(config.makesPeerSecret, true);
});

test("a flag beats the environment, which beats the file", () => {
  const files = new Map([
    ["c.json", JSON.stringify({ id: 1, heartbeatMs: 30, tickMs: 30, token: "file" })],
  ]);
  const config = load({
    args: ["--tick-ms", "10", "--config", "c.json"],
    environment: { RAFT_KV_TICK_MS: "20", RAFT_KV_TOKEN: "environment" },
    files,
  });
  assert.equal(config.tickMs, 10);
  assert.equal(config.token, "environment");
  assert.equal(config.heartbeatMs, 30);
});

test("every option can be given as a flag, a variable and a key of a file", () => {
  for (const option of optionsOf(serverSchema)) {
    const nonsense = { args: [`${option.flag}=`, "--id=1"] };
    const takesNothing = [
      "--insecure",
      "--allowed-hosts",
      "--allowed-origins",
      "--trusted-proxies",
      "--id",
    ];
    const accepted = takesNothing.includes(option.flag);
    if (!accepted) assert.doesNotMatch(problemsOf(nonsense).join(), /unknown/u, option.flag);
  }
  const spelled = optionsOf(serverSchema).find(({ key }) => key === "electionTimeoutMs");
  assert.equal(spelled?.flag, "--election-timeout-ms");
  assert.equal(spelled?.variable, "RAFT_KV_ELECTION_TIMEOUT_MS");
});

test("trusted proxies are addresses or networks", () => {
  const { trustedProxies } = load({ args: ["--id=1", "--trusted-proxies=10.0.0.0/8, ::1"] });
  assert.equal(trustedProxies.check("10.1.2.3"), true);
  assert.equal(trustedProxies.check("192.0.2.1"), false);
  const problems = problemsOf({ args: ["--id=1", "--trusted-proxies=nginx"] });
  assert.match(problems.join(), /--trusted-proxies.*must be addresses or networks/u);
});

test("a cluster file names the members", () => {
  const members = [
    { id: 1, peer: "127.0.0.1:9001", client: "127.0.0.1:8001" },
    { id: 2, peer: "127.0.0.1:9002", client: "127.0.0.1:8002" },
  ];
  const files = new Map([["cluster.json", JSON.stringify({ token: "t", members })]]);
  const config = load({ args: ["--id", "2", "--config", "cluster.json"], files });
  assert.equal(config.token, "t");
  assert.deepEqual(
    config.members.map(({ peerAddress }) => peerAddress),
    ["127.0.0.1:9001", "127.0.0.1:9002"],
  );
});

test("unknown names are refused with the nearest known one, wherever they stand", () => {
  const files = new Map([["c.json", JSON.stringify({ heartbeatMS: 1 })]]);
  assert.deepEqual(
    problemsOf({
      args: ["--id", "1", "--elecion-timeout-ms", "9", "--config", "c.json", "--zzzzzzzzz"],
      files,
    }),
    [
      "unknown flag --elecion-timeout-ms; did you mean --election-timeout-ms?",
      "unknown flag --zzzzzzzzz",
      'unknown key "heartbeatMS" in c.json; did you mean heartbeatMs?',
    ],
  );
});

test("a variable that is unknown stops no node, and is named", () => {
  const environment = { RAFT_KV_TOCKEN: "x", RAFT_KV_LOCK: "job;7" };
  assert.deepEqual(load({ args: ["--id", "1"], environment }).warnings, [
    "unknown environment variable RAFT_KV_TOCKEN; did you mean RAFT_KV_TOKEN?",
  ]);
});

test("the limit on values may be as high as the highest budget", () => {
  const most = load({ args: ["--id", "1", "--value-bytes-max", "64MiB"] });
  assert.deepEqual([most.valueBytesMax, most.warnings], [64 * 1024 ** 2, []]);
  assert.throws(() => load({ args: ["--id", "1", "--value-bytes-max", "65MiB"] }), /value-bytes/u);
});

test("names of hosts are taken as they stand in requests, and * is any", () => {
  const args = ["--id", "1", "--allowed-hosts", "kv.example:8001,[::1]:8001,[::1],*"];
  assert.deepEqual(load({ args }).allowedHosts, ["kv.example", "[::1]", "[::1]", "*"]);
});

test("settings of the other commands are passed over, as all share one environment", () => {
  const files = new Map([["c.json", JSON.stringify({ id: 1, nodes: 3 })]]);
  const environment = { RAFT_KV_NODES: "3", RAFT_KV_CONFIG: "c.json", RAFT_KV_TOKEN: "" };
  const forClients = { RAFT_KV_ENDPOINTS: "127.0.0.1:8001", RAFT_KV_OUTPUT: "json" };
  assert.equal(load({ environment: { ...environment, ...forClients }, files }).id, 1);
});

test("a client's token in the environment is no name for a cluster", () => {
  const environment = { RAFT_KV_TOKEN: `rkv_${"a".repeat(43)}` };
  const args = ["--id", "1", "--cluster", THREE];
  assert.equal(load({ args, environment }).clusterId, load({ args }).clusterId);
});

const BAD_VALUES: readonly (readonly [readonly string[], RegExp])[] = [
  [[], /^--id N is missing \(or RAFT_KV_ID\)$/u],
  [["--id", "1", "--token"], /^--token needs a value$/u],
  [["--id", "0"], /^--id \(given "0"\): must be a whole number of at least 1$/u],
  [["--id", "1.5"], /must be a whole number/u],
  [["--id", "9007199254740993"], /must be a whole number/u],
  [["--id", "1", "--id", "2"], /^--id is given twice$/u],
  [["--id", "1", "surprise"], /^unexpected argument "surprise"$/u],
  [["--id", "4", "--cluster", THREE], /^--id 4 is not in the cluster, which has the ids 3, 1, 2$/u],
  [["--id", "1", "--cluster", "1=a"], /^--cluster \(given "1=a"\): must be ID=PEER\/CLIENT/u],
  [["--id", "1", "--cluster", "1=a:1/a:2,1=b:1/b:2"], /id 1 is used twice/u],
  [["--id", "1", "--cluster", "1=a:1/a:1"], /a:1 is used twice/u],
  [
    ["--id", "1", "--cluster", "1=a:1/a:0"],
    /"a:0" is not a host:port that other machines can reach/u,
  ],
  [["--id", "1", "--listen", "8001"], /must be host:port, such as 127\.0\.0\.1:8001/u],
  [["--id", "1", "--listen", "127.0.0.1:99999"], /must be host:port/u],
  [["--id", "1", "--listen", "127.0.0.1:9001"], /are both 127\.0\.0\.1:9001/u],
  [["--id", "1", "--data", "~/kv"], /--data ~\/kv: no shell has replaced the ~/u],
  [["--id", "1", "--data", ":memory:"], /--data :memory: would be a directory.*openKv/u],
  [["--id", "1", "--listen", "127.0.0.1:6000"], /6000: fetch and browsers do not allow this port/u],
  [["--id", "1000"], /has no default ports/u],
  [["--id", "1", "--heartbeat-ms", "5"], /--heartbeat-ms \(5\) must be at least --tick-ms \(10\)/u],
  [["--id", "1", "--election-timeout-ms", "99"], /must be at least twice --heartbeat-ms \(50\)/u],
  [["--id", "1", "--lease-drift-bound", "1"], /must be a fraction from 0 to below 1/u],
  [["--id", "1", "--segment-bytes", "16MB"], /must be a number of bytes such as/u],
  [["--id", "1", "--log-format", "xml"], /must be one of auto, json, text/u],
  [["--id", "1", "--sentinel-listen", "127.0.0.1:26379"], /needs --redis-listen/u],
  [
    ["--id", "1", "--redis-listen", "127.0.0.1:6379", "--sentinel-listen", "0.0.0.0:26379"],
    /^--sentinel-listen 0\.0\.0\.0:26379 can be reached from other machines/u,
  ],
  [["--id", "1", "--tls-key", "node-key.pem"], /^--tls-cert and --tls-key must be used together/u],
  [["--id", "1", "--tls-client-ca", "ca.pem"], /^--tls-client-ca needs --tls-cert/u],
  [["--id", "1", "--survivor", "--restore", "backup"], /^--survivor cannot be combined/u],
  [["--id", "1", "--insecure=maybe"], /must be true or false/u],
  [["--id", "1", "--config", "none.json"], /^cannot read none\.json: ENOENT/u],
];

test("variables that Kubernetes and Docker set for a neighbour of our name are passed over", () => {
  const environment = {
    RAFT_KV_SERVICE_HOST: "10.0.0.1",
    RAFT_KV_SERVICE_PORT: "8001",
    RAFT_KV_SERVICE_PORT_HTTP: "8001",
    RAFT_KV_PORT: "tcp://10.0.0.1:8001",
    RAFT_KV_PORT_8001_TCP: "tcp://10.0.0.1:8001",
    RAFT_KV_PORT_8001_TCP_ADDR: "10.0.0.1",
    RAFT_KV_PEERS_SERVICE_HOST: "10.0.0.2",
    RAFT_KV_PEERS_PORT: "tcp://10.0.0.2:9001",
    RAFT_KV_NAME: "/web/raft-kv",
    RAFT_KV_ENV_PATH: "/bin",
  };
  assert.deepEqual(load({ args: ["--id", "1"], environment }).warnings, []);
  assert.match(
    load({ args: ["--id", "1"], environment: { RAFT_KV_PORT: "8001" } }).warnings.join(),
    /unknown environment variable RAFT_KV_PORT/u,
  );
});

test("every bad value is refused by name", () => {
  for (const [args, expected] of BAD_VALUES) {
    const problems = problemsOf({ args });
    assert.equal(problems.length, 1, problems.join("\n"));
    assert.match(problems[0] ?? "", expected);
  }
});

test("a file that is no JSON object is refused", () => {
  for (const content of ["[]", "null", "{", "3"]) {
    const files = new Map([["c.json", content]]);
    const problems = problemsOf({ args: ["--id", "1", "--config", "c.json"], files });
    assert.equal(problems.length, 1, content);
    assert.match(problems[0] ?? "", /c\.json/u);
  }
});

test("an address beyond this machine needs --insecure, and the refusal says why", () => {
  for (const host of ["0.0.0.0", "[::]", "10.0.0.7", "example.org"]) {
    const listen = ["--listen", `${host}:8001`, "--peer-listen", `${host}:9001`];
    const args = ["--id", "1", ...listen, "--peer-encryption", "off"];
    const problems = problemsOf({ args });
    assert.equal(problems.length, 2);
    assert.match(problems[0] ?? "", /^--peer-listen .* anybody in the network can read/u);
    assert.match(problems[1] ?? "", /^--listen .* anybody there could read and change/u);
    assert.equal(load({ args: [...args, "--insecure"] }).listen.port, 8001);
  }
});

test("Only the peer port decides whether members encrypt by default", () => {
  const open = (flag: string) => load({ args: ["--id", "1", "--insecure", flag, "0.0.0.0:7001"] });
  assert.equal(open("--peer-listen").peerEncryption, "on");
  for (const flag of ["--listen", "--redis-listen", "--etcd-listen"]) {
    assert.equal(open(flag).peerEncryption, "off", flag);
  }
});

test("Only a node alone on loopback is sure that no other member knows its address", () => {
  const isKnown = (...args: readonly string[]) =>
    load({ args: ["--id", "1", ...args] }).isKnownToOthers;
  assert.equal(isKnown(), false);
  assert.equal(isKnown("--insecure", "--listen", "10.0.0.7:8001"), false);
  assert.equal(isKnown("--peer-listen", "10.0.0.7:9001"), true);
  assert.equal(isKnown("--cluster", THREE), true);
});

test("A chosen size of the log between snapshots also holds for large entries", () => {
  const policyOf = (...args: readonly string[]) => load({ args: ["--id", "1", ...args] }).snapshots;
  assert.notEqual(policyOf().everyLargeBytes, undefined);
  assert.equal(policyOf("--snapshot-every-bytes", "1MiB").everyLargeBytes, undefined);
});

test("with certificates for clients and encryption between members, nothing is insecure", () => {
  const certificate = ["--tls-cert", "node.pem", "--tls-key", "node-key.pem"];
  const args = ["--id", "1", "--listen", "0.0.0.0:8001", "--peer-listen", "0.0.0.0:9001"];
  const config = load({ args: [...args, ...certificate, "--tls-client-ca", "ca.pem"] });
  assert.equal(config.peerEncryption, "on");
  assert.equal(config.certificate?.clientAuthorities, "ca.pem");
  assert.equal(load({ args: ["--id", "1"] }).peerEncryption, "off");
  assert.match(problemsOf({ args: [...args, ...certificate] })[0] ?? "", /^--listen /u);
  assert.deepEqual(problemsOf({ args: ["--id", "1", "--tls-cert", "node.pem"] }), [
    "--tls-cert and --tls-key must be used together",
  ]);
});

test("sizes can be written with a unit, and lists with commas", () => {
  const config = load({
    args: ["--id", "1", "--segment-bytes", "4MiB", "--allowed-hosts", "a.example, b.example"],
  });
  assert.equal(config.segmentBytes, 4 * 1024 * 1024);
  assert.deepEqual(config.allowedHosts, ["a.example", "b.example"]);
  const sites = "https://App.example:443,http://localhost:3000/";
  const { allowedOrigins } = load({ args: ["--id", "1", "--allowed-origins", sites] });
  assert.deepEqual(allowedOrigins, ["https://app.example", "http://localhost:3000"]);
  for (const origins of ["app.example", "*", "null", "https://a.example/path", "file:///"]) {
    const [refused] = problemsOf({ args: ["--id", "1", "--allowed-origins", origins] });
    assert.match(refused ?? "", /must be origins/u, origins);
  }
  const [problem] = problemsOf({ args: ["--id", "1", "--allowed-hosts", "https://a.example"] });
  assert.match(problem ?? "", /must be host names/u);
});

test("an engine may hold more than the store in memory can", () => {
  const much = ["--id", "1", "--state-bytes-max", "900GiB"];
  assert.match(problemsOf({ args: much }).join(), /more than 8GiB needs another --engine/u);
  assert.equal(load({ args: [...much, "--engine", "disk"] }).stateBytesMax, 900 * 1024 ** 3);
});

test("one message tells everything, where to read on, and asks for exit code 2", () => {
  try {
    load({ args: ["--id", "x", "--nope"] });
    assert.fail("the settings were accepted");
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    assert.equal(error.exitCode, 2);
    assert.equal(
      error.message,
      [
        "raft-kv server: cannot start with these settings:",
        "  unknown flag --nope",
        '  --id (given "x"): must be a whole number of at least 1',
        "`raft-kv server --help` lists all options.",
      ].join("\n"),
    );
  }
});

test("flags of other stores are refused with their names here", () => {
  const problems = problemsOf({ args: ["--id=1", "--port=9000", "--bind=0.0.0.0"] });
  assert.deepEqual(problems, [
    "unknown flag --port; did you mean --listen?",
    "unknown flag --bind; did you mean --listen?",
  ]);
});

test("times have a unit wherever they are set", () => {
  const files = new Map([["c.json", '{"id":1,"heartbeatMs":"0.1s","answersKeptMs":"1h"}']]);
  const config = load({
    args: ["--election-timeout-ms", "1s", "--config", "c.json"],
    environment: { RAFT_KV_REQUEST_TIMEOUT_MS: "2s", RAFT_KV_TICK_MS: "20" },
    files,
  });
  const { electionTimeoutMs, heartbeatMs, requestTimeoutMs, tickMs } = config;
  assert.deepEqual(
    [electionTimeoutMs, heartbeatMs, requestTimeoutMs, tickMs],
    [1000, 100, 2000, 20],
  );
  assert.equal(config.answersKeptMs, 3_600_000);
  assert.match(
    problemsOf({ args: ["--id=1", "--request-timeout-ms=soon"] }).join(),
    /must be a time such as 30s, 5m or 1h, from 1ms to 10m/u,
  );
});

test("no variable that docs/cli.md names is unknown to a node in the same shell", () => {
  const page = readFileSync(new URL("../../../docs/cli.md", import.meta.url), "utf8");
  const names = [...new Set(page.match(/RAFT_KV_[A-Z_]+/gu))].filter(
    (name) => name !== "RAFT_KV_TOKEN",
  );
  assert.ok(names.includes("RAFT_KV_HISTORY"));
  const environment = Object.fromEntries(names.map((name) => [name, "x"]));
  assert.deepEqual(load({ args: ["--id", "1"], environment }).warnings, []);
});

test("the limits of etcd's requests have etcd's names and defaults", () => {
  const usual = load({ args: ["--id", "1"] });
  assert.deepEqual([usual.maxRequestBytes, usual.maxTxnOps], [1_572_864, 128]);
  const raised = load({
    args: ["--id", "1", "--max-request-bytes", "2.5MiB"],
    environment: { RAFT_KV_MAX_TXN_OPS: "4096" },
  });
  assert.deepEqual([raised.maxRequestBytes, raised.maxTxnOps], [2_621_440, 4_096]);
});

test("the interval of progress for etcd's watches is a minute, or as given", () => {
  const intervalOf = (...args: string[]): number =>
    load({ args: ["--id", "1", ...args] }).watchProgressNotifyInterval;
  assert.equal(intervalOf(), 60_000);
  assert.equal(intervalOf("--watch-progress-notify-interval=5s"), 5_000);
  assert.throws(() => intervalOf("--watch-progress-notify-interval=5"), /from 100ms/u);
});

test("A reported version names its protocol, and has three numbers", () => {
  const versionsOf = (given: string) =>
    load({ args: ["--id", "1", "--reported-versions", given] }).reportedVersions;
  assert.deepEqual(versionsOf("etcd=3.6.0"), { etcd: "3.6.0" });
  for (const wrong of ["7.4.0", "redis=7.4", "valkey=9.1.0", "redis=7.4.0=1", "etcd=3.06.0"])
    assert.throws(() => versionsOf(wrong), /such as redis=7\.4\.0/u, wrong);
});
