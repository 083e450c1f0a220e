/**
 * Invalid and partly valid calls for the peer port: from strangers, from neighbours without the
 * secret, and from a caller that has the secret but then sends nonsense.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { NOT_FROM_A_PAGE } from "../../../../server/replica/peer/inbound/pages.ts";
import {
  type Handshake,
  handshakeHeaders,
} from "../../../../server/replica/peer/security/handshake.ts";
import { CALL, provenCall } from "../../../../server/replica/peer/testing/proven-call.ts";
import type { CallLine, Headers } from "../../../../server/replica/peer/wire.ts";
import { damage, pick, randomBytes } from "./damage.ts";

/** The information that an insider has about the cluster. */
export interface Insider {
  readonly secret: string;
  readonly clusterId: string;
  /** The incarnations by id, from 1 on. */
  readonly incarnations: readonly number[];
}

const LINES: readonly CallLine[] = [
  { method: "GET", path: "/raft/challenge" },
  { method: "GET", path: "/raft/stream?channel=control" },
  { method: "GET", path: "/raft/stream?channel=entries" },
  { method: "POST", path: "/raft/messages" },
  { method: "POST", path: "/raft/snapshot" },
];
const NONSENSE_BYTES_MAX = 3_000;

/**
 * Returns all bytes for one connection to member `to`. There are none if the node gives no
 * challenge.
 */
export async function peerBytes(
  random: SeededRandom,
  port: number,
  to: number,
  insider: Insider,
): Promise<Buffer> {
  const line = pick(random, LINES);
  const nonsense = randomBytes(random, NONSENSE_BYTES_MAX);
  switch (random.below(5)) {
    case 0:
      return nonsense;
    case 1: {
      const headers = handshakeHeaders({ ...CALL, challenge: "1.a.b" });
      return Buffer.from(damage(random, headOf(line, headers, nonsense)), "latin1");
    }
    default: {
      const secret = random.below(3) === 0 ? "a guess" : insider.secret;
      const proven = provenCall(port, line, callTo(random, to, insider), secret);
      // A node with many unknown callers closes some of their connections.
      const call = await proven.catch(() => undefined);
      if (call === undefined) return Buffer.alloc(0);
      return Buffer.concat([Buffer.from(headOf(line, call.headers, nonsense)), nonsense]);
    }
  }
}

/** Returns a handshake in the name of another member, which may have an error. */
function callTo(random: SeededRandom, to: number, insider: Insider): Partial<Handshake> {
  const { clusterId, incarnations } = insider;
  const from = 1 + ((to + random.below(incarnations.length - 1)) % incarnations.length);
  const right = {
    clusterId,
    from,
    fromIncarnation: incarnations[from - 1] ?? 0,
    to,
    toIncarnation: incarnations[to - 1] ?? 0,
  };
  const wrongs = [{}, {}, { clusterId: "x" }, { from: 9 }, { fromIncarnation: 7 }, { to: from }];
  return { ...right, ...pick(random, wrongs) };
}

function headOf({ method, path }: CallLine, headers: Headers, body: Buffer): string {
  const framing: Headers =
    method === "POST"
      ? { "content-length": String(body.length) }
      : { connection: "Upgrade", upgrade: "raft-kv" };
  const all = Object.entries({ host: "127.0.0.1", ...NOT_FROM_A_PAGE, ...framing, ...headers });
  const lines = all.map(([name, value]) => `${name}: ${value}\r\n`);
  return `${method} ${path} HTTP/1.1\r\n${lines.join("")}\r\n`;
}
