/** Runs nginx and HAProxy in front of a cluster. Only names, addresses and paths are replaced. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { findProgram, Program } from "../../../../loadtest/processes/program.ts";
import { PATIENCE_MS, ROOT, until } from "../cluster-process.ts";

export const CERTIFICATES = join(ROOT, "server", "platform", "tls", "testing");
const PORTS = { client: 8001, redis: 6379, etcd: 2379 } as const;

export type Balancer = "nginx" | "haproxy";

/** A `host:port` for each protocol. */
type Addresses = Readonly<Record<keyof typeof PORTS, string>>;

export type Front = Addresses & { readonly name: Balancer };

/** Debian has both outside of a user's PATH. */
function fileOf(name: Balancer): string | undefined {
  return findProgram(name) ?? findProgram(name, "/usr/sbin");
}

export function skipWithout(name: Balancer): string | false {
  return fileOf(name) === undefined && `needs ${name}`;
}

function directoryFor(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-proxy-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Resolves once the proxy listens at `port`. */
export async function startProxy(
  context: TestContext,
  name: Balancer,
  settings: string,
  port: number,
): Promise<void> {
  const directory = directoryFor(context);
  const path = join(directory, "settings");
  const kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const ownFiles = kinds.map((kind) => `${kind}_temp_path ${directory}/${kind};`).join("");
  writeFileSync(path, settings.replace(/^http \{/mu, `$& access_log off; ${ownFiles}`));
  const alone = `daemon off; master_process off; pid ${directory}/pid;`;
  const args = name === "nginx" ? ["-e", "stderr", "-g", alone, "-c", path] : ["-db", "-f", path];
  const program = new Program({ file: fileOf(name) ?? name, args, directory });
  context.after(() => program.end());
  await until({ what: `${name} listens`, limitMs: PATIENCE_MS }, () => {
    program.assertAlive();
    return new Promise<true | undefined>((resolve) => {
      const socket = connect(port, "127.0.0.1", () => {
        socket.destroy();
        resolve(true);
      });
      socket.on("error", () => resolve(undefined));
    });
  });
}

/** Starts the proxy with the file that docs/proxies.md links. */
export async function startDocumented(
  context: TestContext,
  name: Balancer,
  cluster: { node(id: number): Addresses },
  adapt = (settings: string) => settings,
): Promise<Front> {
  const page = readFileSync(join(ROOT, "docs", "proxies.md"), "utf8");
  const [link = ""] = new RegExp(`(?<=\\]\\()[^)]*/${name}\\.\\w+`, "u").exec(page) ?? [];
  const secrets = directoryFor(context);
  const read = (file: string): string => readFileSync(join(CERTIFICATES, `${file}.pem`), "utf8");
  const files = {
    authority: read("authority"),
    proxy: read("first"),
    "proxy-key": read("first-key"),
    "proxy-and-key": read("first") + read("first-key"),
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(`${secrets}/${file}.pem`, text);
  const [client = 0, redis = 0, etcd = 0, checks = 0] = await freePorts(4);
  const own = { client, redis, etcd };
  let settings = readFileSync(join(ROOT, "docs", link), "utf8")
    .replaceAll("/etc/raft-kv", secrets)
    .replaceAll("8009", `${checks}`)
    .replaceAll("kv.example.com", "localhost");
  for (const protocol of ["client", "redis", "etcd"] as const) {
    const port = PORTS[protocol];
    settings = settings
      .replace(new RegExp(`(listen |bind ):?${port}\\b`, "u"), `$01127.0.0.1:${own[protocol]}`)
      .replaceAll(new RegExp(`10\\.0\\.0\\.(\\d):${port}\\b`, "gu"), (_, id) => {
        return cluster.node(Number(id))[protocol];
      });
  }
  await startProxy(context, name, adapt(settings), client);
  const at = (port: number): string => `127.0.0.1:${port}`;
  return { name, client: at(client), redis: at(redis), etcd: at(etcd) };
}
