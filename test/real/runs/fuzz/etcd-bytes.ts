/**
 * Invalid and partly valid calls for the port of etcd's clients, as gRPC and as JSON. None of them
 * may change the store: reads are damaged anywhere, and writes are complete except for one error
 * that a node must detect.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import {
  FLAGS,
  frame,
  numbersFrame,
  PREFACE,
  SETTINGS,
  settingsFrame,
  TYPES,
} from "../../../../server/api/etcd/http2/frames.ts";
import { PROTOBUF } from "../../../../server/api/etcd/wire/form.ts";
import {
  COMPACTION_REQUEST,
  PUT_REQUEST,
  RANGE_REQUEST,
  TRANSACTION_REQUEST,
} from "../../../../server/api/etcd/wire/kv-messages.ts";
import { GRANT_REQUEST } from "../../../../server/api/etcd/wire/lease-messages.ts";
import { WATCH_REQUEST } from "../../../../server/api/etcd/wire/watch-messages.ts";
import { damage, pick, randomBytes } from "./damage.ts";

interface Call {
  readonly method: string;
  readonly message: Buffer;
}

const EVERYTHING = { key: "\0", range_end: "\0" };
const LARGE = { method: "KV/Range", message: PROTOBUF.encode(RANGE_REQUEST, EVERYTHING) };
/** No change of a few bytes may turn these into a write, as it could in a transaction. */
const READS: readonly Call[] = [
  LARGE,
  { method: "KV/Range", message: PROTOBUF.encode(RANGE_REQUEST, { key: "seed/1", limit: 3 }) },
  {
    method: "Watch/Watch",
    message: PROTOBUF.encode(WATCH_REQUEST, { create_request: EVERYTHING }),
  },
  { method: "Watch/Watch", message: PROTOBUF.encode(WATCH_REQUEST, { progress_request: {} }) },
  { method: "Maintenance/Status", message: Buffer.alloc(5) },
  { method: "Cluster/MemberList", message: Buffer.alloc(5) },
  { method: "KV/Nothing", message: Buffer.alloc(5) },
];

const PUT = PROTOBUF.encode(PUT_REQUEST, { key: "seed/1", value: "fuzz" });
const COMPRESSED = Buffer.from(PUT);
COMPRESSED[0] = 1;
/** Each of these would be a valid write without its single error. */
const FLAWED_WRITES: readonly Call[] = [
  { method: "KV/Put", message: PROTOBUF.encode(PUT_REQUEST, { value: "fuzz" }) },
  { method: "KV/Put", message: PROTOBUF.encode(PUT_REQUEST, { key: "k".repeat(16_385) }) },
  { method: "KV/Put", message: PROTOBUF.encode(PUT_REQUEST, { key: "seed/1", lease: 12_345 }) },
  { method: "KV/Put", message: PROTOBUF.encode(PUT_REQUEST, { key: "a", ignore_value: true }) },
  { method: "KV/Put", message: Buffer.concat([PUT, PUT]) },
  { method: "KV/Put", message: PUT.subarray(0, -1) },
  { method: "KV/Put", message: COMPRESSED },
  { method: "KV/Put", message: Buffer.from("\0\0\0\0\x0a\x0a\x06seed/1\x12\x09", "latin1") },
  { method: "kv/put", message: PUT },
  { method: "KV/Put", message: PROTOBUF.encode(PUT_REQUEST, { key: "seed/1", lease: -5 }) },
  { method: "KV/Compact", message: PROTOBUF.encode(COMPACTION_REQUEST, { revision: 2 ** 60 }) },
  { method: "Lease/LeaseGrant", message: PROTOBUF.encode(GRANT_REQUEST, { ID: -5, TTL: 60 }) },
  {
    method: "KV/Txn",
    message: PROTOBUF.encode(TRANSACTION_REQUEST, {
      success: [
        { request_put: { key: "seed/1", value: "fuzz" }, request_txn: {} },
        { request_range: { key: "a", revision: 2 ** 60 } },
      ],
    }),
  },
];

