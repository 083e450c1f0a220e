/**
 * The output of a run with many test files: a line for each process that has ended, the details of
 * each failed test, and one summary for all.
 */
import { PassThrough } from "node:stream";
import { spec } from "node:test/reporters";

/**
 * The lines of the summary, which Node's runner prints for each process, and this report once at
 * the end.
 */
const TOTALS = ["tests", "suites", "pass", "fail", "cancelled", "skipped", "todo"];
const CLOSING = new Set([...TOTALS, "duration_ms"]);
const SLOWEST_SHOWN = 10;

export class Report {
  #events = new PassThrough({ objectMode: true });
  #totals = new Map(TOTALS.map((name) => [name, 0]));
  #durations = [];
  /** The totals of Node.js leave out suites that fail in a hook, or while they are defined. */
  #failedSuites = 0;
  #startedAtMs = performance.now();
  #processes;
  #isDetailed;
  #printed;

  /** `isDetailed` lists all tests instead of only the failed ones. */
  constructor(processes, isDetailed) {
    this.#processes = processes;
    this.#isDetailed = isDetailed;
    const output = this.#events.compose(new spec());
    output.pipe(process.stdout);
    this.#printed = new Promise((resolve) => output.once("end", resolve));
  }

  /** Adds a process that has ended, with all of its events. */
  add(name, events, durationMs) {
    this.#durations.push({ name, durationMs });
    const failedBefore = this.#failed;
    const testsBefore = this.#totals.get("tests");
    for (const event of this.#counted(events)) this.#events.write(event);
    if (this.#isDetailed) return;
    const tests = this.#totals.get("tests") - testsBefore;
    const mark = this.#failed > failedBefore ? "FAILED " : "";
    const place = `${this.#durations.length} of ${this.#processes}`;
    this.#say(`${place}: ${mark}${name}: ${tests} tests in ${inSeconds(durationMs)}`);
  }

  /** Prints the summary. Resolves with true if there were tests and none failed. */
  async end(hint) {
    if (this.#isDetailed) this.#saySlowest();
    this.#totals.set("duration_ms", Math.round(performance.now() - this.#startedAtMs));
    for (const [name, value] of this.#totals) this.#say(`${name} ${value}`);
    if (hint !== undefined) this.#say(hint);
    this.#events.end();
    await this.#printed;
    // A run without any tests fails, too, because a filter that matches nothing proves nothing.
    return this.#totals.get("tests") > 0 && this.#failed === 0;
  }

  get #failed() {
    return this.#totals.get("fail") + this.#totals.get("cancelled") + this.#failedSuites;
  }

  #say(message) {
    this.#events.write({ type: "test:diagnostic", data: { nesting: 0, message } });
  }

  /** Adds up the summaries, and returns the other events that must be printed. */
  *#counted(events) {
    let ofOneTest = [];
    for (const event of events) {
      const [, name, value] = /^(\w+) ([\d.]+)$/.exec(event.data?.message ?? "") ?? [];
      const isClosing = event.type === "test:diagnostic" && event.data.nesting === 0;
      if (isClosing && CLOSING.has(name)) {
        if (this.#totals.has(name)) this.#totals.set(name, this.#totals.get(name) + Number(value));
        continue;
      }
      ofOneTest.push(event);
      const isSuite = event.data?.details?.type === "suite";
      if (isSuite && event.type === "test:fail") this.#failedSuites += 1;
      const isOver = /^test:(pass|fail)$/.test(event.type) && event.data.nesting === 0;
      if (!isOver) continue;
      if (this.#isDetailed || event.type === "test:fail") yield* ofOneTest;
      ofOneTest = [];
    }
    if (this.#isDetailed) yield* ofOneTest;
  }

  /** Lists the slowest processes, which are the best ones to make faster. */
  #saySlowest() {
    const slowest = this.#durations.sort((a, b) => b.durationMs - a.durationMs);
    for (const { name, durationMs } of slowest.slice(0, SLOWEST_SHOWN)) {
      this.#say(`${inSeconds(durationMs)}: ${name}`);
    }
  }
}

function inSeconds(durationMs) {
  return `${(durationMs / 1000).toFixed(1)} s`;
}
