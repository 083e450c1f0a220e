/**
 * Follows the remedies of the manual as written. Each drill has a cluster of its own, causes an
 * incident, checks the verdict and the alerts, and types the commands that `doctor` prints or the
 * page has.
 */
import { list, oneOf, path, program, UsageError } from "../../../loadtest/options.ts";
import { Machines } from "../support/walk/machines.ts";
import { FIRST } from "../support/walk/nodes.ts";
import { allLost, fullDisks, lostDisk, lostMajority } from "./drills/disks.ts";
import { hangingDisks, oneHangingDisk } from "./drills/hanging-disks.ts";
import { deletedPrefix, expiredCertificates, lostAdminToken, rollback } from "./drills/mistakes.ts";
import { Site } from "./drills/site.ts";

/** The cluster must be healthy after each step. */
type Step = (site: Site, release: string) => Promise<void>;

const found: Step = (site) => site.found();

const DRILLS: Readonly<Record<string, readonly Step[]>> = {
  "lost-disk": [found, lostDisk],
  "lost-majority": [found, lostMajority],
  "all-lost": [found, allLost],
  "restored-lost-disk": [found, allLost, lostDisk],
  "restored-lost-majority": [found, allLost, lostMajority],
  "two-full-disks": [(site) => fullDisks(site, "followers")],
  "all-full-disks": [(site) => fullDisks(site, "all")],
  "one-hanging-disk": [oneHangingDisk],
  "two-hanging-disks": [(site) => hangingDisks(site, "followers")],
  "all-hanging-disks": [(site) => hangingDisks(site, "all")],
  "deleted-prefix": [found, deletedPrefix],
  "lost-admin-token": [found, lostAdminToken],
  "expired-certificates": [found, expiredCertificates],
  rollback: [rollback],
};
const NAMES = Object.keys(DRILLS);

export const RUN = program({
  details: `Needs root, loop devices, curl, OpenSSL 3 and Prometheus. The drills are ${NAMES.join(", ")}.`,
  options: {
    only: list("only these drills", oneOf(NAMES)),
    release: path("FILE", "dist/bin/raft-kv.cjs of the last release, for the drill rollback"),
  },
  run: async ({ only = NAMES, release = "" }) => {
    if (only.includes("rollback") && release === "") {
      throw new UsageError("the drill rollback needs --release");
    }
    let code = 0;
    for (const [name, steps] of Object.entries(DRILLS)) {
      if (only.includes(name) && !(await passes(name, steps, release))) code = 1;
    }
    return code;
  },
});

async function passes(name: string, steps: readonly Step[], release: string): Promise<boolean> {
  const startedAtMs = performance.now();
  const site = new Site(await Machines.start());
  try {
    for (const step of steps) {
      await step(site, release);
      await site.healthy();
    }
    const writes = await site.writer.audit();
    for (const id of FIRST) await site.nodes.assertServes(id);
    await site.prometheus.audit();
    console.log(`${name}: ${Math.round((performance.now() - startedAtMs) / 1_000)} s, ${writes}`);
    return true;
  } catch (error) {
    console.log(`${name}: FAILED`, error);
    for (const id of FIRST) {
      console.log(`machine ${id}:\n${(await site.machines.type(id, "tail log")).output}`);
    }
    return false;
  } finally {
    await site.close();
  }
}