const JSON_CALLS = [
  ["/v3/kv/range", '{"key":"AA==","range_end":"AA=="}'],
  ["/v3/kv/range", `{"key":${"[".repeat(5_000)}`],
  ["/v3/kv/put", '{"key":"c2VlZC8x=","value":"eA=="}'],
  ["/v3/kv/put", '{"key":"c2VlZC8x","value":"eA==","lease":1234567890123456789}'],
  ["/v3/kv/put", '{"key":"c2VlZC8x","value":"eA==","prev_kv":[1]}'],
  ["/v3/kv/txn", `{"success":[${'{"request_txn":{"success":['.repeat(60)}`],
  ["/v3/watch", '{"create_request":{"key":"AA==","range_end":"AA=="}}'],
  ["/health", ""],
] as const;

function headersOf(random: SeededRandom, method: string): Buffer {
  const path = Buffer.from(`/etcdserverpb.${method}`);
  // `:method: POST`, `:scheme: http`, and a path that is written out.
  const headers = Buffer.concat([Buffer.from([0x83, 0x86, 0x04, path.length]), path]);
  return random.below(20) === 0 ? randomBytes(random, 100) : headers;
}

function framesOf(random: SeededRandom, id: number, { method, message }: Call): readonly Buffer[] {
  const headers = headersOf(random, method);
  const cut = random.below(message.length + 1);
  return [
    frame(TYPES.headers, FLAGS.endHeaders, id, headers),
    frame(TYPES.data, FLAGS.none, id, message.subarray(0, cut)),
    frame(TYPES.data, FLAGS.endStream, id, message.subarray(cut)),
  ];
}

/** Frames that are right in some states of a connection, and wrong in others. */
function disturbance(random: SeededRandom): Buffer {
  const id = random.below(12);
  const value = pick(random, [0, 1, 65_535, 2 ** 31 - 1, 2 ** 32 - 1]);
  switch (random.below(7)) {
    case 0:
      return settingsFrame([[random.below(7), value]]);
    case 1:
      return numbersFrame(TYPES.window, id, value);
    case 2:
      return numbersFrame(TYPES.reset, id, 8);
    case 3:
      return frame(TYPES.continuation, FLAGS.none, id, randomBytes(random, 50));
    case 4:
      return frame(TYPES.ping, random.below(2), 0, Buffer.alloc(8));
    case 5:
      return frame(TYPES.data, random.below(16), id, randomBytes(random, 50));
    default:
      return frame(random.below(12), random.below(256), id, randomBytes(random, 50));
  }
}

/** Returns all bytes for one connection. */
export function etcdBytes(random: SeededRandom): Buffer {
  if (random.below(10) === 0) return randomBytes(random, 2_000);
  if (random.below(4) === 0) return jsonBytes(random);
  const windowBytes = pick(random, [0, 1, 65_535, 2 ** 31 - 1]);
  const greeting = Buffer.concat([PREFACE, settingsFrame([[SETTINGS.windowBytes, windowBytes]])]);
  const isReading = random.below(2) === 0;
  const count = 1 + random.below(random.below(8) === 0 ? 500 : 6);
  const calls = Array.from({ length: count }, (_, at) => {
    const frames = framesOf(random, 2 * at + 1, pick(random, isReading ? READS : FLAWED_WRITES));
    return isReading && random.below(4) === 0 ? [...frames, disturbance(random)] : frames;
  });
  const bytes = Buffer.concat(calls.flat());
  if (!isReading || random.below(2) === 0) return Buffer.concat([greeting, bytes]);
  return Buffer.concat([greeting, Buffer.from(damage(random, bytes.toString("latin1")), "latin1")]);
}

function jsonBytes(random: SeededRandom): Buffer {
  const requests = Array.from({ length: 1 + random.below(4) }, () => {
    const [path, body] = pick(random, JSON_CALLS);
    const head = `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}`;
    return `${head}\r\n\r\n${body}`;
  });
  return Buffer.from(requests.join(""), "latin1");
}
