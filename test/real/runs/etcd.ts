/** Sends random calls to an etcd and to this store, and compares the answers and events. */
import { count, onOff, program, text } from "../../../loadtest/options.ts";
import { compare, describe, type Sides } from "../support/etcd/compare.ts";
import { startEtcds, startOurs, whyNotCompared } from "../support/etcd/nodes.ts";
import { Side } from "../support/etcd/side.ts";

export const RUN = program({
  details:
    "Needs etcd 3.5.13 or later, in the PATH or named by ETCD. Ends with code 1 when there are differences, and prints the seed and the fewest calls that lead to each.",
  options: {
    from: count("the first seed", 1),
    seeds: count("how many seeds", 100),
    calls: count("calls for each seed", 300),
    etcds: onOff("compare two etcds with each other"),
    address: text("ADDRESS", "compare with the server at this address"),
  },
  run: async ({ from, seeds, calls, etcds, address }) => {
    const missing = whyNotCompared();
    if (missing !== undefined) throw new Error(missing);
    const etcd = await startEtcds(1);
    const other = etcds || address !== undefined ? await startEtcds(1) : await startOurs(1);
    const sides: Sides = [
      new Side("etcd", etcd.endpoints[0] ?? ""),
      new Side(etcds ? "the other" : "ours", address ?? other.endpoints[0] ?? ""),
    ];
    let differing = 0;
    for (let seed = from; seed < from + seeds; seed += 1) {
      const difference = await compare(sides, seed, calls);
      if (difference === undefined) continue;
      differing += 1;
      console.log(`seed ${seed}:\n${describe(difference, sides)}`);
      console.log(`replay: npm run long -- etcd --calls ${calls} --seeds 1 --from ${seed}`);
    }
    for (const side of sides) side.close();
    for (const nodes of [etcd, other]) nodes.stop();
    console.log(`${seeds} seeds of ${calls} calls: ${differing} with a difference`);
    return differing === 0 ? 0 : 1;
  },
});
