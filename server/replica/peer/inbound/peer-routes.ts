/**
 * Handles the requests of the peer port: for a challenge, a stream, messages in a POST, a piece of
 * a snapshot, a vouch, the status of this node, its clients, and discovery. There are no client
 * routes here. A caller that has not proven the secret gets a challenge and the versions of the
 * protocol, but learns nothing about this node.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { type Context, Hono, type Next } from "hono";
import { InvariantError } from "../../../../raft/index.ts";
import { receiveMessages } from "../encoding/messages-body.ts";
import { CLIENTS_PATH, REPORT_HEADER, REPORT_PATH } from "../member-reports.ts";
import { channelOf, STREAM_PATH } from "../outbound/dial.ts";
import { CHALLENGE_PATH, DISCOVERY_PATH } from "../outbound/member-calls.ts";
import { MESSAGES_PATH } from "../outbound/post-carrier.ts";
import { UPGRADE_PROTOCOL } from "../security/handshake.ts";
import { REFUSAL_HEADER } from "../security/refusal-header.ts";
import {
  PIECE_BYTES_MAX,
  PIECE_HEADER,
  SNAPSHOT_HEADER,
  SNAPSHOT_PATH,
} from "../snapshots/snapshot-piece.ts";
import { VOUCH_PATH, vouchIn } from "../vouching/vouch.ts";
import type { Headers } from "../wire.ts";
import type { AcceptedCall, PeerDoor, PeerRefusal } from "./peer-door.ts";
import { UpgradeResponse } from "./upgrade-response.ts";

interface PeerEnv {
  Bindings: { readonly incoming: IncomingMessage; readonly outgoing: ServerResponse };
  Variables: { call: AcceptedCall & { readonly headers: Headers } };
}

type PeerContext = Context<PeerEnv>;

/** `proven` is called for each socket whose other end has proven the secret. */
export function peerRoutes(door: PeerDoor, proven: (socket: Socket) => void): Hono<PeerEnv> {
  const app = new Hono<PeerEnv>({
    // This is the path exactly as it was sent. A Request would normalise it.
    getPath: (_request, options) => pathOf(options?.env),
  });

  const shakeHands = async (context: PeerContext, next: Next): Promise<Response | undefined> => {
    const { method, url, headers, socket } = context.env.incoming;
    const line = { method: method === "POST" ? "POST" : "GET", path: url ?? "" } as const;
    const check = door.gate.check(line, headers, socket.remoteAddress ?? "");
    // The answer carries the proof, whatever the result of the call is.
    setHeaders(context, check.headers);
    if (check.kind === "refused") return refuse(context, check);
    proven(socket);
    context.set("call", check);
    await next();
    return undefined;
  };

  app.get(CHALLENGE_PATH, (context) => {
    setHeaders(context, door.gate.challenge());
    return taken(context);
  });

  app.get(STREAM_PATH, shakeHands, (context) => {
    const { incoming, outgoing } = context.env;
    if (!(outgoing instanceof UpgradeResponse) || incoming.headers.upgrade !== UPGRADE_PROTOCOL) {
      context.header("upgrade", UPGRADE_PROTOCOL);
      return refuse(context, { status: 426, code: "UPGRADE_REQUIRED" });
    }
    const channel = channelOf(incoming.url);
    if (channel === undefined) return refuse(context, { status: 400, code: "BAD_CHANNEL" });
    const call = context.get("call");
    door.stream({ ...call, channel }, outgoing.switchProtocols(UPGRADE_PROTOCOL, call.headers));
    return RESPONSE_ALREADY_SENT;
  });

  app.get(REPORT_PATH, shakeHands, (context) => {
    context.header(REPORT_HEADER, door.report());
    return taken(context);
  });

  app.get(CLIENTS_PATH, shakeHands, (context) => context.text(door.clients?.() ?? ""));

  app.get(VOUCH_PATH, shakeHands, (context) => vouched(context, door));

  app.get(DISCOVERY_PATH, (context) => discovery(context, door));

  app.post(MESSAGES_PATH, plainBody, shakeHands, async (context) => {
    const outcome = await receiveMessages(context.env.incoming, context.get("call"), door.term());
    if (outcome.kind === "refused") return refuse(context, outcome);
    for (const message of outcome.messages) door.message(message);
    return taken(context);
  });

  app.post(SNAPSHOT_PATH, plainBody, shakeHands, (context) => takePiece(context, door));

  app.notFound((context) => refuse(context, { status: 404, code: "NOT_FOUND" }));
  app.onError((error, context) => {
    // A broken invariant must end the process, so the framework must not turn it into an answer.
    if (error instanceof InvariantError) process.nextTick(rethrow, error);
    return refuse(context, { status: 500, code: "INTERNAL" });
  });
  return app;
}

async function takePiece(context: PeerContext, door: PeerDoor): Promise<Response> {
  const answer = await door.snapshot(context.env.incoming, context.get("call"));
  if (answer.kind === "refused") return refuse(context, answer);
  context.header(SNAPSHOT_HEADER, answer.text);
  context.header(PIECE_HEADER, String(PIECE_BYTES_MAX));
  return taken(context);
}

function vouched(context: PeerContext, door: PeerDoor): Response {
  const vouch = vouchIn(context.env.incoming.url ?? "", context.get("call").handshake.from);
  if (vouch !== undefined) door.vouched?.(vouch);
  return taken(context);
}

function discovery(context: PeerContext, door: PeerDoor): Response {
  const { url: path = "", headers } = context.env.incoming;
  const answer = (question: string): string => door.discovery?.(question) ?? "";
  const check = door.gate.answerAnybody({ method: "GET", path }, headers, answer);
  setHeaders(context, check.headers);
  return check.kind === "refused" ? refuse(context, check) : taken(context);
}

/** Refuses a body that is compressed, and one behind an Upgrade, which Node does not read. */
async function plainBody(context: PeerContext, next: Next): Promise<Response | undefined> {
  const { incoming, outgoing } = context.env;
  if (outgoing instanceof UpgradeResponse) {
    return refuse(context, { status: 400, code: "NO_UPGRADE_HERE" });
  }
  if (incoming.headers["content-encoding"] !== undefined) {
    return refuse(context, { status: 415, code: "UNSUPPORTED_ENCODING" });
  }
  await next();
  return undefined;
}

function taken(context: Context): Response {
  return context.body(null, 204, { "cache-control": "no-store" });
}

/** Also closes the connection, because the rest of a refused body need not be read. */
function refuse(context: Context, refusal: PeerRefusal): Response {
  context.header(REFUSAL_HEADER, refusal.code);
  context.header("connection", "close");
  return context.json({ error: { code: refusal.code } }, refusal.status);
}

function setHeaders(context: Context, headers: Headers): void {
  for (const [name, value] of Object.entries(headers)) context.header(name, value);
}

function pathOf(env: PeerEnv["Bindings"] | undefined): string {
  const url = env?.incoming.url ?? "/";
  const query = url.indexOf("?");
  return query < 0 ? url : url.slice(0, query);
}

function rethrow(error: Error): never {
  throw error;
}
