/**
 * The lab's network (labrpc) for one-way messages. Messages that ask are treated as requests, and
 * those that answer as replies. It counts both.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { PeerMessage } from "../../../../server/replica/peer/index.ts";
import type { Conduct, Fate } from "../../simulation/environment/simulated-network.ts";
import { Wire } from "../../simulation/environment/wire.ts";
import { LOSS, longDelayMs, REQUEST_WAIT_MS_MAX } from "../weather.ts";
import type { Traffic, Weather } from "../world.ts";

export class Carriage {
  readonly #random: SeededRandom;
  readonly #weather: () => Weather;
  readonly #wire: Wire | undefined;
  #requests = 0;
  #bytes = 0;

  constructor(random: SeededRandom, weather: () => Weather, countsBytes: boolean) {
    this.#random = random;
    this.#weather = weather;
    this.#wire = countsBytes ? new Wire() : undefined;
  }

  get traffic(): Traffic {
    return { requests: this.#requests, bytes: this.#bytes };
  }

  readonly conduct: Conduct = (message) => {
    const isAnswer = isAnswering(message);
    if (!isAnswer) this.#requests += 1;
    if (this.#wire !== undefined) this.#bytes += this.#wire.bytesOf(message);
    const weather = this.#weather();
    if (!weather.isUnreliable) return undefined;
    return isAnswer ? this.#answer(weather) : this.#request();
  };

  /** A snapshot is one request in the lab, however many pieces it has here. */
  readonly losesSnapshot = (): boolean => this.#weather().isUnreliable && this.#request().isLost;

  #request(): Fate {
    const delayMs = this.#random.below(REQUEST_WAIT_MS_MAX + 1);
    return { isLost: this.#random.next() < LOSS, delayMs };
  }

  #answer({ hasLongReordering }: Weather): Fate {
    const isLost = this.#random.next() < LOSS;
    return { isLost, delayMs: hasLongReordering ? longDelayMs(this.#random) : 0 };
  }
}

function isAnswering(message: PeerMessage): boolean {
  if (message.kind !== "raft") return message.kind === "forward-results";
  return message.envelope.message.kind.endsWith("-response");
}
