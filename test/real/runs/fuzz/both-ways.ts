/**
 * Sends the same bytes to a client port twice. A connection is served directly until its first
 * unusual request, and by node:http from then on, and both must give the same answers.
 */
import { createServer, type IncomingMessage } from "node:http";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ConnectionOptions } from "node:tls";
import type { SeededRandom } from "../../../../raft/index.ts";
import { exchange } from "./exchange.ts";

/** A node only serves this through node:http. */
const UNUSUAL = Buffer.from("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
const HTTP_STATUS = /HTTP\/1\.1 (\d{3})/gu;

/** Returns what differs. */
export async function differenceOfWays(
  random: SeededRandom,
  port: number,
  bytes: Buffer,
  secure?: ConnectionOptions,
): Promise<string | undefined> {
  const direct = statusesIn(await exchange(random, port, bytes, secure));
  const all = await exchange(random, port, Buffer.concat([UNUSUAL, bytes]), secure);
  const ordinary = statusesIn(all).slice(1);
  if (await areAlike(bytes, direct, ordinary)) return undefined;
  return `answers ${direct} and ${ordinary} to ${JSON.stringify(bytes.toString("latin1"))}`;
}

/**
 * Either connection may end early, because bytes that are not HTTP can cost earlier requests their
 * answers. A busy node may also refuse any request. And a route that needs no body answers without
 * waiting for it, so a request with a broken body gets that answer or 400, whichever comes first.
 */
export async function areAlike(
  bytes: Buffer,
  direct: readonly number[],
  ordinary: readonly number[],
): Promise<boolean> {
  const at = direct.findIndex((status, place) => (ordinary[place] ?? status) !== status);
  if (at === -1 || [...direct, ...ordinary].some((status) => status >= 500)) return true;
  if (direct[at] !== 400 && ordinary[at] !== 400) return false;
  const answered = direct.slice(0, at).filter((status) => status >= 200).length;
  return (await requestsIn(bytes))[answered]?.complete === false;
}

/** Returns the requests whose heads node:http finds in the bytes. */
async function requestsIn(bytes: Buffer): Promise<readonly IncomingMessage[]> {
  const requests: IncomingMessage[] = [];
  const server = createServer({ requireHostHeader: false, maxHeaderSize: bytes.length + 1 });
  for (const event of ["request", "checkContinue", "checkExpectation"]) {
    server.on(event, (request: IncomingMessage) => requests.push(request.resume()));
  }
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  server.emit("connection", socket);
  socket.push(bytes);
  await nextTurn();
  socket.destroy();
  return requests;
}

function statusesIn(received: string): readonly number[] {
  return Array.from(received.matchAll(HTTP_STATUS), ([, status]) => Number(status));
}
