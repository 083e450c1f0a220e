/**
 * Writes a log line for calls that change rights, settings or members, or copy all data, with their
 * caller and result. A line never contains keys, values or tokens. The journal is fetched every
 * second, and is logged once per hour.
 */
import type { Clock } from "../../../../raft/index.ts";
import { type Caller, EVERYBODY } from "../../access/keyring.ts";
import type { HttpLogger } from "../logger.ts";
import type { RequestView } from "../request/request-view.ts";
import { traceOf } from "../request/trace.ts";
import { pathOf } from "../routing/path-pattern.ts";
import type { Route } from "../routing/route.ts";

const HOUR_MS = 60 * 60 * 1_000;

export class Audit {
  readonly #logger: HttpLogger;
  readonly #clock: Pick<Clock, "now">;
  /** When an hourly call was last logged, by route and token. */
  readonly #loggedMs = new Map<string, number>();

  constructor(logger: HttpLogger, clock: Pick<Clock, "now">) {
    this.#logger = logger;
    this.#clock = clock;
  }

  note(
    { id, audit }: Route,
    caller: Caller,
    request: RequestView,
    status: number,
    isDryRun = false,
  ): void {
    const who = caller === EVERYBODY ? {} : { principal: caller.name, token: caller.number };
    if (audit === "hourly" && status < 300) {
      const name = `${id} ${who.token}`;
      const now = this.#clock.now();
      if (now - (this.#loggedMs.get(name) ?? Number.NEGATIVE_INFINITY) < HOUR_MS) return;
      this.#loggedMs.set(name, now);
    }
    const what = { method: request.method, path: pathOf(request.target), status };
    const from = { from: request.remoteAddress, ...traceOf(request) };
    const fields = { event: "other", ...who, ...from, ...what } as const;
    if (isDryRun) this.#logger.info?.({ ...fields, dryRun: true }, "a dry run of an admin call");
    else this.#logger.info?.(fields, "an admin call");
  }
}
