/**
 * The thread that sends vouches while the event loop of the node is held. It has its own
 * connections, and knows nothing else: each order contains the finished calls, except for their
 * challenges. It sleeps between orders.
 */
import type { Agent } from "node:http";
import type { Worker } from "node:worker_threads";
import { startThread } from "../../../platform/thread.ts";
import type { PresharedOptions } from "../security/encryption.ts";
import type { OpenCall } from "../security/handshake.ts";

export interface ThreadCall extends OpenCall {
  /** An IP address, so that no name server is needed. */
  readonly host: string;
  readonly port: number;
  readonly encryption: PresharedOptions | undefined;
}

export interface RepeatedCalls<Call> {
  readonly calls: readonly Call[];
  readonly afterMs: number;
  readonly everyMs: number;
  readonly forMs: number;
}

export class VouchThread {
  /** Undefined if the thread could not start. Orders are then dropped. */
  readonly #worker: Worker | undefined;

  constructor(failed: (error: Error) => void) {
    const resourceLimits = { maxYoungGenerationSizeMb: 2 };
    this.#worker = startThread(repeatCalls, { env: {}, resourceLimits }, failed);
  }

  /** Replaces the previous order. */
  order(order: RepeatedCalls<ThreadCall>): void {
    this.#worker?.postMessage(order);
  }

  close(): void {
    void this.#worker?.terminate();
  }
}

/** Runs in the other thread as text, so it cannot use anything else in this file. */
function repeatCalls(load: NodeJS.Require): void {
  const threads: typeof import("node:worker_threads") = load("node:worker_threads");
  const http: typeof import("node:http") = load("node:http");
  const crypto: typeof import("node:crypto") = load("node:crypto");
  /** A lost packet or a busy member holds a call up. A new connection then does no harm. */
  const timeout = 2_000;
  const agents = new Map<boolean, Agent>();
  const challenges = new Map<string, string>();
  /** The members with a request in progress, and the newest call for each. */
  const calling = new Map<string, ThreadCall>();
  let timer: NodeJS.Timeout | undefined;

  threads.parentPort?.on("message", (order: RepeatedCalls<ThreadCall>) => {
    const untilMs = performance.now() + order.forMs;
    const round = (): void => {
      for (const call of order.calls) send(call);
      if (performance.now() + order.everyMs < untilMs) timer = setTimeout(round, order.everyMs);
    };
    clearTimeout(timer);
    if (order.afterMs === 0) round();
    else timer = setTimeout(round, order.afterMs);
  });

  /** A challenge may be stale, and a connection closed. The member then gives another challenge. */
  function send(call: ThreadCall, requestsLeft = 3): void {
    const { host, port, encryption, challengeHeader, proofHeader, secret, proofText } = call;
    const member = `${host} ${port}`;
    const isCalling = calling.has(member);
    calling.set(member, call);
    if (isCalling) return;
    const challenge = challenges.get(member);
    challenges.delete(member);
    const headers = { ...call.headers };
    if (challenge !== undefined) {
      const proof = crypto.createHmac("sha256", secret).update(proofText.join(challenge));
      headers[challengeHeader] = challenge;
      headers[proofHeader] = proof.digest("base64url");
    }
    const isSecure = encryption !== undefined;
    const protocol: Pick<typeof http, "Agent" | "request"> = isSecure ? load("node:https") : http;
    const agent = agents.get(isSecure) ?? new protocol.Agent({ keepAlive: true, noDelay: true });
    agents.set(isSecure, agent);
    const secure = encryption && {
      ...encryption.options,
      pskCallback: () => encryption.key,
      checkServerIdentity: () => undefined,
    };
    const path = challenge === undefined ? call.challengePath : call.path;
    const request = protocol.request({ host, port, path, headers, agent, timeout, ...secure });
    let isVouched = false;
    request.on("response", (answer) => {
      const next = answer.resume().headers[challengeHeader];
      if (typeof next === "string" && /^[\w.-]{1,100}$/.test(next)) challenges.set(member, next);
      isVouched = challenge !== undefined && answer.statusCode === 204;
    });
    request.on("timeout", () => request.destroy());
    // A vouch that does not arrive costs an election at most, and the channels report the cause.
    request.on("error", () => challenges.delete(member));
    const goOn = (): void => {
      const newest = calling.get(member) ?? call;
      calling.delete(member);
      if (newest.path !== call.path) send(newest);
      else if (!isVouched && requestsLeft > 1) send(call, requestsLeft - 1);
    };
    // The agent takes the connection back right after this event.
    request.on("close", () => setImmediate(goOn));
    request.end();
  }
}
