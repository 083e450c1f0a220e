/**
 * Connects the client library to the nodes, with its `fetch` and its clock. The request or the
 * answer may be lost, and the client only sees a broken connection in both cases. A process that
 * has ended refuses connections, and one that ends breaks them.
 *
 * Every event here that lets the library continue wakes the scheduler.
 */

import { BATCH_PATH } from "../../../../clients/contract.ts";
import type { ClientClock, Fetch, FetchInit } from "../../../../clients/index.ts";
import { unlessAborted } from "../../../../clients/transport/aborts.ts";
import type { FetchResponse } from "../../../../clients/transport/http-try.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import { require } from "../checks/violation.ts";
import { type Cluster, clientAddressOf } from "../cluster.ts";
import { between, chance } from "../environment/chance.ts";
import type { SimulatedStream } from "../environment/simulated-stream.ts";
import type { HttpFront } from "../node/http-front.ts";
import type { SimulatedNode } from "../node/node.ts";
import { BatchBody, BatchCounter, type Link } from "./batch-traffic.ts";

const SCHEME = "http://";
const LATENCY_MS_MAX = 2;
/** On a link with losses. Few requests are batches, so their answers are cut more often. */
const CUT_CHANCE = 0.15;
/**
 * Node.js rounds delays down to whole milliseconds, and its timers may fire up to a millisecond
 * early.
 */
const EARLY_MS = 0.5;

/** The body of a response whose end comes later than its beginning. */
type OpenBody = SimulatedStream | BatchBody;

/** Settles the promise that the library awaits. */
interface Pending {
  readonly resolve: (response: FetchResponse) => void;
  readonly reject: (error: Error) => void;
}

export class ClientLinks {
  readonly clock: ClientClock;
  /** The probability that a request or its answer is lost. */
  lossChance = 0;
  readonly #cluster: Cluster;
  readonly #front: HttpFront;
  readonly #random: SeededRandom;
  readonly #batches: BatchCounter;
  readonly #link: Link;

  constructor(cluster: Cluster, front: HttpFront, random: SeededRandom) {
    this.#cluster = cluster;
    this.#front = front;
    this.#random = random;
    const { scheduler, tally } = cluster;
    this.#batches = new BatchCounter(tally);
    this.#link = {
      random,
      tally,
      later: (run) => this.#later(run),
      isCut: () => this.#isLost("answer cut", this.lossChance > 0 ? CUT_CHANCE : 0),
      broken: BROKEN,
    };
    this.clock = {
      now: () => scheduler.nowMs,
      after: (delayMs, run) => {
        const timer = scheduler.after(Math.max(1, Math.trunc(delayMs)) - EARLY_MS, () => {
          scheduler.wake();
          run();
        });
        return () => timer.cancel();
      },
    };
  }

  get endpoints(): readonly string[] {
    return this.#cluster.nodes.map(({ id }) => clientAddressOf(id));
  }

  readonly fetch: Fetch = (url, init) =>
    new Promise((resolve, reject) => {
      const abort = (): void => reject(new DOMException("aborted", "AbortError"));
      init.signal.addEventListener("abort", abort, { once: true });
      const pathAt = url.indexOf("/", SCHEME.length);
      const node = this.#nodeAt(url.slice(SCHEME.length, pathAt));
      if (this.#isLost("request lost")) this.#later(() => reject(BROKEN));
      else this.#send(node, url.slice(pathAt), init, { resolve, reject });
    });

  #send(node: SimulatedNode, target: string, init: FetchInit, pending: Pending): void {
    const { trace } = this.#cluster;
    const { method, headers, body, signal } = init;
    if (trace.keepsLines) trace.line(`${method} ${target} to ${node.id}`);
    if (target === BATCH_PATH) this.#batches.count(body);
    let stream: OpenBody | undefined;
    const gone = (wasSent: boolean): void => {
      this.#cluster.scheduler.wake();
      pending.reject(wasSent ? BROKEN : REFUSED);
      stream?.finish();
    };
    this.#cluster.call(node, gone, (process, settle) => {
      const answered = (): void => {
        // Otherwise the process has ended, and `gone` will be called.
        if (node.process === process) settle();
      };
      const request = { method, target, headers, body };
      const leave = this.#front.serve(process, request, (response, opened) => {
        trace.mix(6, node.id, response.status, 0);
        if (trace.keepsLines) trace.line(`${response.status} from ${node.id}: ${method} ${target}`);
        const batch = BatchBody.of(response, this.#link);
        stream = opened ?? batch;
        if (stream === undefined) answered();
        else {
          stream.onEnd = answered;
          // The client has given up the request, or the process has ended.
          if (signal.aborted || node.process !== process) stream.finish();
        }
        const sent = opened ? streamed(response, opened) : abortable(response, signal);
        this.#answer(batch?.response ?? sent, stream, pending);
      });
      const hangUp = (): void => {
        leave();
        stream?.finish();
      };
      signal.addEventListener("abort", () => this.#later(hangUp), { once: true });
    });
  }

  #answer(response: FetchResponse, stream: OpenBody | undefined, pending: Pending): void {
    const isLost = this.#isLost("answer lost");
    this.#later(() => {
      if (!isLost) {
        pending.resolve(response);
        return;
      }
      pending.reject(BROKEN);
      stream?.finish();
    });
  }

  /** Finds the node with this address. If it was removed, another node gets the request. */
  #nodeAt(address: string): SimulatedNode {
    const { endpoints } = this.#cluster;
    const named = endpoints.find(({ id }) => clientAddressOf(id) === address);
    const node = named ?? endpoints[0];
    require(node !== undefined, () => "a cluster has nodes");
    return node;
  }

  #isLost(what: string, lossChance = this.lossChance): boolean {
    const isLost = chance(this.#random, lossChance);
    if (isLost) this.#cluster.tally.count(`client: ${what}`);
    return isLost;
  }

  #later(run: () => void): void {
    const { scheduler } = this.#cluster;
    scheduler.after(between(this.#random, 0.05, LATENCY_MS_MAX), () => {
      scheduler.wake();
      run();
    });
  }
}

/** As in `fetch`, an abort ends the wait for a body that a killed node never completes. */
function abortable(response: Response, signal: AbortSignal): FetchResponse {
  const { status, headers } = response;
  const read = <Body>(begin: () => Promise<Body>): Promise<Body> =>
    unlessAborted(signal, begin, () => signal.reason);
  const text = () => read(() => response.text());
  const arrayBuffer = () => read(() => response.arrayBuffer());
  return { status, headers, text, arrayBuffer };
}

function streamed({ status, headers }: Response, stream: SimulatedStream): FetchResponse {
  const text = () => Promise.resolve("");
  const arrayBuffer = () => Promise.resolve(new ArrayBuffer(0));
  return { status, headers, text, arrayBuffer, body: { getReader: () => stream } };
}

/**
 * The errors are like those of Node's fetch. They are shared, because a stack trace for each would
 * take time and say nothing.
 */
const REFUSED = connectionError("ECONNREFUSED");
const BROKEN = connectionError("ECONNRESET");

function connectionError(code: string): TypeError {
  return new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code }) });
}
