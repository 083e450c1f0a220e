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
import type { Connections } from "../admission/connections.ts";
import type { Origins } from "../admission/origins.ts";
import { RequestRecord, type RequestRecords } from "../request/request-record.ts";
import type { NodeHeaders } from "./node-headers.ts";

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[];

export interface ResponseParts {
  readonly node: NodeHeaders;
  readonly origins: Origins;
  readonly connections: Connections;
  readonly requests: RequestRecords;
  readonly clock: Pick<Clock, "now">;
}

/** Hono answers HEAD with a copy of the headers, whose names are in lower case. */
function capitalized(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  const spell = (name: string): string =>
    name.replace(/^et(?=ag$)|^www|\b[a-z]/gu, (letters) => letters.toUpperCase());
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [spell(name), value]));
}

/** Adds headers to answers, and reports their beginning and end. */
export function clientResponse({
  node,
  origins,
  connections,
  requests,
  clock,
}: ResponseParts): typeof ServerResponse<IncomingMessage> {
  return class ClientResponse extends ServerResponse {
    #record: RequestRecord | undefined;

    /** It begins when the gate has normalised the target, or has refused the request. */
    get record(): RequestRecord {
      const { url = "/", method = "GET", socket } = this.req;
      this.#record ??= new RequestRecord(
        requests,
        requests.clientOf(socket),
        method,
        url,
        clock.now(),
      );
      return this.#record;
    }

    override writeHead(status: number, given?: string | Headers, more?: Headers): this {
      assert(
        typeof given !== "string" && !Array.isArray(given) && more === undefined,
        "one object",
      );
      const headers = this.req.method === "HEAD" ? capitalized(given ?? {}) : (given ?? {});
      node.addTo(headers);
      origins.addTo(headers, this.req.headers.origin);
      this.record.answered(status);
      return super.writeHead(status, headers);
    }

    override assignSocket(socket: Socket): void {
      super.assignSocket(socket);
      connections.begin(socket);
    }

    override detachSocket(socket: Socket): void {
      super.detachSocket(socket);
      connections.end(socket);
    }
  };
}
