/** Checks before the start whether the existing data belongs to the same cluster. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { findIdentity, isOfCluster, isUnused, NodeFileSystem } from "../../../storage/index.ts";
import { holdsOtherData } from "../backup/restore.ts";
import { type DevPlan, MEMBERS_FILE } from "./plan.ts";

/** Returns one sentence if the nodes would refuse to restore a backup over the existing data. */
export async function restoreProblems({
  dataDirectory,
  nodes,
}: DevPlan): Promise<readonly string[]> {
  const fileSystem = new NodeFileSystem();
  const refusing = nodes.map(async ({ restore, restoreClock, data: directory, clusterId }) => {
    if (restore === undefined || !existsSync(directory)) return false;
    // The nodes report a backup that cannot be read.
    const source = { file: restore, restoreClock };
    return await holdsOtherData(source, { fileSystem, directory, clusterId }).catch(() => false);
  });
  if (!(await Promise.all(refusing)).includes(true)) return [];
  return [
    `${dataDirectory} contains a cluster, and a restore never replaces data: choose an empty directory with --data DIR before the --, or start without --restore`,
  ];
}

/**
 * Returns one sentence if the data belongs to a cluster with other members, and otherwise nothing.
 */
export function dataProblems({ dataDirectory, nodes }: DevPlan): readonly string[] {
  const fileSystem = new NodeFileSystem();
  const isForeign = nodes.some(({ data: directory, clusterId }) => {
    const found = existsSync(directory) ? findIdentity(fileSystem, directory) : undefined;
    if (found === undefined || isOfCluster(found, clusterId)) return false;
    return !isUnused({ fileSystem, directory }, found);
  });
  if (!isForeign) return [];
  const count = readdirSync(dataDirectory).filter((name) =>
    existsSync(join(dataDirectory, name, "identity")),
  ).length;
  const before =
    count === nodes.length ? "with its previous addresses and token" : `with -n ${count}`;
  const isRemembered = existsSync(join(dataDirectory, MEMBERS_FILE));
  const way = isRemembered ? "without -n, --base-port, --cluster and --token" : before;
  return [
    `${dataDirectory} contains a cluster of ${count} nodes, not this one: start it ${way}, or choose another --data`,
  ];
}
