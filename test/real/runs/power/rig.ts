/** What all parts of the run share: the files of the guest and of the image, and the ports. */
import { join } from "node:path";
import { outputOf } from "../../../../loadtest/processes/program.ts";
import { ROOT } from "../../support/cluster-process.ts";

export interface Rig {
  /** The folder for all temporary files. */
  readonly home: string;
  /** These two lead to the guest. */
  readonly shellPort: number;
  readonly guestPort: number;
  /** These two are for a node on the host. */
  readonly hostPort: number;
  readonly peerPort: number;
}

/** How long anything in the guest may take. An emulated CPU is tens of times slower. */
export const GUEST_PATIENCE_MS = 600_000;
const PROGRAM_LIMIT_SECONDS = 900;
export const IMAGE_ARCHIVE = "image.tar";

/** Runs a program in the root of the clone, and throws if it fails. */
export function onHost(file: string, ...args: readonly string[]): Promise<string> {
  return outputOf({ file, args, directory: ROOT }, PROGRAM_LIMIT_SECONDS);
}

/** Builds the guest, and meanwhile the image, since the guest reaches no registry. */
export async function build({ home }: Rig, needsImage: boolean, mirror = ""): Promise<void> {
  const image = `home=$1/image; source test/real/build-image.sh
    "\${BUILDAH[@]}" push --quiet raft-kv "docker-archive:$1/${IMAGE_ARCHIVE}:raft-kv:latest"
    rm -rf "$home"`;
  const builds = [onHost("test/real/runs/power/build-guest.sh", home, mirror)];
  if (needsImage) builds.push(onHost("bash", "-euo", "pipefail", "-c", image, "bash", home));
  await allEnded(builds);
}

/** Like `Promise.all`, but the failure of one job does not leave the others running. */
export async function allEnded(jobs: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(jobs);
  await Promise.all(jobs);
}

/** The guest's own installation, so that the host reads its files with the same lmdb. */
export function installedScript({ home }: Rig): string {
  return join(home, "root/usr/local/bin/raft-kv");
}
