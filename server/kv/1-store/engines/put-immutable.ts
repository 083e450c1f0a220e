/** A write that spares the built-in disk engine a copy. It is no part of the public interface. */
import type { Engine, PassingBytes } from "./engine.ts";

/** The engine keeps the buffer of a longer value, which should therefore be no part of a pool. */
export const COPIED_BYTES_MAX = 4 * 1024;

interface KeepingEngine extends Engine {
  putImmutable?(key: PassingBytes, value: Uint8Array): void;
}

/** The bytes of the value never change, so the engine may keep them without a copy. */
export function putImmutable(engine: KeepingEngine, key: PassingBytes, value: Uint8Array): void {
  if (engine.putImmutable === undefined) engine.put(key, value);
  else engine.putImmutable(key, value);
}
