/** Repeatedly damages the disks of real nodes at random. */
import { count, program, seed } from "../../../loadtest/options.ts";
import { sweep } from "./repair/sweep.ts";

export const RUN = program({
  details: "What is lost, different or never repaired ends it with code 1 and the seed.",
  options: {
    rounds: count("how often disks are damaged", 20),
    seed: seed(),
    nodes: count("nodes of the cluster, 3 or 5", 3),
  },
  run: async ({ rounds, seed, nodes }) => {
    const say = (line: string): void => console.log(line);
    say(`seed ${seed}, ${rounds} rounds, ${nodes} nodes`);
    try {
      const { repairs, slowestMs } = await sweep({ rounds, seed, nodes, say });
      say(`${repairs} disks repaired, the slowest in ${slowestMs.toFixed(0)} ms; nothing lost`);
      return 0;
    } catch (error) {
      say(`FAILED with --seed ${seed}: ${error instanceof Error ? error.stack : String(error)}`);
      return 1;
    }
  },
});
