/**
 * Common behaviour of all answers on the client port, from handlers, the gate and the adapter. It
 * is implemented where node:http begins and ends an answer, so that it always applies.
 */
import {
  type IncomingMessage,
  type OutgoingHttpHeader,
  type OutgoingHttpHeaders,
  ServerResponse,
} from "node:http";
import type { Socket } from "node:net";
import { assert, type Clock } from "../../../../raft/index.ts";
import type { RequestMeter, RequestMeters } from "../../insight/index.ts";
import type { Connections } from "../admission/connections.ts";
import type { Origins } from "../admission/origins.ts";
import { routeOf, WATCH_PATH } from "../request/target.ts";
import type { NodeHeaders } from "./node-headers.ts";

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[];

export interface ResponseParts {
  readonly node: NodeHeaders;
  readonly origins: Origins;
  readonly connections: Connections;
  readonly requests: RequestMeters;
  readonly clock: Pick<Clock, "now">;
}

/** Adds headers to answers, and reports their beginning, end and duration. */
export function clientResponse({
  node,
  origins,
  connections,
  requests,
  clock,
}: ResponseParts): typeof ServerResponse<IncomingMessage> {
  return class ClientResponse extends ServerResponse {
    #begunMs = 0;
    #meter: RequestMeter | undefined;

    override writeHead(status: number, given?: string | Headers, more?: Headers): this {
      assert(
        typeof given !== "string" && !Array.isArray(given) && more === undefined,
        "one object",
      );
      const headers = given ?? {};
      node.addTo(headers);
      origins.addTo(headers, this.req.headers.origin);
      const { url = "/", method = "GET" } = this.req;
      const route = routeOf(url);
      const meter = requests.meterOf(route, method);
      meter.answered(status);
      // The duration of a watch depends on its client, so it is not measured.
      if (route !== WATCH_PATH) this.#meter = meter;
      return super.writeHead(status, headers);
    }

    override assignSocket(socket: Socket): void {
      super.assignSocket(socket);
      this.#begunMs = clock.now();
      connections.begin(socket);
    }

    override detachSocket(socket: Socket): void {
      super.detachSocket(socket);
      this.#meter?.seconds.observe((clock.now() - this.#begunMs) / 1000);
      connections.end(socket);
    }
  };
}
