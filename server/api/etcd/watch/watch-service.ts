/** The service Watch. */
import type { Places } from "../../../platform/places.ts";
import type { Identity } from "../identity.ts";
import type { Method } from "../method.ts";
import type { EtcdWatchHub } from "./watch-hub.ts";
import { WatchStream } from "./watch-stream.ts";

export interface WatchParts {
  readonly identity: Identity;
  readonly hub: EtcdWatchHub;
  readonly watches: Places;
}

export function watchMethods(parts: WatchParts): Record<string, Method> {
  return {
    Watch: {
      kind: "stream",
      open: (visitor, form, outlet) => new WatchStream({ ...parts, visitor, form, outlet }),
    },
  };
}
