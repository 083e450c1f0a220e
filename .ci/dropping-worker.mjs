/** A Cloudflare Worker with one client. /drop answers without waiting for its calls. */
import { KvClient } from "raft-kv/client";

let kv;

// biome-ignore lint/style/noDefaultExport: a Worker is the default export of its module.
export default {
  async fetch({ url }, env) {
    kv ??= new KvClient({ endpoints: env.KV_ENDPOINTS });
    if (url.endsWith("/drop")) {
      // These are more calls than the client has slots.
      for (let call = 0; call < 60; call += 1) void kv.counter("dropped").add(1);
      return new Response("dropped");
    }
    // These are more writes than a session's window holds behind a dropped one.
    await Promise.all(Array.from({ length: 600 }, () => kv.put("awaited", "written")));
    return new Response((await kv.lock("door", () => kv.get("awaited"))).value);
  },
};
