/** Below feature level 6 there is no long work, so a script that does too much fails. */
import type { RespLimits } from "../limits.ts";
import { STEPS_MAX } from "../scripts/lua/step-counter.ts";
import type { ScriptRules } from "../scripts/script-rules.ts";
import { TOO_MUCH } from "../scripts/unit-run.ts";

const TOO_LONG_REPLY =
  "-ERR the reply is too large to be passed on: read less, or ask the leader; nothing was done\r\n";

export function level5ScriptRules(limits: RespLimits): ScriptRules {
  return {
    // Followers start an election after 250 ms, and BullMQ needs nearly that on a slow machine.
    time: { mostMs: 200, farMs: 300 },
    stepsMax: STEPS_MAX,
    replyBytesMax: (roomBytes, isForwarded) =>
      isForwarded ? limits.forwardedReplyBytesMax : roomBytes,
    problemOf(draft, _reply, exceededBytes) {
      if (draft.isFull) return `-${TOO_MUCH}\r\n`;
      return exceededBytes === undefined ? undefined : TOO_LONG_REPLY;
    },
  };
}
