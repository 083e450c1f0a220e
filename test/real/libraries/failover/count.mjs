// The set-ups for Node.js of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts).
import Redis from "ioredis";
import { createSentinel } from "redis";

const [names, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
// Each call reports its own failure.
const ignore = () => {};

function ioredis(connectionName, options) {
  return new Redis({ name: "mymaster", sentinels, connectionName, ...options }).on("error", ignore);
}

const SETUPS = {
  ioredis: (name) => ioredis(name),
  "ioredis-detector": (name) =>
    ioredis(name, { failoverDetector: true, sentinelCommandTimeout: 1000 }),
  "node-redis": (name) =>
    createSentinel({ name: "mymaster", sentinelRootNodes: sentinels, nodeClientOptions: { name } })
      .on("error", ignore)
      .connect(),
};

for (const name of names.split(",")) {
  const client = await SETUPS[name](name);
  let calls = 0;
  setInterval(() => {
    const call = calls++;
    client.incr(`${name}:${call}`).then(
      () => console.log(name, call, "ok"),
      (error) => console.log(name, call, "error", String(error)),
    );
  }, 200);
}
