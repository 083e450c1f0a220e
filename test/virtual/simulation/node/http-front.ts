/**
 * The production HTTP application in front of each simulated process. It handles requests as the
 * client library sends them, without sockets. Only the work of node:http is left out.
 */
import type { Body } from "../../../../clients/transport/http-try.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import {
  type App,
  answerFetch,
  createApp,
  NodeHeaders,
} from "../../../../server/api/http/index.ts";
import { Violation } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { fork } from "../environment/chance.ts";
import { SimulatedStream } from "../environment/simulated-stream.ts";
import type { Process } from "./node-parts.ts";
import { ProcessGateway, WakingClock } from "./process-gateway.ts";

export interface ArrivingRequest {
  readonly method: string;
  /** The path and the query, as sent. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Body | null;
}

/** `stream` is the body of a response that has no end. */
type Answer = (response: Response, stream: SimulatedStream | undefined) => void;

interface Served {
  readonly app: App;
  readonly node: NodeHeaders;
}

export class HttpFront {
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #served = new WeakMap<Process, Served>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, "session ids");
  }

  /**
   * Handles a request, and must be called inside the process. `answer` is called from a promise,
   * unless the process ends before. Returns a function to call when the client disconnects.
   */
  serve(process: Process, request: ArrivingRequest, answer: Answer): () => void {
    const { scheduler } = this.#cluster;
    const { app, node } = this.#of(process);
    const { method, target, headers, body } = request;
    const connection = new AbortController();
    let stream: SimulatedStream | undefined;
    answerFetch(app, node, new Request(`http://node${target}`, { method, headers, body }), {
      target,
      signal: connection.signal,
      openStream: (sent, events) => {
        stream = new SimulatedStream(scheduler, process, events);
        return { response: new Response(null, { headers: sent }), sink: stream.sink };
      },
    }).then(
      (response) => answer(response, stream),
      (error) => scheduler.fail(error),
    );
    scheduler.wake();
    return () => process.clock.deliver(() => connection.abort());
  }

  /** Creates the application for the first request, because most processes get none. */
  #of(process: Process): Served {
    const known = this.#served.get(process);
    if (known !== undefined) return known;
    const { scheduler } = this.#cluster;
    const logger = {
      error: (fields: object, message: string): void => {
        scheduler.fail(new Violation(`${message} ${JSON.stringify(fields)}`, "crash"));
      },
    };
    const gateway = new ProcessGateway(this.#cluster, process, this.#random);
    const clock = new WakingClock(process.clock, () => scheduler.wake());
    const app = createApp({ gateway, clock, logger, version: "simulated" });
    const node = new NodeHeaders(process.storage.identity, () => process.machine.revision);
    const served = { app, node };
    this.#served.set(process, served);
    return served;
  }
}
