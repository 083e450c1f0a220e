/**
 * RangeStream: a range of any size in chunks, all of one revision. Only the last chunk has the
 * header, `more` and `count`.
 *
 * Each chunk is a read of the history, made when the client has taken the previous chunk. Nothing
 * is pinned, so a slow client holds one chunk, and gets `COMPACTED` if it outlasts the history.
 */
import type { RevisionReader } from "../../../kv/index.ts";
import { SMALL_BYTES } from "../limits.ts";
import { bytesOf, type LongAnswer, type Pieces } from "../method.ts";
import {
  CODES,
  GIVEN_UP,
  Status,
  statusOfRefusal,
  TOO_MANY_REQUESTS,
  unimplemented,
} from "../status.ts";
import type { Visitor } from "../visitors.ts";
import { PROTOBUF } from "../wire/form.ts";
import {
  RANGE_STREAM_RESPONSE,
  type RangeRequest,
  type RangeResponse,
} from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";
import { refusalOfRange } from "./operations.ts";
import { type RangeParts, readAt, recordsAt, refusalOfReader } from "./range.ts";
import { RangeReading } from "./range-reading.ts";
import { hasBounds, KEY, ORDER } from "./sorting.ts";

const NO_JSON = unimplemented("RangeStream needs gRPC");
const NO_SORTING = new Status(
  CODES.unimplemented,
  "RangeStream does not support custom sort orders",
);
const NO_BOUNDS = new Status(CODES.unimplemented, "RangeStream does not support revision filters");

interface Call extends RangeParts, LongAnswer {
  readonly visitor: Visitor;
  readonly request: RangeRequest;
  readonly refuse: (status: Status) => void;
}

export function streamRange(call: Call): void {
  const { visitor, request, refuse } = call;
  const { gateway } = visitor;
  const refusal =
    refusalOfRange(request) ?? refusalOfOptions(call) ?? refusalOfReader(gateway, request);
  if (refusal !== undefined) {
    refuse(refusal);
    return;
  }
  readAt(call, gateway, request, (records) => {
    if (records instanceof Status) refuse(records);
    else new RangeStream(call, gateway.reader.revision).sendChunk(records, false);
  });
}

function refusalOfOptions({ form, request }: Call): Status | undefined {
  if (form !== PROTOBUF) return NO_JSON;
  if (request.sort_target !== KEY || request.sort_order === ORDER.descending) return NO_SORTING;
  return hasBounds(request) ? NO_BOUNDS : undefined;
}

class RangeStream {
  readonly #call: Call;
  /** The revision of the store when the stream began. */
  readonly #revision: number;
  /** Asks for the records that were not sent yet. */
  #rest: RangeRequest;
  #sentCount = 0;

  constructor(call: Call, revision: number) {
    this.#call = call;
    this.#revision = revision;
    this.#rest = call.request.revision > 0 ? call.request : { ...call.request, revision };
  }

  /** `hasTurn`: the account of memory has admitted this chunk. */
  sendChunk(records: RevisionReader, hasTurn: boolean): void {
    const { memory, refuse } = this.#call;
    const reading = new RangeReading(this.#rest);
    const isLast = reading.step(records);
    const { bytes, refusal } = reading;
    if (refusal !== undefined) refuse(refusal);
    else if (!hasTurn && bytes > SMALL_BYTES && !memory.hasRoom("etcd-buffers", bytes)) {
      memory.turns.take(
        "etcd-buffers",
        () => this.#readNext(true),
        () => refuse(TOO_MANY_REQUESTS),
      );
    } else if (isLast) this.#finish(reading, records);
    else this.#continue(reading);
  }

  #finish(reading: RangeReading, records: RevisionReader): void {
    const { identity, request, give } = this.#call;
    if (request.range_end === "") records.noteRead?.(request.key, reading.hasFound);
    const { kvs, more, count } = reading.rest;
    const header = identity.header(this.#revision);
    give(encode({ header, kvs, more, count: this.#sentCount + count }));
  }

  #continue(reading: RangeReading): void {
    const { visitor, caller } = this.#call;
    const kvs = reading.take();
    const limit = Math.max(0, this.#rest.limit - kvs.length);
    this.#rest = { ...this.#rest, key: reading.start, limit };
    this.#sentCount += kvs.length;
    // A step may pass only deleted keys, and Kubernetes refuses an empty chunk before the last.
    if (kvs.length === 0) {
      this.#readNext(false);
      return;
    }
    const chunk = encode({ kvs });
    visitor.spend(bytesOf(chunk));
    caller.sendAhead(chunk, () => this.#readNext(false));
  }

  /** Each read checks again that the node may answer, and that the caller may read. */
  #readNext(hasTurn: boolean): void {
    const { work, memory, visitor, caller, request, refuse } = this.#call;
    const { gateway } = visitor;
    const done = (records: RevisionReader | Status): void => {
      if (records instanceof Status) refuse(records);
      else this.sendChunk(records, hasTurn);
      if (hasTurn) memory.turns.ended();
    };
    const stale = { consistency: "stale", minRevision: this.#revision, forward: true } as const;
    work.add(() => {
      gateway.read(stale, (outcome) => {
        if (!caller.isWaiting) done(GIVEN_UP);
        else if (outcome.kind === "refused") done(statusOfRefusal(outcome.reason));
        else
          done(refusalOfReader(gateway, request) ?? recordsAt(gateway.reader, this.#rest.revision));
      });
      return true;
    });
  }
}

function encode(chunk: Given<RangeResponse>): Pieces {
  const message = PROTOBUF.begin(RANGE_STREAM_RESPONSE);
  message.add({ range_response: chunk });
  return { pieces: message.end() };
}
