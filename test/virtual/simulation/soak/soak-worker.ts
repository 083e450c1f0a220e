/**
 * Runs the seeds that it receives, one after another, until the parent disconnects. The parent
 * decides about Ctrl+C, which a terminal sends to both.
 */

import { useKernel } from "../environment/kernel.ts";
import { simulate } from "../simulation.ts";
import { resultOf, type SoakJob } from "./soak-job.ts";

useKernel();
process.on("message", async (job: SoakJob) => {
  const startedUs = process.cpuUsage();
  const run = await simulate(job);
  const { user, system } = process.cpuUsage(startedUs);
  process.send?.(resultOf(run, (user + system) / 1000));
});
process.on("disconnect", () => process.exit(0));
process.on("SIGINT", () => undefined);
