/**
 * Checks and locks the data directory at the start of a node.
 *
 * A flag or a variable may override the `data` of the config file, as the systemd unit does. If
 * that happens on all members, they found an empty cluster with the old id, and every check passes.
 * So a founder never starts on an empty directory while an overridden setting may name its data,
 * unless it has the flag `--restore`. A `restore` in the environment or the file does not count: it
 * may be left from the first start, and would bring back an old backup.
 */
import { hostname } from "node:os";
import { dirname, resolve } from "node:path";
import type { Clock } from "../../raft/index.ts";
import {
  type DirectoryLock,
  errnoOf,
  findIdentity,
  isUnassigned,
  lockDirectory,
  NodeFileSystem,
} from "../../storage/index.ts";
import { wallTimeMs } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { ServerConfig } from "./settings/config.ts";

type DataSettings = Pick<
  ServerConfig,
  "id" | "data" | "members" | "overriddenData" | "hasRestoreFlag"
>;

interface DirectoryUser {
  readonly log: Logger;
  readonly clock: Clock;
  /** Called if another process has taken the lock. */
  readonly fail: (error: Error) => void;
}

/** The node would start empty, although an overridden setting may name its data. */
export class OverriddenDataError extends Error {
  override readonly name = "OverriddenDataError";
  readonly code = "overridden-data";
}

export async function takeDataDirectory(
  settings: DataSettings,
  { log, clock, fail }: DirectoryUser,
): Promise<DirectoryLock> {
  const directory = resolve(settings.data);
  log.info({ event: "data-directory", directory }, "opening the data directory");
  checkOverridden(settings, directory, log);
  return await lockDirectory({
    directory,
    host: hostname(),
    clock,
    wallTimeMs,
    onCompromised: fail,
    onNoSocket: (errno) =>
      log.warn(
        { event: "lock-without-socket", directory, errno },
        "the data directory takes neither flock nor a socket, so a node in another container can take it while this one is frozen",
      ),
    onWait: (wait) =>
      log.warn(
        { event: "lock-awaited", directory, ...wait },
        "waiting for the lock of the data directory to expire, because its owner may still run",
      ),
  });
}

function checkOverridden(settings: DataSettings, directory: string, log: Logger): void {
  const mayBeAccident = settings.members.length > 0 && !settings.hasRestoreFlag;
  for (const { value, origin, overriddenBy } of settings.overriddenData) {
    if (typeof value !== "string") continue;
    const ignored = resolve(value);
    if (ignored === directory) continue;
    const problem = `${overriddenBy} (${directory}) overrides ${origin} (${ignored})`;
    const risk = riskOfIgnoring(ignored, settings.id);
    if (risk !== undefined && mayBeAccident && ownerOf(directory) === undefined) {
      throw new OverriddenDataError(`${problem}, but ${directory} has no data, and ${risk}`);
    }
    // `raft-kv dev` gives each node a folder inside the directory that the setting names.
    if (risk === undefined && ignored === dirname(directory)) continue;
    log.warn(
      { event: "data-overridden", problem },
      "the setting of the data directory is overridden",
    );
  }
}

/** Returns undefined if the directory certainly has no data of this node. */
function riskOfIgnoring(directory: string, nodeId: number): string | undefined {
  try {
    return ownerOf(directory) === nodeId ? `${directory} has this node's data` : undefined;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return `${directory} cannot be checked (${error.message})`;
  }
}

/** Returns the id of the node whose data a directory has. */
function ownerOf(directory: string): number | undefined {
  try {
    const identity = findIdentity(new NodeFileSystem(), directory);
    return identity === undefined || isUnassigned(identity) ? undefined : identity.nodeId;
  } catch (error) {
    const errno = errnoOf(error);
    if (errno === "ENOENT" || errno === "ENOTDIR") return undefined;
    throw error;
  }
}
