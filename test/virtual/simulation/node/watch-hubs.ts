/** The production watch hub of each simulated process, which is created for its first watch. */
import { WatchHub } from "../../../../server/api/watch/index.ts";
import { ACCOUNT_LIMITS, MemoryAccount } from "../../../../server/platform/memory-account.ts";
import type { Process } from "./node-parts.ts";

/** The limits are small, so that slow clients reach both. */
const TAIL_BYTES_MAX = 2_000;
const LIMITS = { ...ACCOUNT_LIMITS, bytes: 10_000, reserveBytes: 10_000 };

export class WatchHubs {
  readonly #hubs = new WeakMap<Process, WatchHub>();

  /** Must be called inside the process. */
  of(process: Process): WatchHub {
    let hub = this.#hubs.get(process);
    if (hub === undefined) {
      hub = create(process);
      this.#hubs.set(process, hub);
    }
    return hub;
  }
}

function create(process: Process): WatchHub {
  const { replica, machine, clock } = process;
  const work = (step: () => boolean): void => {
    clock.soon(() => {
      if (!step()) work(step);
    });
  };
  return new WatchHub({
    gateway: {
      get reader() {
        return machine.reader;
      },
      read: (request, done) => replica.read(request, done),
      leader: () => replica.leader,
      onAdvance: (listener) => replica.onAdvance(listener),
    },
    clock,
    work: { add: work },
    memory: new MemoryAccount(clock, LIMITS),
    tailBytesMax: TAIL_BYTES_MAX,
  });
}
