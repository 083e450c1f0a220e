/** A deployment, whose pods the controllers create and remove. */
import { until } from "../../../../loadtest/processes/until.ts";
import type { KubernetesClient } from "./client.ts";

const PATH = "/apis/apps/v1/namespaces/default/deployments";
const LIMIT_MS = 60_000;
const LABELS = { app: "example" };

export class Rollout {
  readonly #client: KubernetesClient;
  #isCreated = false;

  constructor(client: KubernetesClient) {
    this.#client = client;
  }

  /** Resolves when there are as many pods. */
  async scaleTo(replicas: number): Promise<void> {
    const { status, body } = this.#isCreated
      ? await this.#client.request("PATCH", `${PATH}/example`, { spec: { replicas } })
      : await this.#client.request("POST", PATH, deployment(replicas));
    if (status >= 300) throw new Error(`the deployment: ${status} ${JSON.stringify(body)}`);
    this.#isCreated = true;
    const what = `the deployment has ${replicas} pods`;
    await until({ what, limitMs: LIMIT_MS, everyMs: 200 }, async () => {
      const pods = await this.#client.list("/api/v1/namespaces/default/pods");
      return pods.items.length === replicas ? true : undefined;
    });
  }
}

function deployment(replicas: number): object {
  return {
    metadata: { name: "example" },
    spec: {
      replicas,
      selector: { matchLabels: LABELS },
      template: {
        metadata: { labels: LABELS },
        spec: { containers: [{ name: "example", image: "example" }] },
      },
    },
  };
}
