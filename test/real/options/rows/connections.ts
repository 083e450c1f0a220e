/** How many connections and watches each port takes. */
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import {
  beginHttp,
  calledBy,
  type Doors,
  EtcdCall,
  http,
  Line,
  PORTS,
  type Port,
} from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { type Group, shared } from "../row.ts";

const CONNECTIONS_MAX = 6;
const PER_ADDRESS_MAX = 3;
const WATCHES_MAX = 2;

/** A node takes a connection from this address of its own machine for one from elsewhere. */
const OUTER_ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((each) => each?.family === "IPv4" && !each.internal)?.address;

const limited = shared(async (bench) => {
  const node = await bench.single({
    maxConnections: CONNECTIONS_MAX,
    maxConnectionsPerAddress: PER_ADDRESS_MAX,
    maxWatches: WATCHES_MAX,
  });
  return node.doors;
});

async function isServed(line: Line, port: Port): Promise<boolean> {
  if (port === "redis" || port === "sentinel") return (await line.command(["PING"])) === "+PONG";
  // The HTTP port answers its health checks beyond the limits.
  const path = port === "http" ? "/v1/kv" : "/version";
  const request = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
  const answer = await line.ask(request, (received) => /\}\s*$/u.test(received));
  return answer.startsWith("HTTP/1.1 200");
}

/** Counts in a second round, because the HTTP port closes an idle connection for a new one. */
async function countKept(doors: Doors, port: Port, tried: number): Promise<number> {
  const lines: Line[] = [];
  while (lines.length < tried) {
    const line = new Line(doors[port]);
    if (!(await isServed(line, port))) line.close();
    lines.push(line);
  }
  let kept = 0;
  for (const line of lines) if (await isServed(line, port)) kept += 1;
  for (const line of lines) line.close();
  return kept;
}

/** Tries again, since the node may still count connections that were closed a moment ago. */
async function assertEachPortKeeps(doors: Doors, most: number): Promise<void> {
  for (const port of PORTS) {
    const what = `the ${port} port keeps ${most} of ${most + 1} connections`;
    await eventually(what, async () => (await countKept(doors, port, most + 1)) === most);
  }
}

export const CONNECTIONS: Group = {
  title: "Connections and watches",
  rows: [
    {
      option: "maxConnections",
      effect: "limits the connections at each client port",
      async observe(bench) {
        const doors = await limited(bench);
        await assertEachPortKeeps(doors, CONNECTIONS_MAX);
        await eventually("the operator learns of the refusals", async () => {
          const { body } = await http(doors.http, "GET /v1/cluster");
          return ["redis", "etcd"].every((name) => body.includes(`"${name}","reason":"All 6`));
        });
      },
    },
    {
      option: "maxConnectionsPerAddress",
      effect: "limits the connections of one machine at each client port",
      skip: OUTER_ADDRESS === undefined && "needs an IPv4 address besides loopback",
      async observe(bench) {
        const doors = calledBy({ from: OUTER_ADDRESS }, await limited(bench));
        await assertEachPortKeeps(doors, PER_ADDRESS_MAX);
      },
    },
    {
      option: "maxWatches",
      effect: "limits the watches at the HTTP and etcd ports, and the Redis subscribers",
      async observe(bench) {
        const doors = await limited(bench);
        const watchEachWay = async () => {
          const stream = await beginHttp(doors.http, "GET /v1/watch");
          const line = new Line(doors.redis);
          const call = new EtcdCall(doors.etcd, "Watch", { create_request: { key: "a" } });
          bench.atEnd(() => [stream.destroy(), line.close(), call.close()]);
          await eventually("the etcd port answers a watch", () => call.answers.length > 0);
          const reply = await line.command(["SUBSCRIBE", "news"]);
          return {
            http: stream.statusCode === 200 ? "ok" : (await stream.toArray()).join(""),
            redis: reply.startsWith("-") ? reply : "ok",
            etcd: String(call.answers[0]?.["cancel_reason"] || "ok"),
          };
        };
        for (let count = 1; count <= WATCHES_MAX; count += 1) {
          assert.deepEqual(await watchEachWay(), { http: "ok", redis: "ok", etcd: "ok" });
        }
        assertEach(await watchEachWay(), /All 2 watches|too many requests/u);
      },
    },
  ],
};
