/**
 * Stands in for the kubelets of six machines in three zones, and for a provisioner of volumes. It
 * runs the pods that the real scheduler has assigned, as the API server has stored them.
 */
import { chmodSync, chownSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Api, claimSchema, type Pod, podSchema, type Volume } from "./api.ts";
import type { Image } from "./container.ts";
import type { Network } from "./network.ts";
import { PodWorker } from "./pod-worker.ts";

/** A machine's name begins with its zone. */
const MACHINES = ["a1", "a2", "b1", "b2", "c1", "c2"];

export class Kubelet {
  /** The images on the machines, by name. */
  readonly images = new Map<string, Image>();
  readonly #api: Api;
  readonly #network: Network;
  readonly #directory: string;
  /** By the uid of the pod. */
  readonly #workers = new Map<string, PodWorker>();
  readonly #deleted = new Set<string>();

  /** `directory`/NAMESPACE/POD leads to the files of the newest pod of that name. */
  constructor(api: Api, network: Network, directory: string) {
    this.#api = api;
    this.#network = network;
    this.#directory = directory;
  }

  async registerMachines(): Promise<void> {
    for (const name of MACHINES) {
      const labels = { "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": name[0] };
      const capacity = { cpu: "16", memory: "64Gi", pods: "110" };
      const status = { capacity, conditions: [{ type: "Ready", status: "True" }] };
      await this.#api.call("POST", "/api/v1/nodes", { metadata: { name, labels }, status });
      await this.#api.call("PATCH", `/api/v1/nodes/${name}`, { spec: { taints: [] } });
    }
  }

  /** The pods of a namespace that are not being deleted. */
  workersIn(namespace: string): readonly PodWorker[] {
    return [...this.#workers.values()].filter(({ sandbox, isEnding }) => {
      return sandbox.pod.metadata.namespace === namespace && !isEnding;
    });
  }

  async sync(): Promise<void> {
    await this.#provision();
    for (const pod of await this.#api.list("/api/v1/pods", podSchema)) {
      const { uid, deletionTimestamp } = pod.metadata;
      if (pod.spec.nodeName === undefined || this.#deleted.has(uid)) continue;
      if (deletionTimestamp !== undefined) void this.#delete(pod);
      else if (!this.#workers.has(uid)) await this.#start(pod);
    }
  }

  async #provision(): Promise<void> {
    const claims = await this.#api.list("/api/v1/persistentvolumeclaims", claimSchema);
    for (const { metadata, spec } of claims.filter((one) => one.spec.volumeName === undefined)) {
      const { namespace, name, uid } = metadata;
      const volume = {
        accessModes: spec.accessModes,
        capacity: spec.resources.requests,
        hostPath: { path: join(this.#directory, uid) },
        claimRef: { namespace, name, uid },
      };
      const sent = { metadata: { name: uid }, spec: volume };
      await this.#api.call("POST", "/api/v1/persistentvolumes", sent, [409]);
    }
  }

  /** A pod whose image or volumes are not all there is tried again with the next sync. */
  async #start(pod: Pod): Promise<void> {
    const { namespace, name, uid } = pod.metadata;
    const image = this.images.get(pod.spec.containers[0].image);
    if (image === undefined) return;
    const directory = join(this.#directory, uid);
    const volumes = new Map<string, string>();
    // No pod calls the API server, so the token of its service account is left out.
    for (const volume of pod.spec.volumes.filter((one) => !one.name.startsWith("kube-api-"))) {
      const path = await this.#prepare(pod, volume);
      if (path === undefined) return;
      volumes.set(volume.name, path);
    }
    const secrets: Record<string, string> = {};
    for (const { secretRef } of pod.spec.containers[0].envFrom) {
      const files = await this.#api.files("secrets", namespace, secretRef.name);
      if (files === undefined) return;
      Object.assign(secrets, files);
    }
    const link = join(this.#directory, namespace, name);
    mkdirSync(join(this.#directory, namespace), { recursive: true });
    rmSync(link, { force: true });
    symlinkSync(directory, link);
    const address = this.#network.newAddress();
    const sandbox = { pod, image, address, secrets, directory, volumes };
    this.#workers.set(uid, new PodWorker(this.#api, sandbox));
  }

  /** As in Kubernetes, root owns a volume, and the pod reaches it through its group. */
  async #prepare({ metadata, spec }: Pod, volume: Volume): Promise<string | undefined> {
    const { secret, configMap, persistentVolumeClaim } = volume;
    const own = (path: string, mode: number): string => {
      chownSync(path, 0, spec.securityContext.fsGroup);
      chmodSync(path, mode);
      return path;
    };
    if (persistentVolumeClaim !== undefined) {
      const claims = `/api/v1/namespaces/${metadata.namespace}/persistentvolumeclaims`;
      const claim = await this.#api.get(
        `${claims}/${persistentVolumeClaim.claimName}`,
        claimSchema,
      );
      if (claim === undefined) return undefined;
      // A new file system has this directory.
      mkdirSync(join(this.#directory, claim.metadata.uid, "lost+found"), { recursive: true });
      return own(join(this.#directory, claim.metadata.uid), 0o2775);
    }
    const directory = join(this.#directory, metadata.uid, volume.name);
    mkdirSync(directory, { recursive: true });
    if (volume.emptyDir !== undefined) return own(directory, 0o2777);
    const source = secret ?? configMap;
    if (source === undefined) throw new Error(`the volume ${volume.name} is of an unknown kind`);
    const files = await ("name" in source
      ? this.#api.files("configmaps", metadata.namespace, source.name)
      : this.#api.files("secrets", metadata.namespace, source.secretName));
    if (files === undefined) return undefined;
    for (const [key, text] of Object.entries(files)) {
      const name =
        source.items === undefined ? key : source.items.find((one) => one.key === key)?.path;
      if (name === undefined) continue;
      writeFileSync(join(directory, name), text);
      own(join(directory, name), source.defaultMode);
    }
    return directory;
  }

  async #delete({ metadata: { namespace, name, uid } }: Pod): Promise<void> {
    this.#deleted.add(uid);
    await this.#workers.get(uid)?.terminate();
    const now = { gracePeriodSeconds: 0, preconditions: { uid } };
    await this.#api.call("DELETE", `/api/v1/namespaces/${namespace}/pods/${name}`, now, [404, 409]);
  }
}
