import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../testing/fake-clock.ts";
import type { Fetch } from "../transport/http-try.ts";
import { diagnose, withoutAttempt } from "./diagnosis.ts";

type Answer = { readonly status: number; readonly headers?: object; readonly text?: string };

/** For each address, an answer or the error code with which a connection fails. */
function world(places: Readonly<Record<string, Answer | string>>): Fetch {
  return async (url) => {
    const place = places[new URL(url).origin] ?? "ECONNREFUSED";
    if (typeof place === "string") {
      const cause = Object.assign(new Error(place), { code: place });
      throw new TypeError("fetch failed", { cause });
    }
    return new Response(place.text ?? "", { status: place.status, headers: { ...place.headers } });
  };
}

const PLAIN = "http://h:1";
const SECURE = "https://h:1";

const CASES: readonly {
  readonly what: string;
  readonly at: string;
  readonly places: Readonly<Record<string, Answer | string>>;
  readonly sentence: string | undefined;
}[] = [
  {
    what: "a node, whatever it answers",
    at: PLAIN,
    places: { [PLAIN]: { status: 503, headers: { "X-Raft-Kv-Cluster": "c" } } },
    sentence: undefined,
  },
  {
    what: "the port for peers",
    at: PLAIN,
    places: { [PLAIN]: { status: 403, headers: { "X-Raft-Refusal": "NOT_FOR_PAGES" } } },
    sentence: "http://h:1 is the peer port of a node; clients use another port",
  },
  {
    what: "another service that names itself",
    at: PLAIN,
    places: { [PLAIN]: { status: 404, headers: { Server: "nginx" } } },
    sentence: "http://h:1 is not a raft-kv node, but nginx",
  },
  {
    what: "another protocol",
    at: PLAIN,
    places: { [PLAIN]: "HPE_INVALID_CONSTANT" },
    sentence: "http://h:1 is not a raft-kv node: it does not speak HTTP",
  },
  {
    what: "a port for TLS that explains itself",
    at: PLAIN,
    places: { [PLAIN]: { status: 400, text: "plain HTTP request was sent to HTTPS port" } },
    sentence: "http://h:1 speaks TLS: use https://h:1",
  },
  {
    what: "a port for TLS that hangs up",
    at: PLAIN,
    places: { [PLAIN]: "UND_ERR_SOCKET", [SECURE]: "DEPTH_ZERO_SELF_SIGNED_CERT" },
    sentence: "http://h:1 speaks TLS: use https://h:1",
  },
  {
    what: "something that hangs up on everybody",
    at: PLAIN,
    places: { [PLAIN]: "UND_ERR_SOCKET", [SECURE]: "UND_ERR_SOCKET" },
    sentence: undefined,
  },
  {
    what: "a port without TLS",
    at: SECURE,
    places: { [SECURE]: "ERR_SSL_WRONG_VERSION_NUMBER" },
    sentence: "https://h:1 does not speak TLS: use http://h:1",
  },
  {
    what: "a certificate of an authority that nobody named",
    at: SECURE,
    places: { [SECURE]: "SELF_SIGNED_CERT_IN_CHAIN" },
    sentence:
      "this program does not trust the CA of the certificate of https://h:1: " +
      "set NODE_EXTRA_CA_CERTS to its file",
  },
  {
    what: "a certificate that has ended",
    at: SECURE,
    places: { [SECURE]: "CERT_HAS_EXPIRED" },
    sentence: "the certificate of https://h:1 has expired: renew the file in --tls-cert there",
  },
];

for (const { what, at, places, sentence } of CASES) {
  test(`an address is told by how it answers: ${what}`, async () => {
    const ports = { fetch: world(places), clock: new FakeClock() };
    assert.deepEqual(await diagnose([at], ports), sentence === undefined ? [] : [sentence]);
  });
}

test("a certificate for other names tells them", async () => {
  const cert = { subjectaltname: "DNS:a.example" };
  const cause = Object.assign(new Error("x"), { code: "ERR_TLS_CERT_ALTNAME_INVALID", cert });
  const fetch: Fetch = () => Promise.reject(new TypeError("fetch failed", { cause }));
  assert.deepEqual(await diagnose([SECURE], { fetch, clock: new FakeClock() }), [
    "the certificate of https://h:1 is for DNS:a.example: use one of these names, or create another certificate",
  ]);
});

test("when nobody is there at all, one sentence says how to start a cluster on this machine", async () => {
  const ports = { fetch: world({}), clock: new FakeClock() };
  assert.deepEqual(await diagnose(["http://127.0.0.1:1", "http://[::1]:2"], ports), [
    "no node is running there; `raft-kv dev` starts three on this machine",
  ]);
  assert.deepEqual(await diagnose(["http://127.0.0.1:1", "http://h:2"], ports), [
    "no node is running there",
  ]);
  assert.deepEqual(await diagnose(["http://localhost"], ports), [
    "no node is running there: this is port 80; add the node's port, such as localhost:8001",
  ]);
});

test("an address is named once when its node does not answer", () => {
  const message = "no answer within 1000 ms: http://h:1: no answer in 1279 ms";
  assert.equal(withoutAttempt(message), "no answer within 1000 ms");
  const refused = "no answer within 1000 ms: http://h:1: other side closed";
  assert.equal(withoutAttempt(refused), refused);
});

test("a stranger whose answer never ends is not waited for, and its connection is given up", async () => {
  const clock = new FakeClock();
  const signals: AbortSignal[] = [];
  const fetch: Fetch = async (_url, { signal }) => {
    signals.push(signal);
    const body = new ReadableStream({
      start: (stream) => signal.addEventListener("abort", () => stream.error(signal.reason)),
    });
    return new Response(body, { status: signals.length === 1 ? 400 : 200 });
  };
  for (const _status of [400, 200]) {
    const sentences = await clock.settle(diagnose([PLAIN], { fetch, clock }));
    assert.deepEqual(sentences, ["http://h:1 is not a raft-kv node"]);
  }
  assert.ok(clock.now() <= 1_000);
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true, true],
  );
});
