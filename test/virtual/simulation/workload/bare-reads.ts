/**
 * The reads of a client without the client library: of one key, of a range, and of past revisions.
 * Every result is checked against the ledger immediately.
 */

import { LIMITS } from "../../../../clients/contract.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import { hasDroppedValue, prefixEnd } from "../../../../server/kv/index.ts";
import type { RecordedCall } from "../../../judges/linearizability/index.ts";
import { promised } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance } from "../environment/chance.ts";
import type { Process } from "../node/node-parts.ts";
import type { PageRequest } from "../specification/versions.ts";
import type { Standing } from "./standing.ts";
import { FREE } from "./store-wishes.ts";
import { drawPrefix, observed } from "./translation.ts";
import { keysOf } from "./wishes.ts";

/** The keys whose values may be large. */
const LARGE_VALUES: PageRequest = { prefix: FREE, start: FREE, limit: 3 };

interface Reading {
  readonly key: string;
  readonly minRevision: number;
  readonly floor: number;
  readonly call: RecordedCall | undefined;
}

/** The probability that a client that lists keys also reads an earlier revision. */
const PAST_CHANCE = 0.7;

/** Random generators, one for each purpose. */
export interface ReadDice {
  readonly keys: SeededRandom;
  readonly lists: SeededRandom;
  readonly past: SeededRandom;
}

export class BareReads {
  readonly #cluster: Cluster;
  readonly #standing: Standing;
  readonly #dice: ReadDice;

  constructor(cluster: Cluster, standing: Standing, dice: ReadDice) {
    this.#cluster = cluster;
    this.#standing = standing;
    this.#dice = dice;
  }

  read(consistency: "linearizable" | "stale"): void {
    const { ledger, shape, tally, history } = this.#cluster;
    const key = keysOf(shape)("key ", this.#dice.keys.below(shape.keys));
    const call =
      consistency === "stale"
        ? undefined
        : history.call(`${this.#standing.client}`, { kind: "get", key });
    const minRevision = chance(this.#dice.keys, 0.7) ? this.#standing.seenRevision : 0;
    const floor = ledger.seen;
    this.#standing.underWay += 1;
    const forward = chance(this.#dice.keys, 0.9);
    const request = { consistency, minRevision, forward };
    this.#cluster.read(this.#standing.chooseNode(1), request, (outcome, process) => {
      this.#standing.underWay -= 1;
      tally.count(`${consistency} read ${outcome.kind}`);
      const isMade = outcome.kind === "granted" && process !== undefined;
      if (!isMade) call?.fail();
      else this.#judgeRead({ key, minRevision, floor, call }, outcome.used, process);
    });
  }

  #judgeRead({ key, minRevision, floor, call }: Reading, used: string, process: Process): void {
    const { ledger, tally } = this.#cluster;
    const { appliedIndex, revision, reader } = process.machine;
    tally.count(`read by ${used}`);
    const record = reader.get(key);
    ledger.read(key, record, appliedIndex, revision);
    promised(
      "not-linearizable",
      revision >= minRevision,
      () => `a read at revision ${revision} was to wait for revision ${minRevision}`,
    );
    if (used !== "stale") ledger.readIsFresh(appliedIndex, floor);
    call?.ok({ kind: "record", record: observed(record), revision });
    this.#standing.saw(revision);
  }

  list(consistency: "linearizable" | "stale"): void {
    const { ledger, tally } = this.#cluster;
    const prefix = drawPrefix(this.#dice.lists);
    const request = { prefix, start: prefix, limit: 1 + this.#dice.lists.below(6) };
    const minRevision = chance(this.#dice.lists, 0.7) ? this.#standing.seenRevision : 0;
    const isLinearizable = consistency === "linearizable";
    const revisionMin = isLinearizable ? Math.max(minRevision, ledger.seenRevision) : minRevision;
    const floor = ledger.seen;
    this.#standing.underWay += 1;
    const asked = { consistency, minRevision, forward: true };
    this.#cluster.read(this.#standing.chooseNode(1), asked, (outcome, process) => {
      this.#standing.underWay -= 1;
      tally.count(`${consistency} list ${outcome.kind}`);
      if (outcome.kind !== "granted" || process === undefined) return;
      const { appliedIndex, revision, reader } = process.machine;
      if (chance(this.#dice.past, PAST_CHANCE))
        this.#readPast(
          process,
          this.#cluster.shape.hasLargeValues === true ? LARGE_VALUES : request,
        );
      const query = { ...request, end: prefixEnd(prefix), bytesMax: LIMITS.listBytesMax };
      const { items, next } = reader.list(query);
      ledger.listed(request, { items, isLast: next === undefined }, revision, revisionMin);
      if (isLinearizable) ledger.readIsFresh(appliedIndex, floor);
      this.#standing.saw(revision);
    });
  }

  /** Reads at a revision near the limits of the history, on either side. */
  #readPast({ machine }: Process, request: PageRequest): void {
    const { ledger, tally } = this.#cluster;
    const { appliedIndex, revision, reader } = machine;
    const first = reader.compactedRevision - 2;
    const past = Math.max(0, first + this.#dice.past.below(revision - first + 3));
    const view = reader.at(past);
    ledger.askedFor(past, appliedIndex, typeof view === "string" ? view : "known");
    tally.count(typeof view === "string" ? `past read: ${view}` : "past read");
    if (typeof view === "string") return;
    const query = { ...request, end: prefixEnd(request.prefix), bytesMax: LIMITS.listBytesMax };
    const { items, next } = view.list(query);
    ledger.listed(request, { items, isLast: next === undefined }, past, 0, appliedIndex);
    if (hasDroppedValue({ items })) tally.count("past read: dropped value");
  }
}
