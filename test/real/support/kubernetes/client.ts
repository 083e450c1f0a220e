/** A client for the API of Kubernetes, for the requests that the run needs. */
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import * as z from "zod";
import { until } from "../../../../loadtest/processes/until.ts";

const LIMIT_MS = 60_000;

export interface KubernetesAnswer {
  readonly status: number;
  readonly body: unknown;
}

const objectSchema = z.looseObject({
  metadata: z.looseObject({
    name: z.string().default(""),
    resourceVersion: z.string(),
  }),
});

export type KubernetesObject = z.infer<typeof objectSchema>;

const eventSchema = z.object({
  type: z.enum(["ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR"]),
  object: z.unknown(),
});

const listSchema = z.looseObject({
  metadata: z.looseObject({ resourceVersion: z.string(), continue: z.string().default("") }),
  items: z.array(objectSchema),
});

export type KubernetesList = z.infer<typeof listSchema>;

export interface KubernetesEvent {
  /** A bookmark only says which revision the watch has reached. */
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK";
  readonly object: KubernetesObject;
}

export class KubernetesClient {
  readonly #port: number;
  readonly #token: string;
  readonly #agent: Agent;

  /** `certificate` is the one that the API server has created. */
  constructor(port: number, token: string, certificate: Buffer) {
    this.#port = port;
    this.#token = token;
    this.#agent = new Agent({ keepAlive: true, ca: certificate });
  }

  async isReady(): Promise<boolean> {
    try {
      return (await this.request("GET", "/readyz")).status === 200;
    } catch {
      return false;
    }
  }

  async request(method: string, path: string, body?: object): Promise<KubernetesAnswer> {
    const response = await this.#send(method, path, body);
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(Buffer.from(chunk));
    const text = Buffer.concat(chunks).toString();
    const isJson = response.headers["content-type"]?.includes("json") === true;
    return { status: response.statusCode ?? 0, body: isJson ? JSON.parse(text) : text };
  }

  async list(path: string): Promise<KubernetesList> {
    // The API server answers 429 while it fills its cache for a kind of resource.
    const what = `${path} is served`;
    const { status, body } = await until({ what, limitMs: LIMIT_MS, everyMs: 200 }, async () => {
      const answer = await this.request("GET", path);
      return answer.status === 429 ? undefined : answer;
    });
    if (status !== 200) throw new Error(`${path}: ${status} ${JSON.stringify(body)}`);
    return listSchema.parse(body);
  }

  /** Yields the changes after a revision until the server ends the watch, or `signal` does. */
  async *watch(path: string, after: string, signal: AbortSignal): AsyncGenerator<KubernetesEvent> {
    const query = `?watch=1&allowWatchBookmarks=true&resourceVersion=${after}`;
    const response = await this.#send("GET", path + query, undefined, signal);
    let rest = "";
    response.setEncoding("utf8");
    for await (const chunk of response) {
      const lines = (rest + String(chunk)).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const { type, object } = eventSchema.parse(JSON.parse(line));
        if (type === "ERROR") throw new Error(`a watch got ${JSON.stringify(object)}`);
        yield { type, object: objectSchema.parse(object) };
      }
    }
  }

  #send(
    method: string,
    path: string,
    body?: object,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    const text = body === undefined ? undefined : JSON.stringify(body);
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    return new Promise((resolve, reject) => {
      const sent = request(
        {
          host: "127.0.0.1",
          port: this.#port,
          method,
          path,
          agent: this.#agent,
          headers: { authorization: `Bearer ${this.#token}`, "content-type": type },
          ...(signal === undefined ? { timeout: LIMIT_MS } : { signal }),
        },
        resolve,
      );
      // Node adds no length to a DELETE.
      if (text !== undefined) sent.setHeader("content-length", Buffer.byteLength(text));
      sent.once("timeout", () => sent.destroy(new Error(`no answer in ${LIMIT_MS} ms`)));
      sent.once("error", reject);
      sent.end(text);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}
