/**
 * The lab's network (labrpc) between real processes. A proxy in front of each server receives the
 * connections of its peers. It divides the streams into messages, so that a single message can be
 * lost, delayed or overtaken on an open connection, which TCP alone would not allow.
 *
 * Each server connects to every other one, and sends only on its own connections. A connection
 * begins with a request for a challenge and a handshake, which names the caller. The following
 * records are sealed, so the proxy needs the cluster's secret: it opens them, and seals the
 * messages that it forwards again. A snapshot is one request, which is delayed or lost as a whole.
 */
import { readFileSync } from "node:fs";
import { createServer, connect as dial, type Server, type Socket } from "node:net";
import type { SeededRandom } from "../../../../raft/index.ts";
import { FRAME_KINDS, FRAMES } from "../../../../server/replica/peer/encoding/frame.ts";
import { FrameReader } from "../../../../server/replica/peer/encoding/frame-reader.ts";
import { CHALLENGE_PATH } from "../../../../server/replica/peer/outbound/member-calls.ts";
import { CallProof } from "../../../../server/replica/peer/security/handshake.ts";
import { RecordOpener, RecordSealer } from "../../../../server/replica/peer/security/seal.ts";
import { LOSS, longDelayMs, REQUEST_WAIT_MS_MAX } from "../weather.ts";
import type { Traffic, Weather } from "../world.ts";

const CALLER = /^x-raft-from: (\d+)\r$/imu;
const UPGRADE = /^upgrade: raft-kv\r$/imu;
const END_OF_HEAD = "\r\n\r\n";
const HEAD_BYTES_MAX = 16 * 1024;
/** Half of the cuts reset connections. The others leave them open, but nothing arrives any more. */
const RESET_SHARE = 0.5;

const ANSWERS: ReadonlySet<number> = new Set([
  FRAME_KINDS["request-vote-response"],
  FRAME_KINDS["append-entries-response"],
  FRAME_KINDS["heartbeat-response"],
  FRAME_KINDS["install-snapshot-response"],
  FRAME_KINDS["read-index-response"],
  FRAME_KINDS["forward-results"],
  FRAME_KINDS["repair-answer"],
]);

interface Connection {
  readonly from: number;
  readonly to: number;
  readonly caller: Socket;
  readonly server: Socket;
  /** Undefined for a request. */
  readonly stream: Resealing | undefined;
}

export class MessageNetwork {
  weather: Weather = { isUnreliable: false, hasLongReordering: false };
  /** The path of the servers' secret, which must be set before the first server calls another. */
  secretFile = "";
  readonly #random: SeededRandom;
  readonly #proxies: Server[] = [];
  readonly #connections = new Set<Connection>();
  #isOpen: (one: number, other: number) => boolean = () => true;
  #requests = 0;
  #bytes = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  get traffic(): Traffic {
    return { requests: this.#requests, bytes: this.#bytes };
  }

  /** Starts a proxy in front of a server. Resolves with the address for its peers. */
  standBefore(id: number, listenAddress: string, proxyPort: number): Promise<string> {
    const [host = "", port = ""] = listenAddress.split(":");
    const target = { host, port: Number(port) };
    const proxy = createServer({ noDelay: true }, (caller) => {
      caller.on("error", () => undefined);
      this.#identify(caller, id, target);
    });
    this.#proxies.push(proxy);
    return new Promise((resolve, reject) => {
      proxy.once("error", reject);
      proxy.listen(proxyPort, host, () => resolve(`${host}:${proxyPort}`));
    });
  }

