/**
 * Takes nodes away while something else happens, and brings them back. The caller chooses the
 * nodes and the moment. These functions do not wait until the nodes serve again.
 */
import type { Cluster } from "../../../loadtest/processes/cluster.ts";

/** Kills the nodes at once with `kill -9`, and starts them again when `meanwhile` has ended. */
export async function killAndRestart(
  cluster: Cluster,
  ids: readonly number[],
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  await Promise.all(ids.map((id) => cluster.end(id, "SIGKILL")));
  await meanwhile?.();
  for (const id of ids) cluster.start(id);
}

/** A frozen node keeps its connections, so the others only notice its silence. */
export async function freezeAndResume(
  cluster: Cluster,
  ids: readonly number[],
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  for (const id of ids) cluster.process(id).signal("SIGSTOP");
  await meanwhile();
  for (const id of ids) cluster.process(id).signal("SIGCONT");
}
