/** The fields of Kubernetes objects that the stand-ins read, and calls that must succeed. */
import * as z from "zod";
import type { KubernetesClient } from "../../support/kubernetes/client.ts";

const texts = z.record(z.string(), z.string());

const metadata = z.object({
  name: z.string(),
  namespace: z.string().default(""),
  uid: z.string(),
  labels: texts.default({}),
  deletionTimestamp: z.string().optional(),
});

const probe = z.object({
  httpGet: z.object({ path: z.string(), port: z.string(), scheme: z.literal("HTTPS") }),
  initialDelaySeconds: z.number().default(0),
  periodSeconds: z.number(),
  timeoutSeconds: z.number(),
  failureThreshold: z.number(),
});

/** Strict, so that the chart cannot use a source of values that the stand-in ignores. */
const variable = z.strictObject({
  name: z.string(),
  value: z.string().default(""),
  valueFrom: z
    .strictObject({ fieldRef: z.object({ fieldPath: z.literal("metadata.name") }) })
    .optional(),
});

const container = z.object({
  name: z.string(),
  image: z.string(),
  command: z.array(z.string()),
  args: z.array(z.string()).default([]),
  env: z.array(variable).default([]),
  envFrom: z.array(z.object({ secretRef: z.object({ name: z.string() }) })).default([]),
  ports: z.array(z.object({ name: z.string(), containerPort: z.number() })).default([]),
  volumeMounts: z.array(
    z.object({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) }),
  ),
  lifecycle: z
    .object({ preStop: z.object({ exec: z.object({ command: z.array(z.string()) }) }) })
    .optional(),
  startupProbe: probe.optional(),
  livenessProbe: probe.optional(),
  readinessProbe: probe.optional(),
});

const mounted = z.object({
  defaultMode: z.number(),
  items: z.array(z.object({ key: z.string(), path: z.string() })).optional(),
});

const volume = z.object({
  name: z.string(),
  emptyDir: z.object({}).optional(),
  secret: mounted.extend({ secretName: z.string() }).optional(),
  configMap: mounted.extend({ name: z.string() }).optional(),
  persistentVolumeClaim: z.object({ claimName: z.string() }).optional(),
});

export const podSchema = z.object({
  metadata,
  spec: z.object({
    nodeName: z.string().optional(),
    restartPolicy: z.enum(["Always", "OnFailure", "Never"]),
    terminationGracePeriodSeconds: z.number(),
    securityContext: z.object({ runAsUser: z.number(), fsGroup: z.number() }),
    containers: z.tuple([container]),
    volumes: z.array(volume),
  }),
});

export const claimSchema = z.object({
  metadata,
  spec: z.object({
    accessModes: z.array(z.string()),
    resources: z.object({ requests: texts }),
    volumeName: z.string().optional(),
  }),
});

const filesSchema = z.object({ data: texts.default({}) });

export const serviceSchema = z.object({
  metadata,
  spec: z.object({
    clusterIP: z.string(),
    ports: z.array(z.object({ name: z.string(), port: z.number() })),
  }),
});

export const sliceSchema = z.object({
  metadata,
  ports: z.array(z.object({ name: z.string(), port: z.number().optional() })).nullish(),
  endpoints: z
    .array(
      z.object({
        addresses: z.tuple([z.string()]),
        hostname: z.string().optional(),
        conditions: z.object({ ready: z.boolean() }),
      }),
    )
    .nullish(),
});

export type Pod = z.infer<typeof podSchema>;
export type Probe = z.infer<typeof probe>;
export type Volume = z.infer<typeof volume>;
export type Service = z.infer<typeof serviceSchema>;
export type Slice = z.infer<typeof sliceSchema>;

export class Api {
  readonly #client: KubernetesClient;

  constructor(client: KubernetesClient) {
    this.#client = client;
  }

  async list<Item>(path: string, schema: z.ZodType<Item>): Promise<readonly Item[]> {
    return z.array(schema).parse((await this.#client.list(path)).items);
  }

  /** Undefined if there is no such object. */
  async get<Item>(path: string, schema: z.ZodType<Item>): Promise<Item | undefined> {
    const body = await this.call("GET", path, undefined, [404]);
    return body === undefined ? undefined : schema.parse(body);
  }

  /** The contents of a Secret or a ConfigMap, all of which are text here. */
  async files(
    kind: "secrets" | "configmaps",
    namespace: string,
    name: string,
  ): Promise<Readonly<Record<string, string>> | undefined> {
    const found = await this.get(`/api/v1/namespaces/${namespace}/${kind}/${name}`, filesSchema);
    if (found === undefined || kind === "configmaps") return found?.data;
    return Object.fromEntries(Object.entries(found.data).map(([key, text]) => [key, atob(text)]));
  }

  /** Resolves with undefined for the `expected` refusals, and rejects for any other. */
  async call(
    method: string,
    path: string,
    sent?: object,
    expected: readonly number[] = [],
  ): Promise<unknown> {
    const { status, body } = await this.#client.request(method, path, sent);
    if (status < 300) return body;
    if (expected.includes(status)) return undefined;
    throw new Error(`${method} ${path}: ${status} ${JSON.stringify(body)}`);
  }
}
