/**
 * Records the newest events of this node, which are its log messages at any log level, so that they
 * can be read later.
 *
 * Repeated events in a row are counted as one.
 */
import type { NodeEvent } from "../../../clients/contract.ts";
import { type EventFields, type Logger, SECRET_FIELDS } from "../../platform/logger.ts";

const EVENTS_MAX = 1_000;
const UNKEPT: ReadonlySet<string> = new Set([...SECRET_FIELDS, "stack"]);
/**
 * The fields whose texts describe only nodes. Any other text may come from a client or name one, as
 * in a script's line, an admin's call or an error. So the text of a new field is for admins, too.
 */
const PUBLIC_TEXTS: ReadonlySet<string> = new Set([
  "role",
  "cause",
  "reason",
  "members",
  "before",
  "protocol",
  "advice",
  "help",
]);

/** Returns the event as a token that is no admin's may see it. */
export function publicEvent(event: NodeEvent): NodeEvent {
  const shown = Object.entries(event.fields).filter(
    ([name, value]) => value === null || typeof value === "number" || PUBLIC_TEXTS.has(name),
  );
  return { ...event, fields: Object.fromEntries(shown) };
}

export class Recorder {
  readonly #wallTimeMs: () => number;
  #events: NodeEvent[] = [];
  #lastId = 0;
  #lastText = "";

  constructor(wallTimeMs: () => number) {
    this.#wallTimeMs = wallTimeMs;
  }

  record(level: NodeEvent["level"], { event: code, ...all }: EventFields, message: string): void {
    const fields = Object.fromEntries(Object.entries(all).filter(([name]) => !UNKEPT.has(name)));
    const time = this.#wallTimeMs();
    const text = `${message} ${JSON.stringify(fields)}`;
    const last = this.#events.at(-1);
    this.#lastId++;
    if (last !== undefined && text === this.#lastText) {
      // The event gets a new id, so that clients asking for newer events receive it.
      const again = { ...last, id: this.#lastId, times: last.times + 1, lastTime: time };
      this.#events[this.#events.length - 1] = again;
      return;
    }
    this.#lastText = text;
    const said = { level, code, message, fields };
    this.#events.push({ id: this.#lastId, time, ...said, times: 1, lastTime: time });
    // Removes many at a time, since each removal moves all others.
    if (this.#events.length >= 2 * EVENTS_MAX) this.#events = this.#events.slice(-EVENTS_MAX);
  }

  /** 0 if there were no events yet. */
  get lastId(): number {
    return this.#lastId;
  }

  /** Returns the newest events after an id, oldest first. */
  after(id: number): readonly NodeEvent[] {
    return this.#events.slice(-EVENTS_MAX).filter((event) => event.id > id);
  }
}

/** Passes all messages to `log`, and records them except for details. */
export function recordingLogger(log: Logger, recorder: Recorder): Logger {
  const both = (level: NodeEvent["level"]) => (fields: EventFields, message: string) => {
    recorder.record(level, fields, message);
    log[level](fields, message);
  };
  return {
    debug: (fields, message) => log.debug(fields, message),
    info: both("info"),
    warn: both("warn"),
    error: both("error"),
  };
}
