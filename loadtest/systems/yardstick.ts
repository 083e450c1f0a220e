/**
 * The yardstick: the minimum that a Hono handler can do for the same requests. It has no store,
 * peers or disk, but the same adapter, and responses as long as a node's. The speed of a node is
 * given as a share of this one, since absolute results of different machines or days cannot be
 * compared.
 */
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { keyName } from "../loads/key-space.ts";

export function runYardstick(port: number): void {
  const stamp = { key: keyName(0), revision: 123_456, createRevision: 12_345, version: 12 };
  let value = "";
  const app = new Hono();
  app.put("/v1/kv/:key", async (c) => {
    value = await c.req.text();
    return c.json(stamp);
  });
  app.get("/v1/kv/:key", (c) => c.json({ ...stamp, value, type: "text" }));
  serve({ fetch: app.fetch, hostname: "127.0.0.1", port });
  process.on("disconnect", () => process.exit(0));
}
