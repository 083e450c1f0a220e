/** What a simulated replica knows of long commands: tiny parts. */

import { isBudgeted } from "../../../../server/kv/2-commands/command/wide-command.ts";
import { partsOf } from "../../../../server/kv/5-machine/staging.ts";
import { type KvReader, LongRules } from "../../../../server/kv/index.ts";
import type { KvParts } from "../../../../server/node/assemble-replica.ts";
import { BUSY_MS } from "../environment/long-steps.ts";
import type { LongShape } from "../shape.ts";

export function longRulesOf(shape: LongShape | undefined): KvParts["newLongRules"] {
  return shape && ((reader, isOnDisk) => new TinyRules(reader, isOnDisk, shape));
}

class TinyRules extends LongRules {
  readonly #shape: LongShape;

  constructor(reader: KvReader, isOnDisk: boolean, shape: LongShape) {
    super(reader, isOnDisk);
    this.#shape = shape;
  }

  override get busyMs(): number {
    return Math.min(super.busyMs, BUSY_MS);
  }

  override isLarge(command: Uint8Array): boolean {
    return command.length > this.#shape.largeBytes && isBudgeted(command);
  }

  override partsOf(command: Uint8Array): Iterable<Uint8Array> {
    return partsOf(command, this.#shape.partBytes);
  }
}
