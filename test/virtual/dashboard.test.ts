/** Tests how the dashboard processes keys, texts and clusters, without a browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterResponse, MemberView, Sample } from "../../clients/contract.ts";
import { verdictOf as clusterVerdict } from "../../server/api/insight/verdict.ts";
import { adviceOf } from "../../ui/dashboard/advice.ts";
import { escaped, keyOf, shown, typed, unescaped } from "../../ui/dashboard/bytes.ts";
import { diffOf } from "../../ui/dashboard/keys/diff.ts";
import { laidOut } from "../../ui/dashboard/keys/json-layout.ts";
import { withLineEnds, withLineFeeds } from "../../ui/dashboard/keys/line-ends.ts";
import { matches, shownSearch, typedSearch } from "../../ui/dashboard/keys/search.ts";
import { proxyError } from "../../ui/dashboard/proxy.ts";
import { keysHash, routeOf } from "../../ui/dashboard/route.ts";
import { momentText, nearest, tableRows } from "../../ui/dashboard/trend-figures.ts";
import { ifItFails, verdictOf } from "../../ui/dashboard/verdict.ts";
import { kindOf } from "../../ui/dashboard/words.ts";

test("a star in a search stands for any bytes, and its parts do not overlap", () => {
  const keys = ["a:b", "a::b", "a:1:b", "a:1:b:b", "a:1:bc", "a:*:b", "xa:1:b"];
  const found = (text: string) => keys.filter((key) => matches(typedSearch(text), key));
  assert.deepEqual(found("a:*:b"), ["a::b", "a:1:b", "a:1:b:b", "a:*:b"]);
  assert.deepEqual(found("*b*b"), ["a:1:b:b"]);
  assert.deepEqual(found("*\\x2A*"), ["a:*:b"]);
  assert.deepEqual(found("a:1"), ["a:1:b", "a:1:b:b", "a:1:bc"]);
});

test("any key is shown, typed and linked without a loss", () => {
  const all = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte)).join("");
  const keys = [
    "a/b",
    "..",
    "%2F",
    "\xC3\xA9",
    "\\x41",
    "\\",
    "\xAC\xED\0",
    all,
    "\xE2\x80\xAE",
    " ",
  ];
  for (const key of keys) {
    assert.equal(typed(shown(key)), key);
    assert.equal(unescaped(escaped(key)), key);
    const search = { prefix: key, parts: [] };
    assert.deepEqual(routeOf(keysHash(key, key)), { view: "keys", search, key });
    const pattern = { prefix: key, parts: [key, "*"] };
    assert.deepEqual(routeOf(keysHash(pattern, key)), { view: "keys", search: pattern, key });
    assert.deepEqual(typedSearch(shownSearch(pattern)), pattern);
    assert.doesNotMatch(shown(key), /[\p{Cc}\u202E]/u);
  }
  assert.equal(shown("\xC3\xA9"), "é");
  assert.equal(keyOf({ key: "é" }), "\xC3\xA9");
  assert.equal(keyOf({ key: "rO0=", keyEncoding: "base64" }), "\xAC\xED");
  assert.equal(unescaped("%2"), undefined);
});

test("a diff has what differs, with a little around it", () => {
  const text = (lines: readonly string[]): string => lines.join("\n");
  const before = text(["1", "2", "3", "4", "5", "6"]);
  const found = diffOf(before, text(["1", "2", "3", "4", "x", "6"]));
  assert.deepEqual(
    found.map((line) => `${line.kind} ${line.text}`),
    ["same 2", "same 3", "same 4", "gone 5", "new x", "same 6"],
  );
  assert.deepEqual(
    diffOf("a", "a\nb").map(({ kind }) => kind),
    ["same", "new"],
  );
  assert.deepEqual(diffOf(before, before), []);
});

test("a diff tells changes in several places apart, and leaves out what lies between", () => {
  const lines = Array.from({ length: 20 }, (_, at) => `${at}`);
  const after = lines.map((line) => (line === "2" ? "two" : line)).filter((line) => line !== "17");
  assert.deepEqual(
    diffOf(lines.join("\n"), [...after, "20"].join("\n")).map(
      ({ kind, text }) => `${kind} ${text}`,
    ),
    [
      "same 0",
      "same 1",
      "gone 2",
      "new two",
      "same 3",
      "same 4",
      "same 5",
      "cut …",
      "same 14",
      "same 15",
      "same 16",
      "gone 17",
      "same 18",
      "same 19",
      "new 20",
    ],
  );
  const long = Array.from({ length: 3_000 }, (_, at) => `${at}`);
  const kinds = new Set(
    diffOf(long.join("\n"), long.toReversed().join("\n")).map(({ kind }) => kind),
  );
  assert.deepEqual(kinds, new Set(["gone", "new"]), "too much to compare line by line");
});

test("JSON is shown in lines, and goes back as it was but for what was changed", () => {
  const type = "application/json";
  const exact = '{"id":12345678901234567890,"a":[1,{"b":"x, y: {\\"}"}],"none":{},"e":1e400}';
  const { text, back } = laidOut(exact, type);
  assert.equal(
    text,
    '{\n  "id": 12345678901234567890,\n  "a": [\n    1,\n    {\n      "b": "x, y: {\\"}"\n    }\n' +
      '  ],\n  "none": {},\n  "e": 1e400\n}',
  );
  assert.equal(back(text), exact);
  assert.equal(back(text.replace("1e400", "2")), exact.replace("1e400", "2"));
  const python = '{"a": 1, "b": [2, 3]}';
  const laid = laidOut(python, type);
  assert.equal(laid.back(laid.text.replace("3", "4")), '{"a": 1, "b": [2, 4]}');
  assert.equal(back('{"broken": "'), '{"broken": "', "a node is to say what is wrong");
  for (const own of ['{\n"a" : 1}', "{", '"a"', " 1"]) assert.equal(laidOut(own, type).text, own);
  assert.equal(laidOut('{"a":1}', "text/plain").text, '{"a":1}');
});

test("An edit keeps the end of every line, also of a changed or a moved one", () => {
  const before = "a\r\nb\nc\rd\r\ne";
  for (const [typed, expected] of [
    ["a\nb\nc\nd\ne", before],
    ["A\nB\nc\nD\ne", "A\r\nB\nc\rD\r\ne"],
    ["a\nc\nd\ne", "a\r\nc\rd\r\ne"],
    ["new\na\nb\nnew\nc\nd\ne\nnew", "new\r\na\r\nb\nnew\nc\rd\r\ne\r\nnew"],
    ["b\nc\nd\na\ne", "b\nc\rd\r\na\r\ne"],
    ["", ""],
  ] as const) {
    assert.equal(withLineEnds(typed, before), expected);
  }
  const long = Array.from({ length: 5_000 }, (_, at) => `${at % 99}${at % 7 ? "\n" : "\r\n"}`).join(
    "",
  );
  const edit = (text: string, end: string): string => `new${end}${text}last`;
  assert.ok(withLineEnds(edit(withLineFeeds(long), "\n"), long) === edit(long, "\r\n"));
});

test("Only a command in an advice is offered as a command", () => {
  for (const [prose, command] of [
    ["", "raft-kv member replace 2 2=10.0.0.2:9001/10.0.0.2:8001"],
    ["", "timedatectl set-ntp true"],
    ["On the machine of node 1:", "nc -vz 10.0.0.2 9001"],
    ["Start it. If it will never start:", "raft-kv member remove 3"],
    ["Start it again, or check the network to it.", undefined],
    ["`raft-kv quota` shows which. Delete some keys.", undefined],
    ["Or run: raft-kv server --memory-bytes 5. That may shorten the history.", undefined],
  ] as const) {
    assert.deepEqual(adviceOf(`${prose} ${command ?? ""}`.trim()), { prose, command });
  }
});

test("JSON of many megabytes is not laid out", () => {
  const large = JSON.stringify(["x".repeat(12 * 1024 * 1024)]);
  assert.equal(laidOut(large, "application/json").text.length, large.length);
});

function sample(time: number, reads: number, writeP99Ms: number): Sample {
  const others = { writes: 0, changes: 0, writeP50Ms: 1, flushP99Ms: 0.5, lateMs: 0 };
  return { time, reads, writeP99Ms, ...others };
}

test("figures are told of a moment, and in a table of ten seconds each", () => {
  const trend = [sample(8_000, 10, 2), sample(9_000, 20, 9), sample(13_000, 4_000, 3)];
  assert.equal(nearest(trend, 8_600)?.time, 9_000);
  assert.equal(nearest(trend, 11_000)?.time, 9_000);
  assert.equal(nearest(trend, 16_000), undefined, "a gap");
  assert.equal(nearest([], 1), undefined);
  assert.match(
    momentText(trend[2]),
    /^Requests: Reads 4,000, Writes 0 a second; Time of a write: /u,
  );
  assert.deepEqual(
    tableRows(trend).map(({ time, figures }) => [time, ...figures.map(({ value }) => value)]),
    [
      [10_000, 4_000, 0, 1, 3, 0.5, 0],
      [0, 15, 0, 1, 9, 0.5, 0],
    ],
  );
});

function member(id: number, isHeard = true): MemberView {
  const times = {
    silentMs: 0,
    roundTripMs: 1,
    reason: null,
    clockAheadMs: 0,
    behind: 0,
    report: null,
  };
  const addresses = { peerAddress: `p:${id}`, clientAddress: `h:${id}` };
  return {
    id,
    role: "voter",
    ...addresses,
    isHeard,
    ...times,
    lacks: isHeard ? undefined : "contact",
  };
}

function clusterOf(voters: number, votersHeard: number, leaderId: number | null): ClusterResponse {
  const members = Array.from({ length: voters }, (_, at) => member(at + 1, at < votersHeard));
  const needed = Math.floor(voters / 2) + 1;
  return {
    nodeId: 1,
    clusterId: "c",
    term: 1,
    leaderId,
    needed,
    voters,
    votersHeard,
    verdict: clusterVerdict({ members, leaderId, needed }, true),
    members,
    upgrade: null,
    findings: [],
    lastEventId: 0,
  };
}

test("A write that a proxy has refused was not done, but one that it has lost may have been", () => {
  const outcomes = [413, 502, 504].map((status) => proxyError(status, "PUT").outcome);
  assert.deepEqual(outcomes, ["not_applied", "unknown", "unknown"]);
  assert.match(proxyError(413, "PUT").message, /client_max_body_size/u);
});

test("the verdict says who may fail, and never guesses", () => {
  const world = { trend: [], events: [], heardMs: 0, isLost: false, refusal: undefined };
  const verdict = (cluster: ClusterResponse | undefined, isLost = false) => {
    const { headline, detail } = verdictOf({ ...world, cluster, isLost }, 5_000);
    return `${headline} ${detail}`;
  };
  assert.match(verdict(clusterOf(5, 5, 2)), /^Healthy\. Node 2 leads\. Any two nodes may fail/u);
  assert.match(verdict(clusterOf(3, 2, 2)), /If another node fails, writes stop/u);
  assert.match(verdict(clusterOf(5, 2, 2)), /Node 2 leads/u);
  assert.match(verdict(clusterOf(3, 2, null)), /^Electing/u);
  const lost = verdict(clusterOf(3, 2, 3));
  assert.match(lost, /^Node 3 was the leader and does not answer\. Electing/u);
  assert.doesNotMatch(lost, /leads/u);
  assert.match(verdict(clusterOf(3, 1, null)), /^No quorum.*not lost|^No quorum.*is lost/u);
  assert.match(verdict(clusterOf(3, 3, 1), true), /lost node 1\. What you see is 5 s old/u);
  assert.match(verdict(undefined), /^Asking/u);
  const three = clusterOf(3, 3, 1);
  const fails = (id: number, of: ClusterResponse): string =>
    ifItFails(member(id, id <= of.votersHeard), of);
  assert.match(fails(1, three), /New election/u);
  assert.equal(fails(2, three), "Nothing stops");
  assert.match(fails(2, clusterOf(3, 2, 1)), /Writes wait/u);
  assert.equal(fails(3, clusterOf(3, 2, 1)), "Not heard already");
  assert.match(fails(1, clusterOf(1, 1, 1)), /Everything stops/u);
});

test("The timeline sorts an event by its code, whatever the words of its message", () => {
  const event = { id: 1, time: 0, level: "info", message: "", times: 1, lastTime: 0 } as const;
  const codes = ["link-lost", "dial-failed", "snapshot-saved", "other"];
  assert.deepEqual(
    codes.map((code) => kindOf({ ...event, code, fields: { peer: 2 } })),
    ["link", "link", "snapshot", "other"],
  );
});

test("The page promises nothing while most disks are full, hang or are lost", () => {
  const world = { trend: [], events: [], heardMs: 0, isLost: false, refusal: undefined };
  for (const [obstacle, leaderId, expected] of [
    ["no-room", 1, /^No room/u],
    ["no-commit", 1, /cannot commit/u],
    ["no-commit", null, /cannot commit/u],
    ["majority-lost", null, /may be missing/u],
    ["not-begun", null, /another node/u],
  ] as const) {
    const verdict = { obstacle, usableVoters: 1, mayFail: 0 };
    const cluster = { ...clusterOf(3, leaderId === null ? 1 : 3, leaderId), verdict };
    const { tone, headline, detail } = verdictOf({ ...world, cluster }, 0);
    assert.equal(tone, "bad");
    assert.match(`${headline} ${detail}`, expected);
    assert.doesNotMatch(detail, /may fail|acknowledged is lost/u);
    assert.notEqual(ifItFails(member(1), cluster), "Nothing stops");
  }
});
