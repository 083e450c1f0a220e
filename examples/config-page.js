/**
 * A page that shows settings as they are: whoever changes one, on whatever server, changes what
 * everybody sees, without a reload. The browser goes on by itself when a connection breaks.
 *
 *     node config-page.js 3000   # look at http://127.0.0.1:3000, and change one with curl:
 *     curl -X PUT -d green http://127.0.0.1:3000/kv/v1/kv/config/color
 */
import { Hono } from "hono";
import { createNode } from "raft-kv/node";

const PAGE = `<!doctype html>
<html lang="en">
<title>Settings</title>
<h1>Settings</h1>
<ul aria-live="polite"></ul>
<script type="module">
  const settings = new Map();
  const list = document.querySelector("ul");
  const stream = new EventSource("/kv/v1/watch?prefix=config/&snapshot=true");
  stream.addEventListener("reset", () => settings.clear());
  stream.addEventListener("change", ({ data }) => {
    for (const { type, key, value } of JSON.parse(data).changes) {
      if (type === "put") settings.set(key, value);
      else settings.delete(key);
    }
    const lines = [...settings].map(([key, value]) => {
      const line = document.createElement("li");
      line.textContent = key + " = " + value;
      return line;
    });
    list.replaceChildren(...lines);
  });
</script>
</html>`;

const port = process.argv[2];
const node = createNode({ id: 1, data: "data/config-page" });
const app = new Hono();
app.route("/kv", node.app);
app.get("/", (c) => c.html(PAGE));

await node.ready();
await node.kv.put("config/color", "blue");
if (port === undefined) {
  // What the page is told first.
  const stream = await app.request("/kv/v1/watch?prefix=config/&snapshot=true");
  const reader = stream.body.getReader();
  const { value } = await reader.read();
  console.log(new TextDecoder().decode(value).match(/"key":"[^"]*","value":"[^"]*"/)[0]);
  await reader.cancel();
  await node.close();
} else {
  const { serve } = await import("@hono/node-server");
  serve({ fetch: app.fetch, port: Number(port), hostname: "127.0.0.1" });
}

/* Prints:
"key":"config/color","value":"blue"
*/
