/** Sends calls to another member over HTTP, on one socket that stays open between them. */
import { Agent, type ClientRequest, type IncomingMessage, request } from "node:http";
import { request as encryptedRequest, Agent as SecureAgent } from "node:https";
import { isIP, type Socket } from "node:net";
import { type ConnectionOptions, connect } from "node:tls";
import type { Clock } from "../../../../raft/index.ts";
import type { HostPort } from "../../../platform/address.ts";
import type { BareClaim } from "../security/bare-claim.ts";
import { claimOptions, ENCRYPTED_ONLY, isKeyUnknown } from "../security/encryption.ts";
import { REFUSAL_HEADER } from "../security/refusal-header.ts";
import { SocketStream } from "../socket-stream.ts";
import type {
  OutgoingBody,
  RequestEvents,
  WireAnswer,
  WireConnection,
  WireRequest,
} from "../wire.ts";
import type { Connector } from "./connector.ts";
import { OTHER_SECRET } from "./member-calls.ts";

/** The rest of a longer body is dropped. */
const BODY_LENGTH_MAX = 2 * 1024 * 1024;
/** A request that is cancelled earlier, as for a quicker one, says nothing against its address. */
const SILENCE_MS = 1_000;

export interface HttpConnectionParts {
  readonly clock: Pick<Clock, "now">;
  readonly address: HostPort;
  readonly connector: Connector;
  /** Undefined without encryption. */
  readonly encryption: ConnectionOptions | undefined;
  /** The claim that is sent to a member that does not know this node's key. */
  readonly claim: BareClaim;
  /** Called if the other end only accepts calls with encryption, or only without. */
  readonly misunderstood: () => void;
  /** Called if the other end may not know this node's key. */
  readonly unknown: () => void;
  /** Called with the IP address from which an answer has come. */
  readonly reached: (host: string | undefined) => void;
}

export class HttpConnection implements WireConnection {
  connectingMs = 0;
  readonly #parts: HttpConnectionParts;
  readonly #agent: Agent;
  #request: ClientRequest | Socket | undefined;
  #cancelConnecting: (() => void) | undefined;
  /** The IP address that has accepted the connection. */
  #ip: string | undefined;
  /** When the request began that has no outcome yet. */
  #askedAtMs: number | undefined;
  #isClosed = false;

  constructor(parts: HttpConnectionParts) {
    this.#parts = parts;
    const keepOne = { keepAlive: true, maxSockets: 1 };
    const agent = parts.encryption === undefined ? new Agent(keepOne) : new SecureAgent(keepOne);
    this.#agent = Object.assign(agent, { createConnection: this.#connect });
  }

  readonly #connect = (
    _options: unknown,
    done: (error: Error | null, socket?: Socket) => void,
  ): void => {
    if (this.#isClosed) return;
    const { clock, address, connector, encryption } = this.#parts;
    const startedAtMs = clock.now();
    this.#cancelConnecting = connector.connect(address, (outcome) => {
      if (outcome.kind === "failed") {
        done(new Error(outcome.reason));
        return;
      }
      const { socket, ip } = outcome;
      this.#ip = ip;
      this.connectingMs = clock.now() - startedAtMs;
      if (encryption === undefined) {
        done(null, socket);
        return;
      }
      // A proxy may choose the member by the name in the handshake.
      const named = isIP(address.host) === 0 ? { servername: address.host } : {};
      // The agent of Node.js 24 destroys a socket with unread bytes, even those of a handshake.
      const secure = connect({ ...encryption, ...named, socket }, () => {
        this.#cancelConnecting = undefined;
        done(null, secure);
      });
      // The agent heeds only the first call.
      secure.on("error", done);
      this.#cancelConnecting = () => secure.destroy();
    });
  };

  request({ method, path, headers }: WireRequest, events: RequestEvents): OutgoingBody {
    const { address, encryption, misunderstood, unknown, reached } = this.#parts;
    this.connectingMs = 0;
    const options = { ...address, method, path, headers, agent: this.#agent };
    const call = encryption === undefined ? request(options) : encryptedRequest(options);
    this.#request = call;
    this.#askedAtMs = this.#parts.clock.now();
    let isOver = false;
    const finish = (report: () => void): void => {
      if (isOver || this.#isClosed) return;
      isOver = true;
      this.#askedAtMs = undefined;
      report();
    };
    const fail = (error: NodeJS.ErrnoException): void => {
      const isUnknown = isKeyUnknown(error);
      const isProtocol = !isUnknown && /^(?:EPROTO$|ERR_SSL_)/u.test(error.code ?? "");
      if (isProtocol) misunderstood();
      const isReset = error.code === "ECONNRESET";
      const report = (): void => {
        const told = isProtocol ? "it does not encrypt (--peer-encryption)" : error.message;
        const reason = isUnknown ? OTHER_SECRET : told;
        finish(() => events.failed(reason, isUnknown || isProtocol || isReset));
      };
      // An end that does not know the key closes the connection at once, and the reset may arrive
      // before the reason.
      if (isUnknown || (isReset && encryption !== undefined)) {
        unknown();
        this.#tellClaim(report);
      } else report();
    };
    call.on("error", fail);
    call.on("upgrade", (response, socket, head) => {
      // The socket belongs to the stream now, so closing this connection must not affect it.
      this.#request = undefined;
      reached(socket.remoteAddress);
      const stream = new SocketStream(socket, head);
      if (this.#isClosed) stream.close();
      else finish(() => events.upgraded(answerOf(response), stream));
    });
    call.on("response", (response) => {
      response.on("error", fail);
      reached(response.socket.remoteAddress);
      if (response.headers[REFUSAL_HEADER] === ENCRYPTED_ONLY) misunderstood();
      readAnswer(response, (answer) => finish(() => events.answered(answer)));
    });
    return {
      write: (bytes, sent) => {
        call.write(bytes, (error) => {
          if (error === null || error === undefined) sent?.();
        });
      },
      end: () => call.end(),
    };
  }

  /**
   * Sends the claim on a connection that fails in its handshake (bare-claim.ts). The caller of this
   * connection is responsible for the timeout.
   */
  #tellClaim(done: () => void): void {
    if (this.#isClosed) return;
    const { address, claim } = this.#parts;
    const socket = connect({ host: this.#ip, port: address.port, ...claimOptions(claim) });
    this.#request = socket;
    // However the handshake ends, nothing more is sent.
    socket.on("error", () => socket.destroy());
    socket.on("secureConnect", () => socket.destroy());
    socket.on("close", done);
  }

  missed(): void {
    const { clock, connector, address } = this.#parts;
    const isEarly = this.#askedAtMs !== undefined && clock.now() - this.#askedAtMs < SILENCE_MS;
    if (this.#ip !== undefined && !isEarly) connector.missed(address, this.#ip);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelConnecting?.();
    this.#request?.destroy();
    this.#agent.destroy();
  }
}

function readAnswer(response: IncomingMessage, done: (answer: WireAnswer) => void): void {
  let body = "";
  response.on("end", () => done({ ...answerOf(response), body }));
  response.setEncoding("utf8").on("data", (text: string) => {
    if (response.statusCode === 200 && body.length < BODY_LENGTH_MAX) body += text;
  });
}

function answerOf(response: IncomingMessage): WireAnswer {
  return { status: response.statusCode ?? 0, headers: response.headers };
}
