/**
 * Runs the service, in a project with the packages raft-kv, zod, hono and @hono/node-server:
 *
 *     PORT=3000 node main.js 127.0.0.1:8001
 *     curl -c cookies localhost:3000/login -d user=ann
 *     curl -b cookies localhost:3000/me
 *     raft-kv put config/requests-per-minute 5
 */
import { serve } from "@hono/node-server";
import { getConnInfo } from "@hono/node-server/conninfo";
import { KvClient } from "raft-kv/client";
import { startService } from "./service.js";

const kv = new KvClient({ endpoints: process.argv[2] ?? "127.0.0.1:8001" });
// Behind a proxy, take the address from the header that the proxy sets.
const addressOf = (c) => getConnInfo(c).remote.address;
const service = await startService(kv, { addressOf, onError: console.error });
const port = Number(process.env.PORT ?? 3000);
const server = serve({ fetch: service.app.fetch, hostname: "127.0.0.1", port });

process.once("SIGTERM", async () => {
  await new Promise((resolve) => server.close(resolve));
  await service.stop();
  await kv.close();
});
