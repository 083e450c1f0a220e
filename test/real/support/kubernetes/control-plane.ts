/**
 * Kubernetes without any machine to run containers: kube-apiserver, which stores everything in the
 * given store, and kube-controller-manager, which turns deployments into pods. They are started by
 * the lines of docs/etcd.md, on other ports.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { outputOf, Program } from "../../../../loadtest/processes/program.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { snippetsOf } from "../snippets.ts";
import { KubernetesClient } from "./client.ts";

export const PROGRAMS = ["kube-apiserver", "kube-controller-manager"] as const;

const PAGE = "docs/etcd.md";
const TOKEN = "choose-a-secret";
const PORT = "6443";
const ENDPOINTS = /http:\/\/127\.0\.0\.1:23791\S*/u;
const SETUP_SECONDS = 30;
const PATIENCE = { limitMs: 120_000, everyMs: 200 };

export interface ControlPlaneOptions {
  /** `host:port` of each node that speaks etcd's protocol. */
  readonly endpoints: readonly string[];
  readonly compactionSeconds: number;
  /** Whether the controllers run on while the API server is away. With an election, they exit. */
  readonly keepsControllers: boolean;
  /** More flags for kube-controller-manager. */
  readonly controllerFlags?: string;
}

export class ControlPlane {
  readonly #directory: string;
  readonly #programs = new Map<"server" | "controllers", Program>();
  #port = 0;
  #serverCommand = "";
  #client: KubernetesClient | undefined = undefined;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  get client(): KubernetesClient {
    if (this.#client === undefined) throw new Error("kube-apiserver has not started");
    return this.#client;
  }

  /** The file by which kubectl, helm and the scheduler reach this API server. */
  get kubeconfig(): string {
    return join(this.#directory, "access.yaml");
  }

  /** Resolves when the API server is ready and the controllers have started. */
  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const plane = new ControlPlane(mkdtempSync(join(tmpdir(), "raft-kv-kubernetes-")));
    try {
      await plane.#start(options);
    } catch (error) {
      plane.stop();
      throw error;
    }
    return plane;
  }

  async #start(options: ControlPlaneOptions): Promise<void> {
    [this.#port = 0] = await freePorts(1);
    const [setup = "", server = "", controllers = ""] = snippetsOf(PAGE)
      .map(({ text }) => text.trim().replace(PORT, String(this.#port)))
      .filter((text) => text.includes("accounts.key"));
    await outputOf({ file: "sh", args: ["-ec", setup], directory: this.#directory }, SETUP_SECONDS);
    this.#serverCommand = `${server} --etcd-compaction-interval=${options.compactionSeconds}s`;
    await this.startServer(options.endpoints);
    const flags = `--leader-elect=${!options.keepsControllers} ${options.controllerFlags ?? ""}`;
    this.#run("controllers", `${controllers} ${flags}`);
    await until({ what: "the controllers have started", ...PATIENCE }, async () => {
      this.assertAlive();
      const path = "/api/v1/namespaces/default/serviceaccounts/default";
      return (await this.client.request("GET", path)).status === 200 ? true : undefined;
    });
  }

  /** Resolves when the API server is ready on this store. */
  async startServer(endpoints: readonly string[]): Promise<void> {
    const urls = endpoints.map((endpoint) => `http://${endpoint}`).join(",");
    this.#run("server", this.#serverCommand.replace(ENDPOINTS, urls));
    const certificate = join(this.#directory, "certificates", "apiserver.crt");
    await until({ what: "kube-apiserver is ready", ...PATIENCE }, async () => {
      this.assertAlive();
      if (!existsSync(certificate)) return undefined;
      this.#client ??= new KubernetesClient(this.#port, TOKEN, readFileSync(certificate));
      return (await this.#client.isReady()) ? true : undefined;
    });
  }

  stopServer(): void {
    this.#programs.get("server")?.end();
    this.#programs.delete("server");
  }

  #run(name: "server" | "controllers", command: string): void {
    const args = ["-c", `exec ${command}`];
    this.#programs.set(name, new Program({ file: "sh", args, directory: this.#directory }));
  }

  assertAlive(): void {
    for (const program of this.#programs.values()) program.assertAlive();
  }

  stop(): void {
    this.#client?.close();
    for (const program of this.#programs.values()) program.end();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
