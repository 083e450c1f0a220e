/**
 * The connection of a Redis client. Bytes arrive in order, in chunks that may be cut anywhere, and
 * each chunk a little later than the previous one.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Connection } from "../../../../server/api/resp/connection/connection.ts";
import { encodeWords, type Reply, ReplyReader, type Words } from "../../../judges/redis/reply.ts";
import { promised } from "../checks/violation.ts";
import { CLIENT_LATENCY_MS_MAX, type Cluster } from "../cluster.ts";
import { between, chance, exponential } from "../environment/chance.ts";
import type { Process } from "../node/node-parts.ts";
import { connectTo } from "../node/redis-front.ts";
import { jsonOf } from "./operation.ts";

const CONNECTION_MS_MEAN = 4_000;
/** How long a client that reads slowly takes on average. */
const SLOW_MS = 150;

export interface Asked {
  readonly words: Words;
  readonly judge: (reply: Reply) => void;
}

export class Line {
  /** The commands without a reply. */
  readonly asked: Asked[] = [];
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #process: Process;
  readonly #onEnd: () => void;
  readonly #endsAtMs: number;
  readonly #reader = new ReplyReader();
  #connection: Connection | undefined;
  /** The arrival time of the latest chunk in each direction. */
  readonly #arrivesAtMs = { there: 0, here: 0 };
  #isOver = false;

  /** `onEnd` is called when the node closes the connection. */
  constructor(cluster: Cluster, random: SeededRandom, process: Process, onEnd: () => void) {
    this.#cluster = cluster;
    this.#random = random;
    this.#process = process;
    this.#onEnd = onEnd;
    this.#endsAtMs = cluster.scheduler.nowMs + exponential(random, CONNECTION_MS_MEAN);
    this.#carry("there", () => process.clock.deliver(() => this.#open()));
  }

  isServed(isStopped: boolean): boolean {
    const isThere = this.#cluster.endpoints.some(({ process }) => process === this.#process);
    return (
      isThere && !this.#isOver && (isStopped || this.#cluster.scheduler.nowMs < this.#endsAtMs)
    );
  }

  /** `onArrival` is called inside the process, before the first of the commands begins. */
  send(commands: readonly Asked[], onArrival?: (process: Process) => void): void {
    this.asked.push(...commands);
    const bytes = commands.map(({ words }) => encodeWords(words)).join("");
    for (let from = 0; from < bytes.length; ) {
      const length = chance(this.#random, 0.5) ? bytes.length : 1 + this.#random.below(40);
      const chunk = Buffer.from(bytes.slice(from, from + length), "latin1");
      const isFirst = from === 0;
      const arrive = (): void => {
        if (isFirst) onArrival?.(this.#process);
        this.#connection?.receive(chunk);
      };
      this.#carry("there", () => this.#process.clock.deliver(arrive));
      from += length;
    }
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#carry("there", () => this.#process.clock.deliver(() => this.#connection?.closed()));
  }

  #open(): void {
    this.#connection = connectTo(this.#process, this.#cluster, {
      write: (text) => {
        this.#carry("here", () => this.#hear(text));
        const isSlow = chance(this.#random, 0.1);
        if (isSlow) {
          const takenMs = exponential(this.#random, SLOW_MS);
          this.#cluster.scheduler.after(takenMs, () =>
            this.#process.clock.deliver(() => this.#connection?.drained()),
          );
        }
        return !isSlow;
      },
      end: () => this.#carry("here", this.#onEnd),
      cutOff: () => this.#carry("here", this.#onEnd),
      pause: () => {},
      resume: () => {},
    });
  }

  #hear(text: string): void {
    for (const reply of this.#reader.take(text)) {
      if (this.#isOver) return;
      const first = this.asked.shift();
      promised("not-linearizable", first !== undefined, () => `${jsonOf(reply)} answers nothing`);
      first?.judge(reply);
    }
  }

  #carry(direction: "there" | "here", run: () => void): void {
    const { scheduler } = this.#cluster;
    const arrival = scheduler.nowMs + between(this.#random, 0.05, CLIENT_LATENCY_MS_MAX);
    const atMs = Math.max(arrival, this.#arrivesAtMs[direction] + 0.001);
    this.#arrivesAtMs[direction] = atMs;
    scheduler.at(atMs, run);
  }
}
