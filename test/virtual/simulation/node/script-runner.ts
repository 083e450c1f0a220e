/**
 * Runs the calls of a simulated leader. Scripts run as in production, in Lua and on a draft. The
 * ledger learns of their effects before they are proposed, and checks them like any command.
 */
import type { Clock } from "../../../../raft/index.ts";
import { Channels } from "../../../../server/api/resp/channels/channels.ts";
import { executionOf } from "../../../../server/api/resp/scripts/call-answers.ts";
import type { ScriptHost } from "../../../../server/api/resp/scripts/script-host.ts";
import { decodeCommand } from "../../../../server/kv/2-commands/command/command-decoder.ts";
import { WIDE_VERSION } from "../../../../server/kv/2-commands/command/wide-command.ts";
import { decodeCall, encodeCall, isCall, type KvResult } from "../../../../server/kv/index.ts";
import type { KvParts } from "../../../../server/node/assemble-replica.ts";
import type { Call, CallRunner, Execution } from "../../../../server/replica/index.ts";
import { Violation } from "../checks/violation.ts";
import { intentOf, withRequestId } from "../workload/translation.ts";
import type { NodeSurroundings, Process } from "./node-parts.ts";

type Run = ReturnType<CallRunner<KvResult>["run"]>;

interface RunnerParts extends Pick<Process, "clock"> {
  readonly nodeId: number;
  readonly newHost: () => ScriptHost;
  readonly around: Pick<NodeSurroundings, "ledger" | "longSteps" | "tally">;
}

/** The logged reply of a call without Lua, whose answer is the result of its effects. */
const AS_RESULT = "the result";

/** Returns a call without Lua, which is long work, and whose effects are this command. */
export function asScript(command: Uint8Array): Uint8Array {
  return encodeCall(Buffer.from(command).toString("latin1"));
}

/** Returns the command of a call that `asScript` has made. */
function commandIn(call: Call): Uint8Array | undefined {
  const payload = decodeCall(call.command)?.payload ?? "";
  return payload.charCodeAt(0) === WIDE_VERSION ? Buffer.from(payload, "latin1") : undefined;
}

export class ScriptRunner implements CallRunner<KvResult> {
  readonly isCall = isCall;
  readonly #parts: RunnerParts;
  /** Most processes never run a script. */
  #host: ScriptHost | undefined;

  constructor(parts: RunnerParts) {
    this.#parts = parts;
  }

  executionOf(reply: string, result: KvResult): Execution<KvResult> {
    return reply === AS_RESULT ? { kind: "applied", result } : executionOf(reply, result);
  }

  run(calls: readonly Call[], isAlone: boolean, isLong = false, roomBytes?: number): Run {
    const { around, nodeId, clock } = this.#parts;
    if (isLong) around.longSteps.work("script", nodeId, clock);
    const commands = calls.map(commandIn);
    const [command] = commands;
    if (command !== undefined) {
      if (!isLong) return "long";
      return { ran: [0], command, answers: (one) => one && [one], loggedReplyOf: () => AS_RESULT };
    }
    const end = commands.findIndex((other) => other !== undefined);
    this.#host ??= this.#parts.newHost();
    const run = this.#host.run(end < 0 ? calls : calls.slice(0, end), isAlone, isLong, roomBytes);
    if (typeof run === "string" || run.command === undefined) return run;
    around.tally.count(isLong ? "draft of a long script" : "draft of short scripts");
    const { ledger } = around;
    const { id } = ledger.begin(intentOf(decodeCommand(run.command)), ledger.seen);
    return { ...run, command: withRequestId(run.command, id) };
  }
}

/** Scripts do not see time pass, so only their other limits end them. */
export function scriptPartsOf(clock: Clock): KvParts["scripts"] {
  return {
    channels: new Channels(clock),
    workClock: { now: () => 0, cpuMs: () => 0 },
    log: (text) => {
      throw new Violation(text);
    },
  };
}
