/** Slows running processes from outside, so that any program is slowed in the same way. */
import { tmpdir } from "node:os";
import { limitCpu } from "../../../../loadtest/processes/control-group.ts";
import { Program } from "../../../../loadtest/processes/program.ts";
import { until } from "../../../../loadtest/processes/until.ts";

/** Each function returns another one that ends the slowness. */
export async function slowFlushes(pid: number, calls: string, ms: number): Promise<() => void> {
  const delay = [`--trace=${calls}`, `--inject=${calls}:delay_enter=${ms}ms`];
  const args = ["--follow-forks", "--output=/dev/null", ...delay, `--attach=${pid}`];
  const strace = new Program({ file: "strace", args, directory: tmpdir() });
  await until({ what: "strace has attached", limitMs: 10_000 }, () => {
    strace.assertAlive();
    return strace.hasPrinted("attached") || undefined;
  });
  return () => strace.end();
}

/** Leaves the process 2 % of a core. */
export function slowCpu(pid: number): () => void {
  const group = limitCpu(`raft-kv-slow-${pid}`, { quotaMs: 5, periodMs: 250 });
  if (group === undefined) throw new Error("there is no permission to create a control group");
  group.add(pid);
  return () => group.remove();
}
