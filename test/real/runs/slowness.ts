/**
 * Tries slow disks, CPUs and links on real processes, at the leader and at all nodes. etcd gets the
 * same cause at the same time. Both mostly wait, so they hardly compete for the machine.
 */
import { amount, program, text } from "../../../loadtest/options.ts";
import { findProgram } from "../../../loadtest/processes/program.ts";
import { lockCostOfOutage } from "./slowness/sicknesses.ts";
import { startOurs, startTheirs } from "./slowness/stores.ts";
import { type Cause, type Outcome, RESUME_MS_MAX, tryCause } from "./slowness/trial.ts";
import { machineLine } from "./this-machine.ts";

const CAUSES: readonly Cause[] = [
  { slow: { kind: "disk", ms: 3_000 }, at: "leader" },
  { slow: { kind: "disk", ms: 1_200 }, at: "all" },
  { slow: { kind: "disk", ms: 3_000 }, at: "all" },
  { slow: { kind: "disk", ms: 1_000 }, at: "all", besides: "kill" },
  { slow: { kind: "disk", ms: 3_000 }, at: "all", besides: "kill" },
  { slow: { kind: "cpu" }, at: "leader" },
  { slow: { kind: "cpu" }, at: "all" },
  { slow: { kind: "cpu" }, at: "all", besides: "kill" },
  { slow: { kind: "cpu" }, at: "all", besides: "reset" },
  { slow: { kind: "link", ms: 2_000 }, at: "leader" },
  { slow: { kind: "link", ms: 2_000 }, at: "all" },
  { slow: { kind: "link", ms: 2_000 }, at: "all", besides: "kill" },
  { slow: { kind: "link", ms: 1_100 }, at: "all", besides: "reset" },
  { slow: { kind: "link", ms: 2_000 }, at: "all", besides: "reset" },
  { slow: { kind: "stalls" }, at: "leader" },
  { slow: { kind: "deafness" }, at: "leader" },
];
const OUTAGE = "growing stalls at both followers, and then an outage";
/** Beside one sick node, writes pause for a second. The rest allows for a busy machine. */
const SICK_PAUSE_MS_MAX = 4_000;
const BESIDES = { kill: ", the leader is killed", reset: ", connections are reset" } as const;

function nameOf({ slow, at, besides }: Cause): string {
  if (slow.kind === "stalls") return "growing stalls at the leader";
  if (slow.kind === "deafness") return "a candidate stops receiving";
  const what =
    "ms" in slow
      ? `${slow.kind === "disk" ? "flushes" : "round trips"} of ${slow.ms / 1_000} s`
      : "2 % of a core";
  return `${what} at ${at === "all" ? "all nodes" : "the leader"}${besides ? BESIDES[besides] : ""}`;
}

function describe({ pauseMs, writes, elections }: Outcome): string {
  const pause =
    pauseMs === undefined ? `over ${RESUME_MS_MAX / 1_000}` : (pauseMs / 1_000).toFixed(1);
  return `pause ${pause} s, ${writes} writes, ${elections} elections`;
}

export const RUN = program({
  details:
    "Needs root, strace and ss; compares with the etcd in the PATH, if there is one. Ends with " +
    "code 1 if raft-kv acknowledges no write for 60 s, or for 4 s beside a stalling leader or a " +
    "deaf candidate, if it loses a write or a lock, or if it takes slowness for an overload. " +
    "Other pauses are only printed.",
  options: {
    seconds: amount("how long each cause lasts at least", 30),
    only: text("TEXT", "only the causes whose name has this text"),
  },
  run: async ({ seconds, only = "" }) => {
    const causes = CAUSES.filter((cause) => nameOf(cause).includes(only));
    const hasOutage = OUTAGE.includes(only);
    const faults = causes.length === 0 && !hasOutage ? [`no cause has "${only}" in its name`] : [];
    // Each child process has a listener that kills it when this process exits.
    process.setMaxListeners(20);
    const hasEtcd = findProgram("etcd") !== undefined;
    for (const cause of causes) {
      const name = nameOf(cause);
      const { kind } = cause.slow;
      const isCompared = hasEtcd && kind !== "deafness";
      const [ours, theirs] = await Promise.all([
        tryCause(startOurs, cause, 1_000 * seconds),
        isCompared
          ? tryCause(startTheirs, cause, 1_000 * seconds).then(describe, String)
          : "not tried",
      ]);
      console.log(`${name}\n  raft-kv: ${describe(ours)}\n  etcd:    ${theirs}`);
      if (ours.pauseMs === undefined) faults.push(`${name}: the writes did not resume`);
      else if ((kind === "stalls" || kind === "deafness") && ours.pauseMs > SICK_PAUSE_MS_MAX) {
        faults.push(`${name}: one sick node held up the others`);
      }
      if (ours.overloads > 0) faults.push(`${name}: ${ours.overloads} writes were OVERLOADED`);
      if (ours.lostKeys.length > 0) faults.push(`${name}: lost ${ours.lostKeys.join(", ")}`);
    }
    if (hasOutage) {
      const costMs = await lockCostOfOutage();
      console.log(`${OUTAGE}\n  raft-kv: a lock loses ${costMs ?? "all its"} ms`);
      if (costMs === undefined) faults.push(`${OUTAGE}: the lock is gone`);
    }
    console.log(machineLine());
    for (const fault of faults) console.error(`FAILED: ${fault}`);
    return faults.length === 0 ? 0 : 1;
  },
});
