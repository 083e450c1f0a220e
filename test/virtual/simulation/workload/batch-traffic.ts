/**
 * The batches of one library client on their way. An answer arrives in parts that end anywhere in a
 * line, and may be cut off there, so that some calls have their results and the others do not.
 */
import { BATCH_TYPE, SESSION_HEADER } from "../../../../clients/contract.ts";
import type { Body, FetchResponse } from "../../../../clients/transport/http-try.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Call } from "../../../../server/api/http/batch/calls.ts";
import { chance } from "../environment/chance.ts";
import type { Tally } from "../tally.ts";

/** What the tally must show, so that the simulator says something about batches. */
export const BATCH_USES = [
  "batch: sent",
  "batch: retried",
  "batch: read",
  "batch: write in a session",
  "batch: write without a session",
  "batch: transaction",
  "batch: lock",
  "batch: answer streamed",
  "batch: answer cut between its calls",
] as const;

type Use = (typeof BATCH_USES)[number];

const NEWLINE = 10;

export interface Link {
  readonly random: SeededRandom;
  readonly tally: Tally;
  /** Runs the function after the delay of the network. */
  readonly later: (run: () => void) => void;
  readonly isCut: () => boolean;
  /** The error of a broken connection. */
  readonly broken: Error;
}

export class BatchCounter {
  readonly #tally: Tally;
  /** The sessions and sequence numbers of the writes that have been in a batch. */
  readonly #sent = new Set<string>();

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  count(body: Body | null): void {
    const { calls }: { readonly calls: readonly Call[] } = JSON.parse(String(body));
    const stamps = calls.flatMap(
      ({ headers }) => headers?.[SESSION_HEADER]?.split(";", 2).join() ?? [],
    );
    const uses: Use[] = ["batch: sent", ...calls.map(useOf)];
    if (stamps.some((stamp) => this.#sent.has(stamp))) uses.push("batch: retried");
    for (const stamp of stamps) this.#sent.add(stamp);
    for (const use of uses) this.#tally.count(use);
  }
}

function useOf({ method, path, headers }: Call): Use {
  if (path.startsWith("/v1/txn")) return "batch: transaction";
  if (path.startsWith("/v1/locks/")) return "batch: lock";
  if (method === "GET") return "batch: read";
  const hasSession = headers?.[SESSION_HEADER] !== undefined;
  return hasSession ? "batch: write in a session" : "batch: write without a session";
}

export class BatchBody {
  readonly response: FetchResponse;
  /** Called once, when the answer has ended. */
  onEnd: () => void = () => {};
  readonly #link: Link;
  readonly #source: ReadableStreamDefaultReader<Uint8Array>;
  /** Undefined once the answer has ended. */
  #arrived: ReadableStreamDefaultController<Uint8Array> | undefined;

  /** Returns undefined for any other response, such as the refusal of a whole batch. */
  static of({ status, headers, body }: Response, link: Link): BatchBody | undefined {
    if (body === null || headers.get("content-type") !== BATCH_TYPE) return undefined;
    return new BatchBody({ status, headers }, body.getReader(), link);
  }

  private constructor(
    head: Pick<FetchResponse, "status" | "headers">,
    source: ReadableStreamDefaultReader<Uint8Array>,
    link: Link,
  ) {
    this.#link = link;
    this.#source = source;
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => {
        this.#arrived = controller;
      },
    });
    const text = () => new Response(body).text();
    const arrayBuffer = () => new Response(body).arrayBuffer();
    this.response = { ...head, text, arrayBuffer, body };
    this.#carry().catch(() => this.finish());
  }

  /** Breaks the connection, and drops the parts that have not arrived yet. */
  finish(): void {
    this.#end((arrived) => arrived.error(this.#link.broken));
  }

  async #carry(): Promise<void> {
    const { random, tally, isCut } = this.#link;
    const count = (use: Use): void => tally.count(use);
    let hasLine = false;
    for (let pieces = 1; this.#arrived !== undefined; pieces += 1) {
      const { value } = await this.#source.read();
      if (value === undefined) break;
      if (pieces === 2) count("batch: answer streamed");
      const first = value.subarray(0, random.below(value.length));
      await this.#pass(first);
      if (isCut()) {
        if (hasLine || first.includes(NEWLINE)) count("batch: answer cut between its calls");
        // Behind a proxy, an incomplete answer may end like a whole one.
        if (chance(random, 0.5)) break;
        return this.#link.later(() => this.finish());
      }
      await this.#pass(value.subarray(first.length));
      hasLine ||= value.includes(NEWLINE);
    }
    this.#end((arrived) => arrived.close());
  }

  async #pass(part: Uint8Array): Promise<void> {
    await new Promise<void>((resolve) => this.#link.later(resolve));
    this.#arrived?.enqueue(part);
  }

  #end(tell: (arrived: ReadableStreamDefaultController<Uint8Array>) => void): void {
    const arrived = this.#arrived;
    if (arrived === undefined) return;
    this.#arrived = undefined;
    tell(arrived);
    // The node's stream may have failed already.
    this.#source.cancel().catch(() => undefined);
    this.onEnd();
  }
}
