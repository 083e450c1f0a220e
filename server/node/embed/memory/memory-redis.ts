/** Redis commands for a store in memory, which also does the leader's part of running scripts. */
import type { Clock } from "../../../../raft/index.ts";
import { valueLimit } from "../../../api/access/value-limit.ts";
import type { NodeGateway } from "../../../api/gateway.ts";
import { Channels, RespService } from "../../../api/resp/index.ts";
import { ScriptHost } from "../../../api/resp/scripts/script-host.ts";
import type { KvResult } from "../../../kv/index.ts";
import { inMicrotask, SystemClock } from "../../../platform/clock.ts";
import { threadCpuMs } from "../../../platform/cpu-time.ts";
import type { WriteOutcome } from "../../../replica/outcome.ts";

interface Parts {
  readonly gateway: NodeGateway;
  readonly clock: Clock;
  readonly version: string;
  readonly valueBytesMax: number | undefined;
}

export function memoryRedis({ gateway: store, clock, version, valueBytesMax }: Parts): RespService {
  const { reader, clocks } = store;
  const channels = new Channels(clock);
  // An endless script must end although the store's time stands still.
  const realClock = new SystemClock();
  const workClock = { now: () => realClock.now(), cpuMs: threadCpuMs };
  const scripts = new ScriptHost({ channels, reader, clocks, workClock, log: () => {} });
  const gateway: NodeGateway = {
    reader,
    clocks,
    submit: (write, done) => {
      // The store answers while it applies an entry, when the next command must not begin yet.
      const later = (outcome: WriteOutcome): void => clock.soon(() => done(outcome));
      if (scripts.isCall(write.command)) runScripts(scripts, store, write.command, later);
      else store.submit(write, later);
    },
    read: (request, done) => clock.soon(() => store.read(request, done)),
    doLongWork: (work) => store.doLongWork(work),
    askMembers: (question, done) => store.askMembers(question, done),
    onHandOver: (listener) => store.onHandOver(listener),
    onAdvance: (listener) => store.onAdvance(listener),
    leader: () => store.leader(),
    hasState: () => store.hasState(),
    isReady: () => store.isReady(),
    status: () => store.status(),
  };
  const limits = { valueBytesMax: valueLimit(store, valueBytesMax), connectionsMax: 0 };
  return new RespService({ gateway, channels, clock, version, ...limits });
}

function runScripts(
  scripts: ScriptHost,
  store: NodeGateway,
  command: Uint8Array,
  done: (outcome: WriteOutcome) => void,
): void {
  const calls = [{ command, isForwarded: false }];
  const short = scripts.run(calls, true);
  const run = short === "long" ? scripts.run(calls, true, true) : short;
  if (typeof run === "string") throw new Error("the call is alone, and may be long");
  const answer = (effects: KvResult | undefined): void => {
    const [result] = run.answers(effects) ?? [];
    if (result === undefined) inMicrotask(() => runScripts(scripts, store, command, done));
    else done({ kind: "applied", result });
  };
  if (run.command === undefined) answer(undefined);
  else {
    store.submit({ command: run.command, forward: false }, (outcome) =>
      outcome.kind === "applied" ? answer(outcome.result) : done(outcome),
    );
  }
}
