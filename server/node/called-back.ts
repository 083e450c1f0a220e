/**
 * A node that was called back by members of its cluster (`replica/members/recall.ts`): what the
 * process does from then on, and at each later start, whatever its settings say. It joins as a new
 * member does, with an empty disk, and waits until an operator has made it one.
 */
import {
  findIdentity,
  findRecall,
  isOfCluster,
  type Recall,
  recallDirectory,
  vacateUnused,
} from "../../storage/index.ts";
import type { CalledBack } from "../replica/index.ts";
import type { NodeContext } from "./mode.ts";

/** The context itself for a node that was not. The caller holds the directory's lock. */
export function calledBack(context: NodeContext): NodeContext {
  const { config, storage } = context;
  if (config.survivor) return context;
  storage.fileSystem.makeDirectorySync(storage.directory);
  const recall = findRecall(storage);
  // Other settings are for another cluster, and are judged by what the directory holds.
  const isMeant = recall !== undefined && isOfCluster(recall, config.clusterId);
  return isMeant ? joining(context, recall) : context;
}

/** What the process goes on with; the replica has let go of the directory. */
export function answerCall(context: NodeContext, call: CalledBack): NodeContext {
  const { log, storage } = context;
  if (call.kind === "doubted") {
    const found = findIdentity(storage.fileSystem, storage.directory);
    if (found !== undefined) vacateUnused(storage, found);
    return { ...context, doubted: call.claim };
  }
  const { by, recall } = call;
  recallDirectory(storage, recall);
  const next = joining(context, recall);
  log.error(
    { event: "recalled", member: by, cluster: recall.clusterId, directory: storage.directory },
    "a member knows this node with another disk, which was lost: the node stops serving requests. What was " +
      "stored here since then is in files named refounded-…",
  );
  return next;
}

function joining(context: NodeContext, recall: Recall): NodeContext {
  const { clusterId } = recall;
  return {
    ...context,
    config: { ...context.config, members: [], clusterId },
    storage: { ...context.storage, clusterId, mintFounding: undefined },
    recalled: recall,
  };
}
