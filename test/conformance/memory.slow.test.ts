import { openKv } from "../../server/node/embed/memory/memory.ts";
import { conformance } from "./suite.ts";

const kv = openKv(":memory:");

conformance(() => ({
  kv,
  other: kv.another(),
  ask: (target, init) => kv.fetch(`http://memory${target}`, init),
  pass: (durationMs) => kv.advance(durationMs),
}));
