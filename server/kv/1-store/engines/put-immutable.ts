/** A write that spares the built-in disk engine a copy. It is no part of the public interface. */
import type { Engine, PassingBytes } from "./engine.ts";

interface KeepingEngine extends Engine {
  putImmutable?(key: PassingBytes, value: Uint8Array): void;
}

/** The value has a buffer to itself that never changes, so the engine may keep that buffer. */
export function putImmutable(engine: KeepingEngine, key: PassingBytes, value: Uint8Array): void {
  if (engine.putImmutable === undefined) engine.put(key, value);
  else engine.putImmutable(key, value);
}
