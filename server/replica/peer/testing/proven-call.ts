/** Makes calls to a node as another member would, with values that a test can change. */
import { request } from "node:http";
import { CHALLENGE_PATH } from "../outbound/member-calls.ts";
import {
  CallProof,
  CHALLENGE_HEADER,
  type Handshake,
  handshakeHeaders,
} from "../security/handshake.ts";
import type { SessionKeys } from "../security/seal.ts";
import type { CallLine, Headers } from "../wire.ts";
import { SECRET } from "./loopback.ts";

export const CALL: Handshake = {
  clusterId: "loopback",
  from: 1,
  fromIncarnation: 101,
  fromAddress: "first:7001",
  configurationIndex: 0,
  fresh: false,
  to: 2,
  toIncarnation: 102,
  challenge: "",
  nonce: "a-nonce-of-a-test",
};

function challengeOf(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    // A kept connection never proves the secret, so the node would close it at some later request.
    const options = { port, host: "127.0.0.1", path: CHALLENGE_PATH, agent: false };
    const asking = request(options, (answer) => {
      answer.resume();
      resolve(String(answer.headers[CHALLENGE_HEADER]));
    });
    asking.on("error", reject);
    asking.end();
  });
}

/** Returns the headers that prove the caller's identity, and the keys for the data after them. */
export async function provenCall(
  port: number,
  line: CallLine,
  change: Partial<Handshake> = {},
  secret = SECRET,
): Promise<{ readonly headers: Headers; readonly keys: SessionKeys }> {
  const challenge = await challengeOf(port);
  const headers = handshakeHeaders({ ...CALL, challenge, ...change });
  const proof = new CallProof(secret, line, headers);
  return { headers: proof.proven(headers), keys: proof.keys };
}
