/** Clients that put, delete and run transactions until a fault interrupts them. */
import { randomBytes } from "node:crypto";
import type { SeededRandom } from "../../../../raft/random.ts";
import { chance } from "../../../../raft/testing/dice.ts";
import { until } from "../../support/cluster-process.ts";
import { readState, untilReady, write } from "./calls.ts";
import { type Changes, Ledger } from "./ledger.ts";
import { GUEST_PATIENCE_MS } from "./rig.ts";

const CLIENTS = [0, 1, 2, 3];
const KEYS_OF_A_CLIENT = 12;

/** No two values are alike, so that an old one cannot pass for a new one. */
function uniqueText(length: number): string {
  return randomBytes(8 + Math.floor(length * 0.75)).toString("base64url");
}

export class Writers {
  readonly ledger: Ledger;
  readonly #random: SeededRandom;

  /** Without `now`, only the present can be judged. */
  constructor(random: SeededRandom, now = (): number => 0) {
    this.ledger = new Ledger(now);
    this.#random = random;
  }

  /** Causes `fault` amid the writes, once `count` of them have succeeded and none has failed. */
  async interrupt(url: string, count: number, fault: () => Promise<unknown>): Promise<void> {
    const goal = this.ledger.acknowledged + count;
    const failures: unknown[] = [];
    let isOver = false;
    const keepWriting = async (client: number): Promise<void> => {
      while (!isOver) {
        const changes = this.#drawChanges(client);
        const acknowledge = this.ledger.send(client, changes);
        acknowledge(await write(url, changes));
      }
    };
    const running = CLIENTS.map((each) => keepWriting(each).catch((error) => failures.push(error)));
    try {
      await until({ what: `${count} writes succeed`, limitMs: GUEST_PATIENCE_MS }, () => {
        if (failures.length > 0) throw failures[0];
        return this.ledger.acknowledged >= goal || undefined;
      });
      await fault();
    } finally {
      isOver = true;
      await Promise.all(running);
    }
  }

  /** Waits for the node that goes on after a fault, and throws unless it has all writes. */
  async check(url: string, assertAlive?: () => void): Promise<void> {
    await untilReady(url, assertAlive);
    this.ledger.settle(await readState(url));
  }

  #drawChanges(client: number): Changes {
    const random = this.#random;
    const length = chance(random, 0.25) ? 2 + random.below(5) : 1;
    const keys = Array.from({ length }, () => `${client}/${random.below(KEYS_OF_A_CLIENT)}`);
    return new Map(keys.map((key) => [key, chance(random, 0.2) ? undefined : this.#drawValue()]));
  }

  /** Most values fit into a sector, and a few exceed a file of the log. */
  #drawValue(): string {
    const random = this.#random;
    if (chance(random, 0.6)) return uniqueText(random.below(200));
    if (chance(random, 0.8)) return uniqueText(random.below(5_000));
    return uniqueText(random.below(chance(random, 0.9) ? 40_000 : 300_000));
  }
}