  setLinks(isOpen: (one: number, other: number) => boolean): void {
    const wasOpen = this.#isOpen;
    this.#isOpen = isOpen;
    for (const { from, to, stream, caller } of [...this.#connections]) {
      if (isOpen(from, to) || !wasOpen(from, to)) continue;
      if (stream === undefined || this.#random.next() < RESET_SHARE) caller.destroy();
    }
  }

  close(): void {
    for (const proxy of this.#proxies) proxy.close();
    for (const { caller } of [...this.#connections]) caller.destroy();
  }

  /** Forwards requests for a challenge until a request with a proof arrives. */
  #identify(caller: Socket, to: number, target: { host: string; port: number }): void {
    const server = dial({ ...target, noDelay: true });
    server.on("error", () => undefined);
    server.on("data", (bytes: Buffer) => void caller.write(bytes));
    server.on("close", () => caller.destroy());
    caller.on("close", () => server.destroy());
    let begun = Buffer.alloc(0);
    const listen = (bytes: Buffer): void => {
      begun = Buffer.concat([begun, bytes]);
      const end = begun.indexOf(END_OF_HEAD);
      if (end === -1) {
        if (begun.length > HEAD_BYTES_MAX) caller.destroy();
        return;
      }
      const head = begun.subarray(0, end + END_OF_HEAD.length);
      const text = head.toString("latin1");
      const from = Number(CALLER.exec(text)?.[1] ?? 0);
      const isQuestion = text.startsWith(`GET ${CHALLENGE_PATH} `);
      const isLost = !isQuestion && this.weather.isUnreliable && this.#random.next() < LOSS;
      if (!this.#isOpen(from, to) || isLost) {
        caller.destroy();
        return;
      }
      server.write(head);
      begun = begun.subarray(head.length);
      if (isQuestion) return;
      caller.off("data", listen);
      const stream = UPGRADE.test(text) ? this.#resealing(text) : undefined;
      this.#join({ from, to, stream, caller, server }, begun);
    };
    caller.on("data", listen);
  }

  #resealing(head: string): Resealing {
    const [request = "", ...lines] = head.trimEnd().split("\r\n");
    const [, path = ""] = request.split(" ");
    const headers = Object.fromEntries(
      lines.map((line) => {
        const colon = line.indexOf(":");
        return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()];
      }),
    );
    const secret = readFileSync(this.secretFile, "utf8").trim();
    const { fromCaller } = new CallProof(secret, { method: "GET", path }, headers).keys;
    return new Resealing(fromCaller);
  }

  #join(connection: Connection, begun: Buffer): void {
    const { caller, server, stream } = connection;
    this.#connections.add(connection);
    caller.on("close", () => this.#connections.delete(connection));
    if (stream === undefined) this.#requests += 1;
    const take = (bytes: Buffer): void => {
      if (stream === undefined) {
        this.#bytes += bytes.length;
        server.write(bytes);
        return;
      }
      for (const frame of stream.open(bytes)) this.#meet(connection, stream, frame);
    };
    if (begun.length > 0) take(begun);
    caller.on("data", take);
  }

  /** Decides for each message whether it is lost or delayed. */
  #meet({ from, to, server }: Connection, stream: Resealing, frame: Buffer): void {
    const kind = frame[1] ?? 0;
    const send = (): void => void server.write(stream.seal(frame));
    const isAnswer = ANSWERS.has(kind);
    this.#bytes += frame.length;
    if (!isAnswer && kind !== FRAME_KINDS["keep-alive"]) this.#requests += 1;
    if (!this.#isOpen(from, to)) return;
    const { isUnreliable, hasLongReordering } = this.weather;
    if (!isUnreliable) {
      send();
      return;
    }
    if (this.#random.next() < LOSS) return;
    const waitMs = isAnswer ? 0 : this.#random.below(REQUEST_WAIT_MS_MAX + 1);
    const delayMs = isAnswer && hasLongReordering ? longDelayMs(this.#random) : waitMs;
    if (delayMs === 0) send();
    else setTimeout(send, delayMs);
  }
}

/** Splits a stream into its messages, and seals each one again when it is sent. */
class Resealing {
  readonly #records: FrameReader;
  readonly #frames = new FrameReader(FRAMES);
  readonly #sealer: RecordSealer;

  constructor(key: Buffer) {
    this.#records = new FrameReader(new RecordOpener(key));
    this.#sealer = new RecordSealer(key);
  }

  /** Returns the bodies of the frames that are complete. */
  *open(bytes: Buffer): Generator<Buffer, void, undefined> {
    this.#records.push(bytes);
    for (let record = this.#records.next(); record !== undefined; record = this.#records.next()) {
      this.#frames.push(record);
      for (let frame = this.#frames.next(); frame !== undefined; frame = this.#frames.next()) {
        yield frame;
      }
    }
  }

  seal(frame: Buffer): Buffer {
    const contents = Buffer.alloc(FRAMES.prefixBytes + frame.length);
    contents.writeUInt32LE(frame.length);
    frame.copy(contents, FRAMES.prefixBytes);
    return Buffer.concat(this.#sealer.sealAll([contents]));
  }
}
