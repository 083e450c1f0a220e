/**
 * The connection between a second terminal and a running supervisor: one line of JSON in each
 * direction, on this machine. Each request contains the secret of `control-file.ts`, so that other
 * users and web pages cannot stop a node.
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { connect, createServer, type Server, type Socket } from "node:net";
import * as z from "zod";
import { parseJson } from "../../platform/json.ts";
import { readControlFile, removeControlFile, writeControlFile } from "./control-file.ts";

export const CONTROL_ACTIONS = ["list", "start", "stop", "kill"] as const;
export type ControlAction = (typeof CONTROL_ACTIONS)[number];

export interface ControlRequest {
  readonly action: ControlAction;
  /** Undefined for `list`. */
  readonly node: string | undefined;
}

export interface ControlAnswer {
  readonly ok: boolean;
  readonly text: string;
}

const requestSchema = z.strictObject({
  secret: z.string(),
  action: z.enum(CONTROL_ACTIONS),
  node: z.string().optional(),
});
const answerSchema = z.strictObject({ ok: z.boolean(), text: z.string() });

const LINE_CHARACTERS_MAX = 4096;
const REQUEST_TIMEOUT_MS = 2000;
/** Longer than a node may need to stop or to start. */
const ANSWER_TIMEOUT_MS = 37_000;

export class ControlServer {
  readonly #server: Server;
  readonly #dataDirectory: string;

  private constructor(server: Server, dataDirectory: string) {
    this.#server = server;
    this.#dataDirectory = dataDirectory;
  }

  /** `endpoints` are the client addresses of the nodes, for commands that look for the cluster. */
  static open(
    dataDirectory: string,
    endpoints: readonly string[],
    handle: (request: ControlRequest) => Promise<ControlAnswer>,
  ): Promise<ControlServer> {
    const secret = randomBytes(18).toString("base64url");
    return new Promise((resolve, reject) => {
      const server = createServer((socket) => serve(socket, secret, handle));
      server.once("error", reject);
      server.listen({ host: "127.0.0.1", port: 0 }, () => {
        const address = server.address();
        const port = address !== null && typeof address === "object" ? address.port : 0;
        try {
          writeControlFile(dataDirectory, { pid: process.pid, port, secret, endpoints });
          resolve(new ControlServer(server, dataDirectory));
        } catch (error) {
          server.close();
          reject(error);
        }
      });
    });
  }

  close(): void {
    this.#server.close();
    removeControlFile(this.#dataDirectory);
  }
}

function serve(
  socket: Socket,
  secret: string,
  handle: (request: ControlRequest) => Promise<ControlAnswer>,
): void {
  socket.on("error", () => socket.destroy());
  socket.setTimeout(REQUEST_TIMEOUT_MS, () => socket.destroy());
  readLine(socket, (line) => {
    socket.setTimeout(0);
    const request = requestSchema.safeParse(parseJson(line)).data;
    const isKnown = request !== undefined && isSame(request.secret, secret);
    const answer = isKnown
      ? handle({ action: request.action, node: request.node })
      : Promise.resolve({ ok: false, text: "this supervisor does not know the request" });
    answer.then(
      (done) => socket.end(`${JSON.stringify(done)}\n`),
      () => socket.destroy(),
    );
  });
}

function isSame(given: string, secret: string): boolean {
  const a = Buffer.from(given);
  const b = Buffer.from(secret);
  return a.length === b.length && timingSafeEqual(a, b);
}

function readLine(socket: Socket, done: (line: string) => void): void {
  let text = "";
  socket.setEncoding("utf8");
  const take = (chunk: string): void => {
    text += chunk;
    const end = text.indexOf("\n");
    if (end >= 0) {
      socket.off("data", take);
      done(text.slice(0, end));
    } else if (text.length > LINE_CHARACTERS_MAX) {
      socket.destroy();
    }
  };
  socket.on("data", take);
}

/** Sends a request to the supervisor of `dataDirectory`; undefined if none is running there. */
export function askSupervisor(
  dataDirectory: string,
  request: ControlRequest,
): Promise<ControlAnswer | undefined> {
  const file = readControlFile(dataDirectory);
  if (file === undefined) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port: file.port });
    socket.setTimeout(ANSWER_TIMEOUT_MS, () => socket.destroy());
    socket.once("connect", () => {
      socket.write(`${JSON.stringify({ secret: file.secret, ...request })}\n`);
    });
    // The file of a killed supervisor may contain the address of nothing, or of another program.
    socket.once("error", () => resolve(undefined));
    socket.once("close", () => resolve(undefined));
    readLine(socket, (line) => {
      const answer = answerSchema.safeParse(parseJson(line));
      resolve(answer.success ? answer.data : undefined);
      socket.end();
    });
  });
}
