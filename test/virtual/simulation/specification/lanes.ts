/**
 * The queue with groups and limits. Several orders of its jobs are right, so the specification does
 * not predict the results. It has them judged, with the state of the node that executes them first.
 */
import { AssertionError } from "node:assert";
import { LaneJudge } from "../../../../server/kv/3-execution/queues/testing/lane-judge.ts";
import type { KvReader, KvResult, Operation } from "../../../../server/kv/index.ts";
import { require, Violation } from "../checks/violation.ts";
import { jsonOf } from "../workload/operation.ts";
import type { PlainCollections } from "./collections.ts";
import type { Stamp } from "./executor.ts";

export const LANE_QUEUE = "queue with lanes";
/** The most that a snapshot needs for the records that one operation adds. */
const OPERATION_BYTES = 4_096;

export class JudgedLanes {
  readonly judge = new LaneJudge(LANE_QUEUE);
  readonly #collections: PlainCollections;

  constructor(collections: PlainCollections) {
    this.#collections = collections;
  }

  execute(
    operation: Operation<string>,
    revision: number,
    stamp: Stamp & { readonly reader?: KvReader | undefined },
    answered: KvResult,
  ): KvResult {
    const { reader } = stamp;
    require(reader !== undefined, () => "no node shows the state of the queue with lanes");
    try {
      if (this.judge.judge(operation, answered, stamp, reader))
        this.#collections.noteJudged(LANE_QUEUE, revision, OPERATION_BYTES);
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      throw new Violation(`lanes: ${error.message}, after ${jsonOf(operation)}`);
    }
    return answered;
  }
}
