/**
 * Starts other stores, with settings under which they lose no acknowledged write: redis with a
 * flush for every write, etcd with its defaults, and any store that speaks the Redis protocol and
 * has a Procfile, with the settings in that file.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as z from "zod";
import { writeByRedis } from "../loads/redis-writes.ts";
import { fillByGateway } from "../loads/requests.ts";
import { freePorts } from "../processes/free-ports.ts";
import { findProgram, Program } from "../processes/program.ts";
import { until } from "../processes/until.ts";
import type { System } from "./systems.ts";

const START_LIMIT_MS = 20_000;
const ASK_TIMEOUT_MS = 1_000;
const HOST = "127.0.0.1";

interface Started {
  readonly directory: string;
  readonly programs: readonly Program[];
}

/** Returns the methods that all foreign programs share. */
function common({ directory, programs }: Started): Pick<System, "pids" | "assertAlive" | "end"> {
  return {
    pids: () => programs.map(({ pid }) => pid),
    assertAlive: () => {
      for (const program of programs) program.assertAlive();
    },
    end: () => {
      for (const program of programs) program.end();
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

function newDirectory(): string {
  return mkdtempSync(join(tmpdir(), "raft-kv-peer-"));
}

function required(name: string, place?: string): string {
  const file = findProgram(name, place);
  if (file === undefined) throw new Error(`there is no ${name}`);
  return file;
}

export async function startRedis({ hasReplica = false } = {}): Promise<System> {
  const directory = newDirectory();
  const ports = await freePorts(hasReplica ? 2 : 1);
  const programs = ports.map((port, at) => {
    const own = join(directory, String(port));
    mkdirSync(own);
    return new Program({
      file: required("redis-server"),
      args: [
        "--port",
        String(port),
        "--bind",
        HOST,
        "--dir",
        own,
        "--save",
        "",
        "--appendonly",
        "yes",
        "--appendfsync",
        "always",
        // The primary takes no write until its replica is there, so `answers` waits for that.
        "--min-replicas-to-write",
        String(ports.length - 1),
        // In a long round of large writes the replica lags. The primary must not drop it for that.
        "--client-output-buffer-limit",
        "replica 0 0 0",
        "--min-replicas-max-lag",
        "3600",
        "--repl-diskless-sync-delay",
        "0",
        ...(at === 0 ? [] : ["--replicaof", HOST, String(ports[0])]),
      ],
      directory,
    });
  });
  const address = `${HOST}:${ports[0]}`;
  const started = common({ directory, programs });
  await answers("redis", address, started.assertAlive);
  return {
    ...started,
    address: () => Promise.resolve(address),
    fill: async (keys, valueBytes) => {
      await writeByRedis({ address, count: keys, valueBytes });
    },
  };
}

const etcdStatusSchema = z.object({
  header: z.object({ member_id: z.string() }),
  leader: z.string().optional(),
});

interface EtcdOptions {
  /** Gets the address of a peer port, and resolves with that for the other members. */
  readonly standBefore?: (listen: string) => Promise<string>;
  readonly flags?: readonly string[];
}

export async function startEtcd(
  place: string | undefined,
  { standBefore = (listen) => Promise.resolve(listen), flags = [] }: EtcdOptions = {},
): Promise<System & { readonly clients: readonly string[] }> {
  const directory = newDirectory();
  const ports = await freePorts(6);
  const peers = await Promise.all(ports.slice(3).map((port) => standBefore(`${HOST}:${port}`)));
  const members = [0, 1, 2].map((at) => ({
    name: `etcd${at}`,
    client: `${HOST}:${ports[at]}`,
    listen: `http://${HOST}:${ports[at + 3]}`,
    peer: `http://${peers[at]}`,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(",");
  const programs = members.map(({ name, client, listen, peer }) => {
    const urls = [`http://${client}`, "--advertise-client-urls", `http://${client}`];
    return new Program({
      file: required("etcd", place),
      args: [
        "--name",
        name,
        "--data-dir",
        join(directory, name),
        // Large values would soon fill the default of 2 GiB.
        `--quota-backend-bytes=${8 * 1024 ** 3}`,
        "--log-level",
        "error",
        "--listen-client-urls",
        ...urls,
        "--listen-peer-urls",
        listen,
        "--initial-advertise-peer-urls",
        peer,
        "--initial-cluster",
        cluster,
        ...flags,
      ],
      directory,
    });
  });
  const started = common({ directory, programs });
  const leader = async (): Promise<string> =>
    await until({ what: "etcd has a leader", limitMs: START_LIMIT_MS }, async () => {
      started.assertAlive();
      for (const { client } of members) if (await leads(client)) return client;
      return undefined;
    });
  await leader();
  return {
    ...started,
    clients: members.map(({ client }) => client),
    address: leader,
    fill: async (keys, valueBytes) => await fillByGateway(await leader(), keys, valueBytes),
  };
}

async function leads(client: string): Promise<boolean> {
  try {
    const response = await fetch(`http://${client}/v3/maintenance/status`, {
      method: "POST",
      body: "{}",
      signal: AbortSignal.timeout(ASK_TIMEOUT_MS),
    });
    const { header, leader } = etcdStatusSchema.parse(await response.json());
    return leader === header.member_id;
  } catch {
    // The store has not started yet, or is electing a leader.
    return false;
  }
}

export function findStore(place: string | undefined): string | undefined {
  const file = join(place ?? "", "Procfile");
  return place !== undefined && existsSync(file) ? file : undefined;
}

/**
 * Finds the port for Redis clients in a line of a Procfile: `--port N`, or this store's own flag.
 */
const REDIS_PORT = /--(?:port|redis-listen)[ =](?:[\d.]+:)?(\d+)/u;

/** Runs a copy of the store, so that it starts without data and the original does not change. */
export async function startStore(place: string): Promise<System> {
  const directory = newDirectory();
  cpSync(place, directory, {
    recursive: true,
    filter: (path) => !/[/\\](?:data|node_modules|\.git)$/u.test(path),
  });
  mkdirSync(join(directory, "data"), { recursive: true });
  const lines = readFileSync(join(place, "Procfile"), "utf8").split("\n");
  const commands = lines.flatMap((line) => /^\w[\w-]*:\s*(.+)$/u.exec(line)?.[1] ?? []);
  const addresses = commands.map((command) => `${HOST}:${REDIS_PORT.exec(command)?.[1] ?? ""}`);
  const programs = commands.map(
    (command) => new Program({ file: "/bin/sh", args: ["-c", `exec ${command}`], directory }),
  );
  const started = common({ directory, programs });
  for (const address of addresses) await answers("the store", address, started.assertAlive);
  const [address = ""] = addresses;
  return {
    ...started,
    address: () => Promise.resolve(address),
    fill: async (keys, valueBytes) => {
      await writeByRedis({ address, count: keys, valueBytes });
    },
  };
}

/** Waits until the store accepts a write. A cluster has elected its leader by then. */
async function answers(what: string, address: string, assertAlive: () => void): Promise<void> {
  await until({ what: `${what} takes a write`, limitMs: START_LIMIT_MS }, async () => {
    assertAlive();
    return (await isTaken(address)) ? true : undefined;
  });
}

function isTaken(address: string): Promise<boolean> {
  const [host = "", port = ""] = address.split(":");
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(port) });
    const tell = (isOk: boolean): void => {
      socket.destroy();
      resolve(isOk);
    };
    socket.setTimeout(ASK_TIMEOUT_MS, () => tell(false));
    socket.once("error", () => tell(false));
    socket.once("data", (bytes) => tell(bytes.toString("latin1").startsWith("+OK")));
    socket.write("*3\r\n$3\r\nSET\r\n$5\r\nbegin\r\n$1\r\n1\r\n");
  });
}
