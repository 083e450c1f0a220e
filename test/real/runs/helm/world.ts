/** Starts all that the page takes for granted: Kubernetes with six machines, and a bucket. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Program } from "../../../../loadtest/processes/program.ts";
import { startOurs } from "../../support/etcd/nodes.ts";
import { ControlPlane } from "../../support/kubernetes/control-plane.ts";
import { Api } from "./api.ts";
import { Kubelet } from "./kubelet.ts";
import { Network, setUpNetwork } from "./network.ts";

const SYNC_MS = 1_000;
/** Not the one that watches the machines, which send no heartbeats. */
const CONTROLLERS = [
  "statefulset",
  "deployment",
  "replicaset",
  "job",
  "disruption",
  "endpointslice",
  "persistentvolume-binder",
  "pvc-protection",
  "garbagecollector",
  "serviceaccount",
];
export const S3 = { address: "127.0.0.1:9000", key: "operator", secret: "not-a-secret" } as const;

export interface World {
  readonly directory: string;
  readonly kubeconfig: string;
  readonly api: Api;
  readonly network: Network;
  readonly kubelet: Kubelet;
  /** Where the kubelet keeps the files of the pods. */
  readonly pods: string;
  /** MinIO has a directory for each object below this one. */
  readonly bucket: string;
}

/** An error in a stand-in, or the end of a program, ends this process. */
export async function startWorld(directory: string): Promise<World> {
  setUpNetwork(directory);
  const bucket = join(directory, "s3", "backups");
  mkdirSync(bucket, { recursive: true });
  const login = [`MINIO_ROOT_USER=${S3.key}`, `MINIO_ROOT_PASSWORD=${S3.secret}`];
  const serve = ["MINIO_UPDATE=off", "minio", "server", "s3", "--address", S3.address];
  const minio = new Program({ file: "env", args: [...login, ...serve], directory });
  const store = await startOurs(1);
  const plane = await ControlPlane.start({
    endpoints: store.endpoints,
    compactionSeconds: 300,
    keepsControllers: true,
    controllerFlags: `--controllers=${CONTROLLERS.join()}`,
  });
  const { kubeconfig } = plane;
  const args = [`--kubeconfig=${kubeconfig}`, "--secure-port=0", "--leader-elect=false"];
  const scheduler = new Program({ file: "kube-scheduler", args, directory });
  const api = new Api(plane.client);
  const network = new Network(api);
  const pods = join(directory, "pods");
  const kubelet = new Kubelet(api, network, pods);
  await kubelet.registerMachines();
  const syncForever = async (): Promise<never> => {
    for (;;) {
      for (const part of [minio, store, plane, scheduler]) part.assertAlive();
      await kubelet.sync();
      await network.sync();
      await sleep(SYNC_MS);
    }
  };
  void syncForever();
  return { directory, kubeconfig, api, network, kubelet, pods, bucket };
}
