/**
 * One of the two servers of a comparison: sends calls to it, and returns what it answers in a form
 * that is equal for equal servers. Revisions are counted from the beginning of the run.
 */
import { EtcdClient, type EtcdOutcome, type GrpcStream } from "./client.ts";
import type { MethodName } from "./messages.ts";
import { type RandomCall, STREAMS } from "./random-calls.ts";
import { WatchLog } from "./watch-log.ts";
import { isMessage, listOf, type Message, type Value } from "./wire.ts";

const LIMIT_MS = 20_000;
const ASK_AGAIN_MS = 20;
const EVERYTHING = { key: "\0", range_end: "\0" };
/** A watch that no random call cancels. Without any watch, a stream tells no progress. */
const CONSTANT_WATCH = "1000";
const REVISIONS = new Set(["revision", "create_revision", "mod_revision", "compact_revision"]);
/** These differ between any two clusters. */
const OWN = new Set(["cluster_id", "member_id", "raft_term"]);
/** A lease of less than this could end during the run. */
const SHORT_SECONDS = 30;

interface Stream {
  readonly stream: GrpcStream;
  readonly log: WatchLog;
  /** The highest revision at which one of its watches begins. */
  furthest: number;
}

export class Side {
  readonly name: string;
  readonly #client: EtcdClient;
  #streams: readonly Stream[] = [];
  /** The revision at which the run began, the newest one, and the oldest that can be read. */
  #base = 0;
  #head = 0;
  #oldest = 0;

  constructor(name: string, address: string) {
    this.name = name;
    this.#client = new EtcdClient(address);
  }

  close(): void {
    this.#endStreams();
    this.#client.close();
  }

  #endStreams(): void {
    for (const { stream } of this.#streams) stream.cancel();
    this.#streams = [];
  }

  /** Removes all data, history and watches of the last run. */
  async begin(): Promise<void> {
    this.#endStreams();
    const { leases } = await this.#expect("LeaseLeases", {});
    for (const lease of listOf(leases)) {
      if (isMessage(lease)) await this.#expect("LeaseRevoke", { ID: lease["ID"] ?? "" });
    }
    await this.#expect("Put", { key: "a", value: "" });
    await this.#expect("DeleteRange", EVERYTHING);
    await this.#expect("Compact", { revision: String(this.#head) });
    this.#base = this.#head;
    this.#oldest = this.#head;
    this.#streams = Array.from({ length: STREAMS }, () => {
      const log = new WatchLog();
      return { log, stream: this.#client.watch((message) => log.add(message)), furthest: 0 };
    });
    const request = { ...EVERYTHING, watch_id: CONSTANT_WATCH, prev_kv: true };
    for (const at of this.#streams.keys()) await this.#watch(at, { create_request: request });
  }

