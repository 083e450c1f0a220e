/** What a connection holds in the account of memory. A connection that is shed is closed. */
import type { Socket } from "node:net";
import type { MemoryAccount, Use } from "../../platform/memory-account.ts";
import { ETCD_LIMITS } from "./limits.ts";

/** Counts bytes that wait on one connection; negative ones no longer wait. */
export type Held = (bytes: number) => void;

export function heldBy(socket: Socket, memory: MemoryAccount, use: Use): Held {
  const holding = memory.open(use);
  const close = (): void => {
    holding.close();
    socket.destroy();
  };
  holding.waitsForClient(close);
  if (socket.destroyed) close();
  else socket.once("close", close);
  return (bytes) => {
    holding.add(bytes);
    if (holding.bytes > ETCD_LIMITS.connectionBytesMax) close();
  };
}
