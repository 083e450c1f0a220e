/**
 * Lets the write reserve give way to LMDB, which writes its files itself. A transaction that finds
 * no space changes nothing, so it can be repeated.
 */
import { isOutOfSpace, type SpaceNeed, type WriteReserve } from "../../../../storage/index.ts";
import type { DiskMap } from "./durable/disk-map.ts";
import type { EngineFiles } from "./durable/durable-engines.ts";

type Reserve = Pick<WriteReserve, "free" | "spareBytes">;

export function retryingFiles(files: EngineFiles, reserve: Reserve): EngineFiles {
  return {
    get numbers() {
      return files.numbers;
    },
    open: (number, need = "start") =>
      retryingMap(
        retried(reserve, need, () => files.open(number)),
        reserve,
      ),
    remove: (number) => files.remove(number),
  };
}

function retryingMap(map: DiskMap, reserve: Reserve): DiskMap {
  let isClosed = false;
  const write: DiskMap["write"] = (changes, done) => {
    map.write(changes, (error) => {
      if (!isClosed && frees(reserve, error, "optional")) write(changes, done);
      else done(error);
    });
  };
  return {
    get space() {
      const { space } = map;
      return { ...space, freeDiskBytes: () => space.freeDiskBytes() + reserve.spareBytes };
    },
    write,
    writeSync(changes, isDurable) {
      // This flush also covers earlier transactions, whose pages may be lost if it fails.
      if (isDurable) map.writeSync(changes, true);
      else retried(reserve, "optional", () => map.writeSync(changes, false));
    },
    get: (key) => map.get(key),
    last: (key, isBelow) => map.last(key, isBelow),
    flush: (done) => map.flush(done),
    wait: () => map.wait(),
    readThrough: (isCancelled, done) => map.readThrough(isCancelled, done),
    after: (delayMs, run) => map.after(delayMs, run),
    close() {
      isClosed = true;
      map.close();
    },
  };
}

function retried<Result>(reserve: Reserve, need: SpaceNeed, call: () => Result): Result {
  try {
    return call();
  } catch (error) {
    if (!frees(reserve, error, need)) throw error;
    return retried(reserve, need, call);
  }
}

function frees(reserve: Reserve, error: unknown, need: SpaceNeed): boolean {
  return error instanceof Error && isOutOfSpace(error) && reserve.free(error, need);
}
