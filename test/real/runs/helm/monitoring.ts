/** Stands in for the Prometheus Operator and cert-manager, as far as the chart's objects go. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import * as z from "zod";
import { ROOT } from "../../support/cluster-process.ts";
import { serviceSchema } from "./api.ts";
import type { Operator } from "./operator.ts";

const KINDS = [
  ["monitoring.coreos.com", "ServiceMonitor"],
  ["monitoring.coreos.com", "PrometheusRule"],
  ["cert-manager.io", "Certificate"],
] as const;

const secretKey = z.object({ name: z.string(), key: z.string() });

const monitorSchema = z.object({
  spec: z.object({
    selector: z.object({ matchLabels: z.record(z.string(), z.string()) }),
    endpoints: z.tuple([
      z.object({
        port: z.string(),
        scheme: z.literal("https"),
        authorization: z.object({ credentials: secretKey }),
        tlsConfig: z.object({ serverName: z.string(), ca: z.object({ secret: secretKey }) }),
      }),
    ]),
  }),
});

/** Without a directory of the real definitions, these kinds accept any fields. */
export async function defineKinds(operator: Operator, real: string | undefined): Promise<void> {
  if (real !== undefined) await operator.run(`kubectl create --filename '${real}'`);
  const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  const schema = {
    openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  };
  for (const [group, kind] of real === undefined ? KINDS : []) {
    const names = { kind, plural: `${kind.toLowerCase()}s` };
    const versions = [{ name: "v1", served: true, storage: true, schema }];
    await operator.world.api.call("POST", definitions, {
      metadata: { name: `${names.plural}.${group}` },
      spec: { group, names, versions, scope: "Namespaced" },
    });
  }
}

/** Returns the metrics of each target of the ServiceMonitor. */
export async function scrape({ world, namespace }: Operator): Promise<readonly string[]> {
  const monitors = `/apis/monitoring.coreos.com/v1/namespaces/${namespace}/servicemonitors`;
  const [monitor] = await world.api.list(monitors, monitorSchema);
  assert.ok(monitor !== undefined);
  const [{ port: portName, authorization, tlsConfig }] = monitor.spec.endpoints;
  const read = async ({ name, key }: z.infer<typeof secretKey>): Promise<string> =>
    (await world.api.files("secrets", namespace, name))?.[key]?.trim() ?? "";
  const how = {
    headers: { authorization: `Bearer ${await read(authorization.credentials)}` },
    ca: await read(tlsConfig.ca.secret),
    servername: tlsConfig.serverName,
  };
  const labels = Object.entries(monitor.spec.selector.matchLabels).map((pair) => pair.join("="));
  const selected = `/api/v1/namespaces/${namespace}/services?labelSelector=${labels.join()}`;
  const services = await world.api.list(selected, serviceSchema);
  const targets = services.flatMap((service) => world.network.endpointsOf(service, portName));
  return await Promise.all(
    targets.map(async ({ host, port }) => {
      const [response] = await once(get({ host, port, path: "/metrics", ...how }), "response");
      return await text(response);
    }),
  );
}

export async function assertRulesAndBoard(operator: Operator): Promise<void> {
  const original = (name: string): string =>
    readFileSync(join(ROOT, "docs", "monitoring", name), "utf8");
  const alerts = "jsonpath={.spec.groups[*].rules[*].alert}";
  assert.deepEqual(
    (await operator.run(`kubectl get prometheusrule raft-kv --output '${alerts}'`)).split(" "),
    original("alerts.yml").match(/(?<=- alert: )\w+/gu),
  );
  const board = await operator.world.api.files("configmaps", operator.namespace, "raft-kv-board");
  assert.deepEqual(board, { "raft-kv.json": original("board.json") });
}
