/** The memory images of a simulated node. Production saves them only for a far larger state. */
import type { ImageFile } from "../../../../server/node/image-file.ts";
import type { StateImages } from "../../../../server/replica/index.ts";
import type { WatchedMachine } from "../checks/watched.ts";
import type { Tally } from "../tally.ts";

const ALWAYS_WORTH_IT = { copyMs: 1, saveMs: 1, loadMs: 1_000 };

export function imagesOf(
  file: ImageFile | undefined,
  machine: WatchedMachine,
  tally: Tally,
): StateImages | undefined {
  const { watched } = machine;
  const images = file?.of({
    beginRestore: (openStore) => machine.beginRestore(openStore),
    captureBesideRecords: () => machine.captureBesideRecords(),
    memoryBytes: 0,
    get stores() {
      return watched.stores;
    },
  });
  if (images === undefined) return undefined;
  return {
    ...images,
    estimate: () => {
      const isPossible =
        machine.appliedIndex > 0 && watched.stores.records.images?.() !== undefined;
      return isPossible ? ALWAYS_WORTH_IT : undefined;
    },
    resume: () => {
      images.resume();
      tally.count("went on with an image");
    },
  };
}
