/**
 * Measures the CPU time of the main threads of a cluster. A node serves its requests on that
 * thread, so the busiest one limits the rate on machines with cores to spare.
 */
import type { Sample } from "../loads/load.ts";
import { mainThreadMicrosOf } from "../processes/cpu-time.ts";
import type { System } from "../systems/systems.ts";

type MainThreads = Pick<Sample, "leaderMicros" | "followerMicros">;

/**
 * Begins a measurement, which the returned function ends. The result is empty after an election,
 * because a node may then have had both roles.
 */
export async function timeMainThreads(
  system: Pick<System, "roles">,
): Promise<() => Promise<MainThreads>> {
  const roles = await system.roles?.();
  if (roles === undefined) return () => Promise.resolve({});
  const pids = [roles.leader, ...roles.followers];
  const before = pids.map(mainThreadMicrosOf);
  return async () => {
    const used = pids.flatMap((pid, at) => {
      const began = before[at];
      const ended = mainThreadMicrosOf(pid);
      return began === undefined || ended === undefined ? [] : [ended - began];
    });
    if (used.length < pids.length || (await system.roles?.())?.term !== roles.term) return {};
    const [leaderMicros, ...followers] = used;
    const followerMicros = followers.length === 0 ? undefined : Math.max(...followers);
    return { leaderMicros, followerMicros };
  };
}
