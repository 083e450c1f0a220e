/**
 * Finds ports for servers that will be killed and started again. Port 0 is not suitable: the system
 * then chooses from the range for outgoing connections. While the server is stopped, an outgoing
 * connection may take such a port. A peer on this machine that dials the stopped server may even
 * connect to itself, and so keep the port from the server.
 *
 * A process takes its ports from blocks. It claims a block by listening on the first port of the
 * block as long as it runs. So no other run on this machine gets a port that is free only because
 * its server is restarting.
 */
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:net";

const HOST = "127.0.0.1";
/** Above all ports that `fetch` blocks ("bad port"), the highest of which is 10080. */
export const PORT_MIN = 10_081;
/** The default if the system does not tell its range of ports for outgoing connections. */
const OUTGOING_PORT_MIN = 32_768;
const BLOCK_PORTS = 512;
/**
 * The rest of a block is left for `raft-kv dev`, whose nodes also listen 200 to 300 above their
 * client ports.
 */
const GIVEN_PORTS = 200;
const ATTEMPTS_MAX = 1000;

/** The unused ports of the blocks claimed so far. */
const claimed: number[] = [];

export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = claimed.shift() ?? (await claimBlock());
    const server = await listen(port);
    if (server === undefined) continue;
    await new Promise((resolve) => server.close(resolve));
    ports.push(port);
  }
  return ports;
}

/** Claims a block. Returns its first usable port, and adds the others to `claimed`. */
async function claimBlock(): Promise<number> {
  const limit = Math.max(outgoingPortMin(), PORT_MIN + 10 * BLOCK_PORTS);
  const blocks = Math.floor((limit - PORT_MIN) / BLOCK_PORTS);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const start = PORT_MIN + BLOCK_PORTS * randomInt(blocks);
    const claim = await listen(start);
    if (claim === undefined) continue;
    claim.unref();
    for (let offset = 2; offset < GIVEN_PORTS; offset += 1) claimed.push(start + offset);
    return start + 1;
  }
  throw new Error(`no free ports below ${limit}`);
}

function outgoingPortMin(): number {
  try {
    const [first = ""] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8").split("\t");
    return Number.parseInt(first, 10) || OUTGOING_PORT_MIN;
  } catch {
    return OUTGOING_PORT_MIN;
  }
}

/** Resolves with undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(undefined));
    server.listen({ host: HOST, port, exclusive: true }, () => resolve(server));
  });
}
