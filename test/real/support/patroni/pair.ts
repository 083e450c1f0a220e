/** Two PostgreSQL servers under Patroni, with the configuration of docs/etcd.md on other ports. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as z from "zod";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { findProgram, outputOf, Program } from "../../../../loadtest/processes/program.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { snippetsOf } from "../snippets.ts";

const START_LIMIT_MS = 120_000;
/** The time to live of a leader's key, some rounds of Patroni, and a slow start. */
const TAKEOVER_LIMIT_MS = 90_000;
const ASK_TIMEOUT_MS = 2_000;
const QUERY_SECONDS = 20;
const PASSWORD = "choose-a-password";
const HOSTS = /hosts: \[.*?\]/u;

const roleSchema = z.looseObject({ state: z.string(), role: z.string() });

interface Account {
  readonly uid: number;
  readonly gid: number;
  /** Runs the command after it as this user. */
  readonly enter: readonly string[];
}

interface Server {
  readonly name: string;
  readonly web: number;
  readonly port: number;
  program: Program | undefined;
}

/** Debian has the programs of the servers here, by version, and not in the PATH. */
const SERVERS = "/usr/lib/postgresql";

function placeOfServers(): string | undefined {
  if (!existsSync(SERVERS)) return undefined;
  const places = readdirSync(SERVERS).map((version) => join(SERVERS, version, "bin"));
  return places.find((place) => findProgram("initdb", place) !== undefined);
}

export function whyNoPatroni(): string | undefined {
  if (findProgram("patroni") === undefined) return "there is no patroni";
  if (findProgram("psql") === undefined) return "there is no psql";
  return placeOfServers() === undefined ? "there is no PostgreSQL server" : undefined;
}

export class PatroniPair {
  readonly #directory: string;
  readonly #endpoints: readonly string[];
  readonly #servers: Server[] = [];
  /** PostgreSQL refuses to run as root. */
  readonly #user: Account | undefined;
  /** Also ends the servers if the run is interrupted. */
  readonly #stop = (): void => this.stop();

