/** Which feature levels a build can work at (docs/design/kv.md). */
import { otherMeaningOf } from "../../../storage/index.ts";
import { UnsupportedFeatureLevelError } from "./errors.ts";

/** Throws unless a build that knows the levels up to `known` can use data of this level. */
export function checkFeatureLevel(level: number, known: number): void {
  if (level <= known) return;
  const other = otherMeaningOf(level);
  throw new UnsupportedFeatureLevelError(
    other === undefined
      ? `the cluster is at feature level ${level}, this build understands ${known}; ` +
          "start the build that the other members run"
      : `this data has feature level ${other} as another build defined it; its meaning changes ` +
          "until a release. Start the build that wrote the data. To change builds, copy the keys " +
          "into a new cluster ('raft-kv export' and 'raft-kv import')",
  );
}