  async #expect(method: MethodName, request: Message): Promise<Message> {
    const answer = await this.#call(method, request);
    if ("answer" in answer) return answer.answer;
    throw new Error(`${this.name} refuses ${method}: ${JSON.stringify(answer.error)}`);
  }

  async #call(method: MethodName, request: Message, form: "grpc" | "json" = "grpc") {
    const answer = await this.#client.call(method, request, form);
    if ("answer" in answer) {
      const { result, header } = answer.answer;
      this.#head = Math.max(this.#head, revisionIn(isMessage(result) ? result["header"] : header));
    }
    return answer;
  }

  /** Sends a call, and returns what is to be compared. */
  async ask(call: RandomCall): Promise<Value> {
    const request = this.#resolved(call.request);
    if (call.kind === "watch") {
      await this.#watch(call.stream, request);
      return "sent";
    }
    const answer = await this.#call(call.method, request, call.form);
    if (call.method === "Compact" && "answer" in answer) this.#oldest = Number(request["revision"]);
    if (call.method === "LeaseGrant") return await this.#granted(request, answer);
    return this.#comparable(inOrder(answer));
  }

  /** Revokes leases that would end during the run, or whose id no other call could name. */
  async #granted(request: Message, answer: EtcdOutcome): Promise<Value> {
    if (!("answer" in answer)) return this.#comparable(answer);
    const { ID = "0", TTL } = answer.answer;
    const isChosen = Number(request["ID"] ?? 0) === 0;
    if (isChosen || Number(TTL) < SHORT_SECONDS) await this.#expect("LeaseRevoke", { ID });
    return this.#comparable(isChosen ? { ...answer.answer, ID: "chosen by the server" } : answer);
  }

  async #watch(at: number, request: Message): Promise<void> {
    const { stream, log, ...rest } = this.#streamAt(at);
    const { create_request: created, cancel_request: canceled } = request;
    const before = log.replies;
    stream.send(request);
    const isAnswered = isMessage(canceled)
      ? log.isOpen(String(canceled["watch_id"] ?? "0"))
      : isMessage(created);
    if (!isAnswered) return;
    await this.#until(log, "answers a watch", () => log.replies > before);
    if (!isMessage(created)) return;
    const start = Number(created["start_revision"] ?? 0);
    this.#streamAt(at).furthest = Math.max(rest.furthest, start);
    const id = log.lastCreated;
    if (start <= 0 || start >= this.#oldest || id === undefined) return;
    await this.#until(log, "ends a watch of compacted changes", () => log.isCompacted(id));
    stream.send({ cancel_request: { watch_id: id } });
  }

  async #until(log: WatchLog, what: string, isSo: () => boolean): Promise<void> {
    while (!isSo()) {
      if (!(await log.next(LIMIT_MS))) throw new Error(`${this.name} never ${what}`);
    }
  }

  #streamAt(at: number): Stream {
    const stream = this.#streams[at];
    if (stream === undefined) throw new Error(`there is no stream ${at}`);
    return stream;
  }

  /** Waits until all watches have sent what they must, and returns it. */
  async settle(): Promise<Value> {
    // A notification of this new revision cannot be older than the last watch. A stream also tells
    // no progress while one of its watches begins in the future.
    do await this.#expect("Put", { key: "b", value: "settled" });
    while (this.#streams.some(({ furthest }) => furthest > this.#head));
    const logs: Value[] = [];
    for (const { stream, log } of this.#streams) {
      const deadline = performance.now() + LIMIT_MS;
      while (log.progress < this.#head) {
        if (performance.now() > deadline) throw new Error(`${this.name} never tells its progress`);
        stream.send({ progress_request: {} });
        // It is not answered before all watches have caught up.
        while (log.progress < this.#head && (await log.next(ASK_AGAIN_MS)));
      }
      logs.push(this.#comparable(log.take()));
    }
    return logs;
  }

  /** Replaces the names of revisions by numbers. */
  #resolved(message: Message): Message {
    const each = (value: Value): Value => {
      if (isMessage(value)) return this.#resolved(value);
      if (typeof value === "object") return value.map(each);
      const [, distance] = /^head([+-]\d+)?$/u.exec(String(value)) ?? [];
      if (distance === undefined) return value === "head" ? String(this.#head) : value;
      return String(Math.max(1, this.#head + Number(distance)));
    };
    return Object.fromEntries(Object.entries(message).map(([name, value]) => [name, each(value)]));
  }

  /**
   * When an event of the compacted revision is sent, etcd no longer has the previous value. This
   * store may have it.
   */
  #withoutCompacted(event: Message): Message {
    const { prev_kv: _, ...rest } = event;
    const { kv } = rest;
    const isCompacted = isMessage(kv) && Number(kv["mod_revision"]) <= this.#oldest;
    return isCompacted ? rest : event;
  }

  #comparable(value: Value): Value {
    if (typeof value === "string" || typeof value === "boolean") return value;
    if (!isMessage(value)) return value.map((each) => this.#comparable(each));
    return Object.fromEntries(
      Object.entries(this.#withoutCompacted(value)).map(([name, each]) => {
        if (OWN.has(name)) return [name, "its own"];
        const isRevision = REVISIONS.has(name) && Number(each) > 0;
        return [name, isRevision ? `base+${Number(each) - this.#base}` : this.#comparable(each)];
      }),
    );
  }
}

function revisionIn(header: Value | undefined): number {
  return isMessage(header) ? Number(header["revision"] ?? 0) : 0;
}

/** Leases are listed by the time that they have left, and their keys in any order. */
function inOrder(answer: EtcdOutcome): EtcdOutcome {
  if (!("answer" in answer)) return answer;
  const lists = ["leases", "keys"].flatMap((name) => {
    const list = answer.answer[name];
    return list === undefined ? [] : [[name, sorted(listOf(list))]];
  });
  return { answer: { ...answer.answer, ...Object.fromEntries(lists) } };
}

function sorted(list: readonly Value[]): readonly string[] {
  return list.map((each) => JSON.stringify(each)).sort((one, other) => (one < other ? -1 : 1));
}
