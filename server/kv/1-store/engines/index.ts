/**
 * The entry point `raft-kv/engine` of the package, with everything to write an engine. See
 * docs/engines.md.
 */
export { type CheckOptions, checkEngine } from "./check-engine.ts";
export type { Engine, EngineRange, OpenEngine, PassingBytes, VisitEntry } from "./engine.ts";
export { SkipListEngine } from "./skip-list.ts";
