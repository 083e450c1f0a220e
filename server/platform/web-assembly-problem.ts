/** Explains why Node.js cannot run WebAssembly, which Lua and Node's own `fetch` need. */

/** Returns one sentence, or undefined if the error has another cause. */
export function webAssemblyProblem(error: unknown): string | undefined {
  const message = String(Object(error).message);
  if (!message.includes("WebAssembly")) return undefined;
  if (!("WebAssembly" in globalThis)) {
    return "raft-kv needs WebAssembly, which this Node.js lacks: start it without --jitless";
  }
  if (!message.includes("Out of memory")) return undefined;
  return (
    "Node.js has too little address space for WebAssembly: raise ulimit -v, or set " +
    "NODE_OPTIONS=--disable-wasm-trap-handler"
  );
}
