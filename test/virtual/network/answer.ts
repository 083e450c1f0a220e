/**
 * The answers of the peer port, which uses the same checks as over HTTP. Snapshots are not
 * supported here.
 */

import { MessagesReader } from "../../../server/replica/peer/encoding/messages-body.ts";
import type { PeerDoor } from "../../../server/replica/peer/inbound/peer-door.ts";
import { channelOf } from "../../../server/replica/peer/outbound/dial.ts";
import {
  CHALLENGE_PATH,
  DISCOVERY_PATH,
} from "../../../server/replica/peer/outbound/member-calls.ts";
import { MESSAGES_PATH } from "../../../server/replica/peer/outbound/post-carrier.ts";
import { REFUSAL_HEADER } from "../../../server/replica/peer/security/refusal-header.ts";
import type { Headers } from "../../../server/replica/peer/wire.ts";
import { type Segment, type VirtualSocket, VirtualStream } from "./virtual-socket.ts";

type Request = Extract<Segment, { readonly kind: "request" }>;

export function answerTo(
  door: PeerDoor,
  { request, body }: Request,
  socket: VirtualSocket,
  refusesUpgrades: boolean,
  source: string,
): void {
  const answer = (status: number, headers: Headers): void => {
    socket.send({ kind: "answer", answer: { status, headers } });
  };
  const channel = channelOf(request.path);
  if (request.path === CHALLENGE_PATH) {
    answer(204, door.gate.challenge());
    return;
  }
  if (request.path.startsWith(DISCOVERY_PATH)) {
    const told = door.gate.answerAnybody(request, request.headers, door.discovery ?? (() => ""));
    answer(told.kind === "refused" ? told.status : 204, told.headers);
    return;
  }
  if (channel !== undefined && refusesUpgrades) {
    answer(400, {});
    return;
  }
  const check = door.gate.check(request, request.headers, source);
  if (check.kind === "refused") {
    answer(check.status, { ...check.headers, [REFUSAL_HEADER]: check.code });
  } else if (channel !== undefined) {
    socket.send({ kind: "upgrade", answer: { status: 101, headers: check.headers } });
    door.stream({ ...check, channel }, new VirtualStream(socket));
  } else if (request.path === MESSAGES_PATH) {
    const reader = new MessagesReader(check, door.term());
    reader.push(body);
    const taken = reader.end();
    if (taken.kind === "messages") for (const message of taken.messages) door.message(message);
    answer(taken.kind === "messages" ? 204 : taken.status, check.headers);
  } else {
    answer(404, check.headers);
  }
}
