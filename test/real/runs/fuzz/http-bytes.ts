/**
 * Invalid and partly valid requests for the client port. None of them may change the store: reads
 * are damaged anywhere, and writes are complete except for one error that a node must detect.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { damage, pick, randomBytes } from "./damage.ts";

const READS = ["GET", "GET", "GET", "HEAD", "OPTIONS", "TRACE", "get", "PRI", "CONNECT"];
const TARGETS = [
  "/v1/kv/seed/1",
  "/v1/kv/seed/large",
  "/v1/kv/seed/large?raw",
  "/v1/kv?prefix=seed/&limit=7",
  "/v1/kv?prefix=&keys=true&consistency=stale",
  "/v1/kv?cursor=AQAAAWE",
  "/v1/kv/seed/1?minRevision=9007199254740991",
  "/v1/kv/%00%FF/../..//%2e",
  "/v1/kv/%",
  "/v1/status",
  "/readyz",
  "http://localhost/v1/kv/seed/2",
  "/raft/challenge",
  "*",
  "//",
];
const HEADERS = [
  "Host: evil.example",
  "Host: ",
  "Content-Length: 5",
  "Content-Length: -1",
  "Transfer-Encoding: chunked",
  "Expect: 100-continue",
  "Connection: close, upgrade",
  "Upgrade: h2c",
  "Range: bytes=0-1",
  "Accept: application/octet-stream",
  'If-None-Match: "1", W/"2"',
  "Origin: null",
  "__proto__: x",
  "X: a\r\n folded",
  `X: ${"a".repeat(9_000)}`,
];

function damagedRead(random: SeededRandom): string {
  const lines = [`${pick(random, READS)} ${pick(random, TARGETS)} HTTP/1.${random.below(3)}`];
  if (random.below(10) > 0) lines.push("Host: localhost");
  for (let count = random.below(4); count > 0; count -= 1) lines.push(pick(random, HEADERS));
  const request = `${lines.join("\r\n")}\r\n\r\n`;
  return random.below(2) === 0 ? request : damage(random, request);
}

const PUT = "PUT /v1/kv/fuzz HTTP/1.1\r\nHost: localhost\r\n";
const VALUE = "Content-Length: 5\r\n\r\nvalue";
const CHUNKED = "5\r\nvalue\r\n0\r\n\r\n";

/**
 * Each of these would be a valid write without its single error. Those at the end go through the
 * log.
 */
const FLAWED_WRITES = [
  `${PUT}\r\n`,
  `PUT /v1/kv/fuzz HTTP/1.1\r\nHost: evil.example\r\n${VALUE}`,
  `PUT /v1/kv/fuzz HTTP/1.1\r\n${VALUE}`,
  `PUT /v1/kv/%zz HTTP/1.1\r\nHost: localhost\r\n${VALUE}`,
  `PUT /v1/kv/${"k".repeat(9_000)} HTTP/1.1\r\nHost: localhost\r\n${VALUE}`,
  `PUT /v1/kv/fuzz?ttl=1 HTTP/1.1\r\nHost: localhost\r\n${VALUE}`,
  `${PUT}Origin: http://evil.example\r\n${VALUE}`,
  `${PUT}Content-Encoding: gzip\r\n${VALUE}`,
  `${PUT}Content-Type: application/json\r\n${VALUE}`,
  `${PUT}Expect: cake\r\n${VALUE}`,
  `${PUT}Session: a;b;c\r\n${VALUE}`,
  `${PUT}If-Match: 1\r\n${VALUE}`,
  `${PUT}Content-Length: 4\r\n${VALUE}`,
  `${PUT}Transfer-Encoding: chunked\r\n${VALUE}`,
  `${PUT}Transfer-Encoding: gzip, chunked\r\n\r\n${CHUNKED}`,
  `${PUT}Transfer-Encoding: chunked\r\n\r\nzz${CHUNKED}`,
  `${PUT}Content-Length: 99999999\r\n\r\nvalue`,
  "DELETE /v1/kv/seed/1 HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
  'POST /v1/sessions HTTP/1.1\r\nHost: localhost\r\nContent-Length: 11\r\n\r\n{"ttlMs":1}',
  `${PUT}Session: s-1-1;1;1\r\n${VALUE}`,
  `${PUT}If-Match: "9007199254740990"\r\n${VALUE}`,
  "DELETE /v1/kv/absent HTTP/1.1\r\nHost: localhost\r\n\r\n",
] as const;

/**
 * The rest of these requests never arrives. They must be the last ones on a connection, so that no
 * other bytes complete them.
 */
const UNFINISHED_WRITES = [
  `${PUT}Content-Length: 6\r\n\r\nvalue`,
  `${PUT}Transfer-Encoding: chunked\r\n\r\n5\r\nvalue\r\n`,
  "DELETE /v1/kv/seed/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 6\r\n\r\nvalue",
] as const;

/** Returns all bytes for one connection. */
export function httpBytes(random: SeededRandom): Buffer {
  if (random.below(10) === 0) return randomBytes(random, 2_000);
  const isReading = random.below(2) === 0;
  const requests = Array.from({ length: 1 + random.below(random.below(8) === 0 ? 60 : 3) }, () =>
    isReading ? damagedRead(random) : pick(random, FLAWED_WRITES),
  );
  if (!isReading && random.below(4) === 0) requests.push(pick(random, UNFINISHED_WRITES));
  return Buffer.from(requests.join(""), "latin1");
}
