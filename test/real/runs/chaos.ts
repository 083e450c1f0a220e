/**
 * Tests real processes under random faults. Clients work while nodes are killed, frozen and cut
 * off, and disks become full or damaged. Then all faults end, and every answer and every
 * acknowledged write is checked.
 */
import {
  amount,
  count,
  list,
  oneOf,
  onOff,
  program,
  seed,
  text,
} from "../../../loadtest/options.ts";
import { startAgain } from "../../long/again.ts";
import { CATALOG } from "./chaos/catalog.ts";
import { describeEpisode, describeReport, EPISODE_HEAD } from "./chaos/report.ts";
import { runChaos } from "./chaos/run.ts";
import { TRUSTING } from "./grow.ts";
import { ANY_SPEED, machineLine } from "./this-machine.ts";

const FAULTS = CATALOG.map(({ name }) => name);

export const RUN = program({
  details:
    "Then operators do all that they can (npm run long -- grow), unless only some faults are " +
    "wanted. Ends with code 1 when a promise was broken, and says where history, logs " +
    `and data are kept.\n\nfaults: ${FAULTS.join(", ")}`,
  options: {
    minutes: amount("how long faults strike", 1),
    seed: seed(),
    nodes: count("nodes of the cluster, from 3", 3),
    clients: count("clients that work meanwhile", 6),
    largeClients: count("further clients, whose commands write 20,000 elements", 2),
    faults: list("of the faults above (all)", oneOf(FAULTS)),
    faultsOnly: onOff("end after the faults, without what operators do"),
    out: text("DIR", "keeps history, logs and data there in any case"),
    anySpeed: ANY_SPEED,
  },
  run: async (options) => {
    const { minutes, seed, nodes, clients, largeClients, faults, out, anySpeed } = options;
    const kinds = CATALOG.filter(({ name }) => faults?.includes(name) ?? true);
    console.log(`chaos: seed ${seed}, ${nodes} nodes, ${clients} clients, ${minutes} minutes`);
    console.log(`faults: ${kinds.map(({ name }) => name).join(", ")}\n`);
    console.log(EPISODE_HEAD);
    const report = await runChaos({
      seed,
      nodes,
      clients,
      largeClients,
      kinds,
      lastsMs: minutes * 60_000,
      directory: out,
      say: (line) => console.log(line),
      onEpisode: (episode) => console.log(describeEpisode(episode)),
    });
    for (const line of describeReport(report)) console.log(line);
    console.log(machineLine());
    const [first] = report.violations;
    if (first !== undefined) {
      // Logs of CI often keep only the last line.
      console.log(`broken with seed ${seed}: ${first.split("\n", 1)[0]}; see ${report.directory}`);
      return 1;
    }
    console.log("kept: every promise");
    if (faults !== undefined || options.faultsOnly) return 0;
    console.log();
    const speed = anySpeed ? ["--any-speed"] : [];
    return await startAgain(TRUSTING, ["grow", "--seed", String(seed), ...speed]);
  },
});