  private constructor(directory: string, endpoints: readonly string[], user: Account | undefined) {
    this.#directory = directory;
    this.#endpoints = endpoints;
    this.#user = user;
    process.once("exit", this.#stop);
  }

  /** Resolves when one server is the primary, and the other one its replica. */
  static async start(endpoints: readonly string[]): Promise<PatroniPair> {
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-patroni-"));
    chmodSync(directory, 0o755);
    const pair = new PatroniPair(directory, endpoints, await accountFor(directory));
    const [web = 0, port = 0, secondWeb = 0, secondPort = 0] = await freePorts(4);
    const patience = { limitMs: START_LIMIT_MS, everyMs: 500 };
    try {
      pair.#add({ name: "one", web, port, program: undefined });
      await until({ what: "the first server is the primary", ...patience }, () => pair.primary());
      pair.#add({ name: "two", web: secondWeb, port: secondPort, program: undefined });
      await until({ what: "the second server follows", ...patience }, async () => {
        pair.assertAlive();
        const [, second] = pair.#servers;
        const status = second && (await statusOf(second));
        return status?.role === "replica" && status.state === "running" ? true : undefined;
      });
      return pair;
    } catch (error) {
      pair.stop();
      throw error;
    }
  }

  #add(server: Server): void {
    const { name, web, port } = server;
    const page = snippetsOf("docs/etcd.md").find(({ language }) => language === "yaml")?.text ?? "";
    const hosts = this.#endpoints.map((endpoint) => `"${endpoint}"`).join(", ");
    const place = join(this.#directory, name);
    mkdirSync(place, { mode: 0o700 });
    const text = page
      .replace("name: one", `name: ${name}`)
      .replace("data_dir: one", `data_dir: ${place}/data\n  bin_dir: ${placeOfServers()}`)
      .replace("data_dir:", `parameters: {unix_socket_directories: "${place}"}\n  data_dir:`)
      .replaceAll("127.0.0.1:8008", `127.0.0.1:${web}`)
      .replaceAll("127.0.0.1:5432", `127.0.0.1:${port}`)
      .replace(HOSTS, `hosts: [${hosts}]`);
    const file = join(place, "patroni.yml");
    writeFileSync(file, text);
    if (this.#user !== undefined) {
      for (const path of [place, file]) chownSync(path, this.#user.uid, this.#user.gid);
    }
    // Patroni writes passwords for its own connections into the home directory.
    const args = [`HOME=${place}`, ...(this.#user?.enter ?? []), "patroni", file];
    server.program = new Program({ file: "env", args, directory: place });
    this.#servers.push(server);
  }

  /** Returns the primary, once it accepts writes. */
  async primary(): Promise<Server | undefined> {
    this.assertAlive();
    const statuses = await Promise.all(this.#servers.map(statusOf));
    const at = statuses.findIndex(
      (status) => status?.role === "master" || status?.role === "primary",
    );
    return statuses[at]?.state === "running" ? this.#servers[at] : undefined;
  }

  /** Waits until the replica has everything, because PostgreSQL does not wait for that itself. */
  async replicated(): Promise<void> {
    const sql = "select count(*) from pg_stat_replication where replay_lsn = pg_current_wal_lsn()";
    await until({ what: "the replica has everything", limitMs: START_LIMIT_MS }, async () =>
      (await this.query(sql)) === "1" ? true : undefined,
    );
  }

  /** Kills the primary. Resolves with the time until the other server accepts a write. */
  async failOver(): Promise<number> {
    const primary = await this.primary();
    if (primary === undefined) throw new Error("there is no primary");
    const startedAtMs = performance.now();
    this.#kill(primary);
    await until({ what: "the replica takes over", limitMs: TAKEOVER_LIMIT_MS }, async () => {
      const next = await this.primary();
      return next === undefined || next === primary ? undefined : true;
    });
    await until({ what: "it accepts a write", limitMs: TAKEOVER_LIMIT_MS }, async () => {
      const answer = await this.query("create table after_failover (id int)").catch(
        () => undefined,
      );
      return answer === undefined ? undefined : true;
    });
    return performance.now() - startedAtMs;
  }

  /** Sends SQL to the primary. */
  async query(sql: string): Promise<string> {
    const primary = await this.primary();
    if (primary === undefined) throw new Error("there is no primary");
    const address = `host=127.0.0.1 port=${primary.port} user=postgres password=${PASSWORD}`;
    const args = [address, "--no-psqlrc", "--tuples-only", "--no-align", "--command", sql];
    return (
      await outputOf({ file: "psql", args, directory: this.#directory }, QUERY_SECONDS)
    ).trim();
  }

  assertAlive(): void {
    for (const { program } of this.#servers) program?.assertAlive();
  }

  /** Kills Patroni and PostgreSQL, as if the machine had lost its power. */
  #kill(server: Server): void {
    server.program?.end();
    server.program = undefined;
    const file = join(this.#directory, server.name, "data", "postmaster.pid");
    if (!existsSync(file)) return;
    const [pid = ""] = readFileSync(file, "utf8").split("\n");
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // It has ended already.
    }
  }

  stop(): void {
    process.removeListener("exit", this.#stop);
    for (const server of this.#servers) this.#kill(server);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function statusOf({ web }: Server): Promise<z.infer<typeof roleSchema> | undefined> {
  try {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    const response = await fetch(`http://127.0.0.1:${web}/patroni`, { signal });
    return roleSchema.parse(await response.json());
  } catch {
    // Patroni is starting or dead.
    return undefined;
  }
}

/** Finds the user for PostgreSQL, if this process runs as root. */
async function accountFor(directory: string): Promise<Account | undefined> {
  if (process.getuid?.() !== 0) return undefined;
  const id = async (flag: string): Promise<number> =>
    Number(await outputOf({ file: "id", args: [flag, "postgres"], directory }, QUERY_SECONDS));
  const uid = await id("-u");
  const gid = await id("-g");
  const enter = ["setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--clear-groups"];
  return { uid, gid, enter };
}
