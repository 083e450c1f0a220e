/** What a simulated replica knows of long commands: tiny parts, and a stand-in for scripts. */

import { isBudgeted } from "../../../../server/kv/2-commands/command/wide-command.ts";
import { partsOf } from "../../../../server/kv/5-machine/staging.ts";
import {
  decodeCall,
  encodeCall,
  isCall,
  type KvReader,
  type KvResult,
  LongRules,
} from "../../../../server/kv/index.ts";
import type { CallRunner } from "../../../../server/replica/index.ts";
import { BUSY_MS } from "../environment/long-steps.ts";
import type { LongShape } from "../shape.ts";

export function longRulesOf(reader: KvReader, shape: LongShape | undefined): LongRules {
  return shape === undefined ? new LongRules(reader) : new TinyRules(reader, shape);
}

class TinyRules extends LongRules {
  readonly #shape: LongShape;

  constructor(reader: KvReader, shape: LongShape) {
    super(reader);
    this.#shape = shape;
  }

  override get busyMs(): number {
    return Math.min(super.busyMs, BUSY_MS);
  }

  override isLarge(command: Uint8Array): boolean {
    return this.busyMs > 0 && command.length > this.#shape.largeBytes && isBudgeted(command);
  }

  override partsOf(command: Uint8Array): readonly Uint8Array[] {
    return partsOf(command, this.#shape.partBytes);
  }
}

/** Returns a call whose effects are this command, which the ledger then finds in the log. */
export function asScript(command: Uint8Array): Uint8Array {
  return encodeCall(Buffer.from(command).toString("latin1"));
}

/** Runs the calls of `asScript`, each of which is long work. */
export function scriptRunner(work: () => void): CallRunner<KvResult> {
  return {
    isCall,
    run: ([call], _isAlone, isLong) => {
      if (isLong !== true || call === undefined) return "long";
      work();
      const command = Buffer.from(decodeCall(call.command)?.payload ?? "", "latin1");
      return { ran: [0], command, answers: (result) => result && [result] };
    },
  };
}
