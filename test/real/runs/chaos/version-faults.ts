/**
 * Restarts a node with another version: the current or the next one (../support/upgrade). The
 * upgrade is never finished, so each node can go back at any time, regardless of how it ended.
 */
import { type DrawFault, drawMs, pick } from "./fault.ts";
import { stop } from "./node-faults.ts";

const AWAY_MS = { min: 20, max: 1000 };

export const exchangeOne: DrawFault = (context) => {
  const { world, random } = context;
  const { cluster, nextBuild } = world;
  const { id } = pick(random, cluster.nodes);
  const signal = random.below(2) === 0 ? "SIGTERM" : "SIGKILL";
  const isNew = cluster.buildOf(id) === nextBuild;
  return {
    text: `${signal === "SIGKILL" ? "kill" : "stop"} node ${id} for ${isNew ? "this" : "the next"} version`,
    lastsMs: drawMs(random, AWAY_MS.min, AWAY_MS.max),
    begin: async () => {
      if (!cluster.process(id).isRunning) return;
      if (signal === "SIGTERM") await stop(context, id);
      else await cluster.end(id, signal);
    },
    end: async () => {
      cluster.install(id, isNew ? undefined : nextBuild);
      cluster.start(id);
    },
    fired: () => 1,
  };
};
