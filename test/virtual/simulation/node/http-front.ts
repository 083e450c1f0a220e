/**
 * The production HTTP application in front of each simulated process. It handles requests as the
 * client library sends them, without sockets. Only the work of node:http is left out.
 */
import type { Body } from "../../../../clients/transport/http-try.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import {
  type App,
  createApp,
  NodeHeaders,
  type RequestView,
  toResponse,
} from "../../../../server/api/http/index.ts";
import type {
  OpenedStream,
  StreamEvents,
} from "../../../../server/api/http/request/request-view.ts";
import { Violation } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { fork } from "../environment/chance.ts";
import type { Scheduler } from "../environment/scheduler.ts";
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
    const simulated = new SimulatedRequest(request, scheduler, process);
    const answering = app.answer(simulated);
    simulated.arrive();
    void Promise.resolve(answering).then((whole) => {
      node.addTo(whole.headers);
      answer(toResponse(whole), simulated.stream);
    });
    scheduler.wake();
    return () => process.clock.deliver(() => simulated.leave());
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

/** A request whose body arrives as soon as the handler has returned. */
class SimulatedRequest implements RequestView {
  readonly method: string;
  readonly target: string;
  readonly awaitsContinue = false;
  readonly remoteAddress = undefined;
  stream: SimulatedStream | undefined;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #body: Body | null;
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  #done: ((body: Buffer) => void) | undefined;
  #hasLeft = false;
  #whenGone: ((who: "client") => void) | undefined;

  constructor(
    { method, target, headers, body }: ArrivingRequest,
    scheduler: Scheduler,
    process: Process,
  ) {
    this.method = method;
    this.target = target;
    this.#headers = headers;
    this.#body = body;
    this.#scheduler = scheduler;
    this.#process = process;
  }

  header(name: string): string | undefined {
    return this.#headers[name];
  }

  body(_bytesMax: number, done: (body: Buffer) => void): void {
    this.#done = done;
  }

  whenGone(run: (who: "client") => void): void {
    if (this.#hasLeft) run("client");
    else this.#whenGone = run;
  }

  openStream(headers: Record<string, string>, events: StreamEvents): OpenedStream {
    const stream = new SimulatedStream(this.#scheduler, this.#process, events);
    this.stream = stream;
    return { answer: { status: 200, headers: { ...headers }, body: null }, sink: stream.sink };
  }

  arrive(): void {
    this.#done?.(this.#body === null ? Buffer.alloc(0) : Buffer.from(this.#body));
  }

  leave(): void {
    this.#hasLeft = true;
    const whenGone = this.#whenGone;
    this.#whenGone = undefined;
    whenGone?.("client");
  }
}
