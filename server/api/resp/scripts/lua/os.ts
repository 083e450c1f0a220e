/** The library `os`, of which Redis offers only the processor time in seconds. */
import type { HostFunction } from "./lua.ts";

export const OS_LIBRARY: Readonly<Record<string, HostFunction>> = {
  clock: (lua) => {
    const { user, system } = process.cpuUsage();
    lua.pushNumber((user + system) / 1_000_000);
    return 1;
  },
};
