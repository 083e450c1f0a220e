/**
 * `raft-kv recover`: when most nodes are lost for good, all that one disk holds becomes a backup,
 * from which a new cluster begins. It is on purpose that nothing goes on under the old name: what
 * the lost nodes had acknowledged may be missing, and who speaks to the new one is to know that.
 *
 * It changes nothing in the directory, so it can be done for each node that is left.
 */
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import type { Member } from "../../../raft/index.ts";
import {
  findIdentity,
  LockLostError,
  lockDirectory,
  NodeFileSystem,
} from "../../../storage/index.ts";
import { SystemClock, wallTimeMs } from "../../platform/clock.ts";
import { readSurvivor, type SurvivorState } from "../repair/survivor-state.ts";
import type { Written } from "./place.ts";
import { saveState } from "./save-state.ts";

export interface Recovered {
  readonly keys: number;
  readonly revision: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The number of entries that may not have been committed. */
  readonly doubtful: number;
  readonly damage: readonly { readonly file: string; readonly offset: number }[];
  /** The addresses of this node. */
  readonly own: Member | undefined;
  readonly backup: Written;
}

/** Rejects with the reason if no backup can be made; then there is no file. */
export async function recover(directory: string, file: string): Promise<Recovered> {
  if (!existsSync(directory)) throw new Error(`there is no directory ${directory}`);
  const fileSystem = new NodeFileSystem();
  const identity = findIdentity(fileSystem, directory);
  if (identity === undefined) throw new Error(`${directory} is not a data directory of raft-kv`);
  const clock = new SystemClock();
  const lock = await lockDirectory({ directory, host: hostname(), clock, wallTimeMs });
  try {
    const { clusterId, nodeId } = identity;
    const state = readSurvivor({ fileSystem, directory, clusterId, nodeId });
    // Reading blocks the renewal of the lock, and may take long enough for a node to start here.
    if (!lock.check.confirmSync()) throw new LockLostError(directory);
    return { ...summaryOf(state), backup: await save(state, file) };
  } finally {
    await lock.release();
  }
}

function save({ survey, machine, lastIndex }: SurvivorState, file: string): Promise<Written> {
  const { clusterId: cluster, nodeId: node } = survey.identity;
  const time = new Date(wallTimeMs()).toISOString();
  const source = { cluster, node, time, index: lastIndex, consistency: "survivor" };
  return saveState(machine, source, file);
}

function summaryOf({ survey, machine, lastIndex }: SurvivorState): Omit<Recovered, "backup"> {
  const { hardState, snapshot, prefix, places, configuration, identity } = survey;
  const known = Math.max(hardState.commitIndex, snapshot?.metadata.index ?? 0);
  const members = configuration?.configuration.members ?? [];
  return {
    keys: machine.reader.withCollections.keyCount,
    revision: machine.revision,
    lastIndex,
    lastTerm: prefix.at(-1)?.term ?? snapshot?.metadata.term ?? 0,
    doubtful: Math.max(0, lastIndex - known),
    damage: places.map(({ file, offset }) => ({ file, offset })),
    own: members.find(({ id }) => id === identity.nodeId),
  };
}
