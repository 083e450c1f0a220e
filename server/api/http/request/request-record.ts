/** Tells the node's activity (insight/activity.ts) of each request, when its answer begins. */
import type { Socket } from "node:net";
import {
  type ByteString,
  DATABASE_COUNT,
  type Keys,
  keyIn,
  percentDecoded,
  prefixEnd,
} from "../../../kv/index.ts";
import type { Activity, Client, Effect, Failure, Finished, Meter } from "../../insight/index.ts";
import { type PathPattern, pathOf } from "../routing/path-pattern.ts";
import type { Paths } from "../routing/paths.ts";

const METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT", "POST", "PATCH", "DELETE"]);
const WRITING: ReadonlySet<string> = new Set(["PUT", "POST", "PATCH", "DELETE"]);
const OTHER = "other";
const NOT_DATA =
  /^(?!\/v1\/)|^\/v1\/(?:cluster|clients|events|status|members|tokens|tickets|roles|quotas|backup|journal|redis|batch)/u;
/** A key that is missing and a condition that does not hold are answers, not failures. */
const FAILURES: ReadonlyMap<number, Failure | undefined> = new Map([
  [401, "unauthenticated"],
  [403, "forbidden"],
  [404, undefined],
  [409, undefined],
  [412, undefined],
  [429, "limited"],
  [507, "full"],
]);

export class RequestRecords {
  readonly activity: Activity;
  readonly paths: Paths;
  readonly #meters = new Map<string, Map<string, Meter>>();

  constructor(activity: Activity, paths: Paths) {
    this.activity = activity;
    this.paths = paths;
  }

  clientOf(socket: Socket): Client {
    return this.activity.clientOf("http", socket);
  }

  /** `pattern` is undefined for an unknown path, and `method` may be any word from a client. */
  meterOf(pattern: PathPattern | undefined, method: string): Meter {
    const route = pattern?.path ?? OTHER;
    return this.#meters.get(route)?.get(method) ?? this.#add(route, method);
  }

  #add(route: string, called: string): Meter {
    const method = METHODS.has(called) ? called : OTHER;
    const effect: Effect = NOT_DATA.test(route) ? "none" : WRITING.has(method) ? "write" : "read";
    // Keys, locks and similar objects share one route, in which a star replaces their name.
    const shown = route.replace(/:\w+/u, "*");
    const meter = this.activity.meters.named("http", `${method} ${shown}`, effect);
    this.#meters.set(route, (this.#meters.get(route) ?? new Map()).set(method, meter));
    return meter;
  }
}

/** The door and the handlers add what only they know. */
export class RequestRecord implements Finished {
  meter: Meter;
  startedMs: number | undefined;
  isWrite: boolean;
  token: string | undefined;
  forwardedFor: string | undefined;
  failure: Failure | undefined;
  status = 0;
  /** The keys in the body of the request, up to `keysMax`. */
  named: readonly Keys<ByteString>[] | undefined;
  readonly #activity: Activity;
  readonly #client: Client;
  readonly #records: RequestRecords;
  #target: string;
  #pattern: PathPattern | undefined;

  constructor(
    records: RequestRecords,
    client: Client,
    method: string,
    target: string,
    nowMs: number,
  ) {
    this.#pattern = records.paths.patternOf(target);
    this.meter = records.meterOf(this.#pattern, method);
    this.startedMs = this.#pattern?.path === "/v1/watch" ? undefined : nowMs;
    this.isWrite = WRITING.has(method);
    this.#activity = records.activity;
    this.#client = client;
    this.#records = records;
    this.#target = target;
  }

  /** Counts the request within a tunnel instead of the tunnel. */
  retarget(method: string, target: string): void {
    this.#pattern = this.#records.paths.patternOf(target);
    this.meter = this.#records.meterOf(this.#pattern, method);
    if (this.#pattern?.path === "/v1/watch") this.startedMs = undefined;
    this.isWrite = WRITING.has(method);
    this.#target = target;
  }

  /** Returns the record of a call in this batch. The calls are the writes, not the batch. */
  ofCall(method: string, target: string): RequestRecord {
    const nowMs = this.startedMs ?? 0;
    const record = new RequestRecord(this.#records, this.#client, method, target, nowMs);
    record.token = this.token;
    record.forwardedFor = this.forwardedFor;
    this.isWrite = false;
    return record;
  }

  get address(): string {
    return this.#client.address;
  }

  get keysMax(): number {
    return this.#activity.keysMax;
  }

  get database(): number | undefined {
    const [, number] = /\?(?:.*&)?db=(\d{1,2})(?:&|$)/u.exec(this.#target) ?? [];
    return Number(number) < DATABASE_COUNT ? Number(number) : undefined;
  }

  answered(status: number): void {
    const first = Math.trunc(status / 100);
    this.meter.byClass[first] = (this.meter.byClass[first] ?? 0) + 1;
    this.status = status;
    if (FAILURES.has(status)) this.failure = FAILURES.get(status);
    else if (first >= 4) this.failure = first === 4 ? "invalid" : "unavailable";
    this.#activity.finished(this.#client, this, this.#activity.clock.now());
  }

  keys(): readonly Keys<ByteString>[] {
    return this.named ?? keysIn(this.#pattern, this.#target, this.database ?? 0);
  }
}

/** Other parameters may be secret, such as a ticket, and so is the id of a session. */
function keysIn(
  pattern: PathPattern | undefined,
  target: string,
  database: number,
): readonly Keys<ByteString>[] {
  if (pattern?.path === "/v1/sessions/:id") return [];
  const param = pattern?.paramIn(target) ?? "";
  if (param !== "") return [{ key: keyIn(database, decoded(param)) }];
  const query = target.slice(pathOf(target).length + 1);
  const all = (name: string): ByteString[] =>
    query
      .split("&")
      .filter((part) => part.startsWith(`${name}=`))
      .map((part) => keyIn(database, decoded(part.slice(name.length + 1).replaceAll("+", " "))));
  const [start] = all("start");
  const [end] = all("end");
  return [
    ...all("key").map((key) => ({ key })),
    ...all("prefix").map((prefix) => ({ start: prefix, end: prefixEnd(prefix) })),
    ...(start === undefined && end === undefined
      ? []
      : [{ start: start ?? keyIn(database, ""), end }]),
  ];
}

/** The request may have been refused for a wrong escape. The text then stays as it was sent. */
function decoded(text: string): ByteString {
  return percentDecoded(text) ?? text;
}
