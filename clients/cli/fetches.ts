/**
 * How a command sends its requests. Loading the global `fetch` takes longer than all the rest of a
 * short command, so commands use the client's own connections where they can.
 */
import { setFlagsFromString } from "node:v8";
import { onAbort } from "../transport/aborts.ts";
import { Cancellation } from "../transport/cancellation.ts";
import { sharedSend } from "../transport/connections/pool.ts";
import { nodeRuntime } from "../transport/connections/runtime.ts";
import type { Fetch } from "../transport/http-try.ts";
import type { ClientIo } from "./context.ts";

/** Returns undefined where only the global `fetch` can reach the nodes. */
export function ownFetch(env: ClientIo["env"]): Fetch | undefined {
  const runtime = nodeRuntime();
  const usesProxy = env["NODE_USE_ENV_PROXY"] || env["NODE_OPTIONS"]?.includes("--use-env-proxy");
  if (runtime === undefined || usesProxy) return undefined;
  const send = sharedSend(runtime);
  return (url, { method, headers, body, signal }) => {
    const cancellation = new Cancellation();
    if (signal.aborted) cancellation.cancel();
    // The signal belongs to one attempt, so the listener needs no removal.
    onAbort(signal, () => cancellation.cancel());
    return send(url, { method, headers, body, cancellation });
  };
}

let isPrepared = false;

/**
 * The HTTP parser of `fetch` is WebAssembly. V8 would optimize the parser after the first answer,
 * and the process would wait for that at its exit, which doubles the time of a short command.
 */
export const globalFetch: Fetch = async (url, init) => {
  if (!isPrepared) {
    // Node.js cannot use its precompiled modules after a change of flags, so `fetch` loads first.
    void Response;
    setFlagsFromString("--wasm-tiering-budget=2000000000");
    isPrepared = true;
  }
  return fetch(url, init);
};
