/** Which feature levels a build can work at (docs/design/kv.md). */
import { isOfOtherMeaning } from "../../storage/index.ts";
import { UnsupportedFeatureLevelError } from "./errors.ts";

/** The level of release 0.3.0. Its meaning is final, including what the meter counts. */
export const LEVEL_6 = 6;

const OTHER_MEANING =
  `this data has feature level ${LEVEL_6} as another build defined it; that build was no release. ` +
  "Start the build that wrote the data. To change builds, copy the keys into a new cluster " +
  "('raft-kv export' and 'raft-kv import')";

/** Throws unless a build that knows the levels up to `known` can use data of this level. */
export function checkFeatureLevel(level: number, known: number): void {
  if (level <= known) return;
  throw new UnsupportedFeatureLevelError(
    isOfOtherMeaning(level)
      ? OTHER_MEANING
      : `the cluster is at feature level ${level}, this build understands ${known}; ` +
          "start the build that the other members run",
  );
}
