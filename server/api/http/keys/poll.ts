/** The answer of GET /v1/watch with `wait`: one JSON object with the first changes. */
import {
  buffersOf,
  type Interest,
  LongPoll,
  POLL_FORMAT,
  type Polled,
  type Start,
  type Wanted,
} from "../../watch/index.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import { jsonAnswer, type PlainResponse, writeHeaders } from "../response/answer.ts";
import { compactedResponse, errorResponse, refuse } from "../response/error-response.ts";
import type { Cut, LargeAnswer, Piece } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";

/** A longer answer counts against the memory for large answers. */
const LARGE_POLL_BYTES = 256 * 1024;
const HEAD = '{"events":[';

export interface WatchRequest {
  readonly interest: Interest;
  readonly types: Wanted["types"];
  readonly previous: boolean;
  readonly start: Start;
  /** 0 for a stream. */
  readonly waitMs: number;
}

export function poll(
  { hub, clock, caller, longCalls, answers }: Deps,
  request: RequestView,
  asked: WatchRequest,
  leave: () => void,
): Promise<PlainResponse> {
  const { interest, types, previous, start, waitMs } = asked;
  return new Promise((resolve) => {
    let large: LargeAnswer | undefined;
    let heldBytes = 0;
    let isAnswered = false;
    const release = (): void => {
      forget();
      leave();
      hub.leave(watcher);
    };
    const answer = (polled: Polled | RequestRefusal): void => {
      if (isAnswered) return;
      isAnswered = true;
      timer.cancel();
      if (polled instanceof RequestRefusal || polled.kind !== "events") large?.end();
      if (polled instanceof RequestRefusal) resolve(refuse(request, polled));
      else if (polled.kind !== "parts") resolve(polledResponse(polled, large));
      else {
        const parts = answers.beginUnasked(request, "value", heldBytes, { ended: release });
        resolve(parts.send(writeHeaders(polled.revision), piecesOf(polled)));
        return;
      }
      release();
    };
    const reserve = (bytes: number): boolean => {
      if (bytes <= LARGE_POLL_BYTES) return true;
      large?.end();
      heldBytes = bytes;
      const room = answers.begin(request, "value", bytes);
      if (room instanceof RequestRefusal) answer(room);
      else large = room;
      return room === large;
    };
    const { bytesMax } = answers;
    const drained = (): void => watcher.drained();
    const subscriber = new LongPoll({ start, bytesMax, reserve, answer, drained });
    const timer = clock.after(waitMs, () => hub.finish(watcher));
    const wanted = { interest, types, previous, format: POLL_FORMAT };
    const watcher = hub.join(wanted, start, subscriber, () => longCalls.isAllowed(caller));
    const forget = longCalls.add(caller, () => subscriber.end());
    request.whenGone?.(() => hub.finish(watcher));
  });
}

function tailOf(revision: number): string {
  return `],"revision":${revision}}`;
}

function* piecesOf(polled: Polled & { kind: "parts" }): Iterator<Piece, Cut | undefined> {
  yield Buffer.from(HEAD);
  if (!(yield* polled.pieces)) return "cut";
  yield Buffer.from(`${tailOf(polled.revision)}\n`);
  return undefined;
}

/** A large answer releases its room when it has been sent. */
function polledResponse(
  polled: Exclude<Polled, { kind: "parts" }>,
  large: LargeAnswer | undefined,
): PlainResponse {
  switch (polled.kind) {
    case "events": {
      const { events, revision } = polled;
      const tail = tailOf(revision);
      const headers = writeHeaders(revision);
      if (large === undefined) return jsonAnswer(HEAD + events.join("") + tail, headers);
      return large.send(
        headers,
        buffersOf([Buffer.from(HEAD), ...events, Buffer.from(`${tail}\n`)]),
      );
    }
    case "compacted":
      return compactedResponse(polled.oldestRevision);
    case "nothing":
      return errorResponse(
        "READ_TIMEOUT",
        "No leader confirmed the start of the watch in time. Try again.",
      );
  }
}
