/** The life of one pod under the kubelet: start, probes, restarts, termination, and its status. */
import { type ChildProcess, execFile } from "node:child_process";
import { once } from "node:events";
import { get } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { Api, Probe } from "./api.ts";
import { hasEntered, type Sandbox, startContainer } from "./container.ts";

/** Kubernetes waits for ten seconds and more. */
const BACK_OFF_MS = 2_000;
const ENTER_MS = 100;

export class PodWorker {
  readonly sandbox: Sandbox;
  readonly ended: Promise<void>;
  readonly #api: Api;
  readonly #path: string;
  #child: ChildProcess | undefined = undefined;
  #reported: Promise<unknown> = Promise.resolve();
  #restarts = 0;
  #isEnding = false;

  constructor(api: Api, sandbox: Sandbox) {
    const { namespace, name } = sandbox.pod.metadata;
    this.sandbox = sandbox;
    this.#api = api;
    this.#path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    this.ended = this.#live();
  }

  get restarts(): number {
    return this.#restarts;
  }

  get isEnding(): boolean {
    return this.#isEnding;
  }

  /** The machine loses its power. */
  kill(): void {
    this.#isEnding = true;
    this.#child?.kill("SIGKILL");
  }

  async terminate(): Promise<void> {
    const { containers, terminationGracePeriodSeconds } = this.sandbox.pod.spec;
    const hook = containers[0].lifecycle?.preStop.exec.command;
    const isRunning = this.#child !== undefined && !this.#isEnding;
    this.#isEnding = true;
    const deadline = setTimeout(() => this.kill(), terminationGracePeriodSeconds * 1_000);
    if (isRunning && hook !== undefined) {
      await promisify(execFile)(join(this.sandbox.directory, "exec"), hook);
    }
    this.#child?.kill("SIGTERM");
    await this.ended;
    clearTimeout(deadline);
  }

  async #live(): Promise<void> {
    const { restartPolicy } = this.sandbox.pod.spec;
    for (; !this.#isEnding; this.#restarts += 1) {
      const child = startContainer(this.sandbox);
      this.#child = child;
      void this.#probe(child);
      const [code] = await once(child, "exit");
      this.#child = undefined;
      const isLast = restartPolicy === "Never" || (restartPolicy === "OnFailure" && code === 0);
      if (isLast || this.#isEnding) {
        await this.#report(code === 0 ? "Succeeded" : "Failed", false);
        return;
      }
      await this.#report("Running", false);
      await sleep(BACK_OFF_MS);
    }
  }

  async #probe(child: ChildProcess): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = this.sandbox.pod.spec.containers;
    while (this.#child === child && !hasEntered(this.sandbox)) await sleep(ENTER_MS);
    if (this.#child !== child) return;
    await this.#report("Running", readinessProbe === undefined);
    for await (const isWell of this.#verdicts(child, startupProbe)) {
      if (isWell) break;
      child.kill("SIGKILL");
    }
    const liveness = async (): Promise<void> => {
      for await (const isWell of this.#verdicts(child, livenessProbe)) {
        if (!isWell) child.kill("SIGKILL");
      }
    };
    void liveness();
    for await (const isReady of this.#verdicts(child, readinessProbe)) {
      await this.#report("Running", isReady);
    }
  }

  /** Yields each change of a probe's verdict, while this process runs. */
  async *#verdicts(child: ChildProcess, probe: Probe | undefined): AsyncGenerator<boolean> {
    if (probe === undefined) return;
    await sleep(probe.initialDelaySeconds * 1_000);
    let verdict: boolean | undefined;
    let failures = 0;
    while (this.#child === child) {
      failures = (await this.#succeeds(probe)) ? 0 : failures + 1;
      const isDecided = failures === 0 || failures >= probe.failureThreshold;
      if (isDecided && verdict !== (failures === 0) && this.#child === child) {
        verdict = failures === 0;
        yield verdict;
      }
      await sleep(probe.periodSeconds * 1_000);
    }
  }

  #succeeds({ httpGet, timeoutSeconds }: Probe): Promise<boolean> {
    const { address: host, pod } = this.sandbox;
    const port = pod.spec.containers[0].ports.find(({ name }) => name === httpGet.port);
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    // The kubelet checks no certificate, and keeps no connection.
    const how = { rejectUnauthorized: false, agent: false, signal };
    return new Promise((resolve) => {
      get({ host, port: port?.containerPort, path: httpGet.path, ...how })
        .on("response", (response) => resolve(response.resume().statusCode === 200))
        .on("error", () => resolve(false));
    });
  }

  /** Reports are sent in order. One for a pod that is gone, or has a successor, is refused. */
  async #report(phase: "Running" | "Succeeded" | "Failed", isReady: boolean): Promise<void> {
    const { address, pod } = this.sandbox;
    const lastTransitionTime = new Date().toISOString();
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False", lastTransitionTime }];
    const [{ name, image }] = pod.spec.containers;
    const state = phase === "Running" ? { running: {} } : {};
    const containerStatuses = [
      { name, image, state, ready: isReady, restartCount: this.#restarts },
    ];
    const status = {
      phase,
      conditions,
      containerStatuses,
      podIP: address,
      podIPs: [{ ip: address }],
    };
    const patch = { metadata: { uid: pod.metadata.uid }, status };
    this.#reported = this.#reported.then(() =>
      this.#api.call("PATCH", `${this.#path}/status`, patch, [404, 409, 422]),
    );
    await this.#reported;
  }
}
