/** A single node for data that a release has written. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { createCluster } from "../../loadtest/processes/cluster.ts";
import { type Cluster, ROOT, serverScript } from "../real/support/cluster-process.ts";
import { RELEASE_LIST } from "./release-list.ts";

export const RELEASES_FOLDER = join(ROOT, "test", "releases");
/** The folder with the programs, commands and requests of the last release. */
export const INTERFACE = "interface";
/**
 * The folders of the listed releases, named by a version or a commit. That of a coming release is
 * not among them, since it has its `write.sh` before it has data.
 */
export const RELEASES = readdirSync(RELEASES_FOLDER).filter((name) => {
  return RELEASE_LIST.some(({ version, commit }) => name === version || name === commit);
});

/** The token and the peer address name a stored cluster. Its node listens at free ports. */
export const STORED = { token: "stored", peerAddress: "127.0.0.1:11711" } as const;
export const STORED_NAME = {
  flags: ["--token", STORED.token],
  standBefore: async () => STORED.peerAddress,
};

/** The node is not started yet, and ends with the test. */
export async function storedCluster(context: TestContext): Promise<Cluster> {
  const cluster = await createCluster({
    script: serverScript(),
    nodes: 1,
    etcd: true,
    ...STORED_NAME,
  });
  context.after(async () => {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  });
  return cluster;
}

/** Gives the node the data directory that is packed in this folder of a release. */
export function unpack(cluster: Cluster, folder: string): void {
  unpackInto(dirname(cluster.node(1).directory), folder);
}

/** The data directory becomes `node1` in `home`. */
export function unpackInto(home: string, folder: string): void {
  extract(home, `${folder}/node1.tar.gz`);
}

/** `archive` is a path below the folder of the releases. */
export function extract(home: string, archive: string): void {
  execFileSync("tar", ["-xzf", join(RELEASES_FOLDER, archive), "--no-same-owner", "-C", home]);
}

/** Returns the folders that have this file, as paths below the folder of the releases. */
export function foldersWith(file: string): readonly string[] {
  return RELEASES.flatMap((release) => {
    return readdirSync(join(RELEASES_FOLDER, release)).map((name) => `${release}/${name}`);
  }).filter((folder) => existsSync(join(RELEASES_FOLDER, folder, file)));
}

/** Makes a folder that is removed after the test. */
export function scratchFolder(context: TestContext): string {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-stored-"));
  context.after(() => rmSync(home, { recursive: true, force: true }));
  return home;
}

/** Returns the data directories and backups of a release, as paths below its folder. */
export function storedFilesOf(release: string): readonly string[] {
  return ["node1.tar.gz", "store.backup", "backups.tar.gz"].flatMap((file) => {
    return foldersWith(file)
      .filter((folder) => dirname(folder) === release)
      .map((folder) => `${basename(folder)}/${file}`);
  });
}

/** Returns a backup with the state of a stored file. `recover` makes one from a data directory. */
export async function backupOf(
  path: string,
  home: string,
  recover: (directory: string, file: string) => Promise<unknown>,
): Promise<string> {
  if (path.endsWith(".backup")) return join(RELEASES_FOLDER, path);
  extract(home, path);
  if (basename(path) === "backups.tar.gz") {
    const name = readdirSync(join(home, "backups")).find((each) => each.endsWith(".backup"));
    return join(home, "backups", name ?? "");
  }
  const file = join(home, "recovered.backup");
  await recover(join(home, "node1"), file);
  return file;
}

/** By default, keys and delays end at their dates, so the checks would depend on the day. */
export function restoring(file: string): readonly string[] {
  return ["--restore", file, "--restore-clock", "off"];
}
