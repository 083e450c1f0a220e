/**
 * Runs the routes in a Cloudflare Worker, whose variable KV_ENDPOINTS names the nodes. No watch or
 * job can outlive a request there, so each request reads the limit, and main.js makes the reports.
 */
import { KvClient } from "raft-kv/client";
import { createApp, LIMIT_KEY, limitIn } from "./app.js";

let app;

function start(env) {
  const kv = new KvClient({ endpoints: env.KV_ENDPOINTS, token: env.KV_TOKEN });
  return createApp(kv, {
    addressOf: (c) => c.req.header("cf-connecting-ip"),
    limit: async () => limitIn(await kv.get(LIMIT_KEY, { consistency: "stale" })),
  });
}

// biome-ignore lint/style/noDefaultExport: a Worker is the default export of its module.
export default {
  fetch(request, env) {
    app ??= start(env);
    return app.fetch(request, env);
  },
};
