/**
 * Stands in for the DNS of Kubernetes and for kube-proxy. Both follow the EndpointSlices that the
 * real controller writes. The run has a network namespace without a way out, in which the addresses
 * of all pods and services belong to the loopback device: EndpointSlices refuse 127.0.0.0/8.
 */
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { writeFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { type Api, type Service, type Slice, serviceSchema, sliceSchema } from "./api.ts";

const DOMAIN = "cluster.local";
const SERVICES = "10.0.0.0/24";
const PODS = "10.244.0";

const HEADER_BYTES = 12;
const TYPE_A = 1;
const ANSWER_FLAGS = 0x8580;
const NO_SUCH_NAME = 3;
/** A pointer to the name in the question, type A, class IN, no time to live, four bytes. */
const RECORD = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4];

/** The contents of /etc/resolv.conf for a program in this namespace of Kubernetes. */
export function resolverOf(namespace: string): string {
  const search = `${namespace}.svc.${DOMAIN} svc.${DOMAIN} ${DOMAIN}`;
  return `nameserver 127.0.0.1\nsearch ${search}\noptions ndots:5\n`;
}

/** Only for a process that has its own namespaces for network and mounts. */
export function setUpNetwork(directory: string): void {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  // A resolver asks for no address of a family of which the machine has only 127.0.0.1.
  for (const range of [SERVICES, `${PODS}.0/24`]) {
    execFileSync("ip", ["address", "add", range, "dev", "lo"]);
  }
  const file = join(directory, "resolv.conf");
  writeFileSync(file, resolverOf("default"));
  execFileSync("mount", ["--bind", file, "/etc/resolv.conf"]);
}

export class Network {
  readonly #api: Api;
  readonly #dns = createSocket("udp4");
  readonly #proxies = new Map<string, Server>();
  #services: readonly Service[] = [];
  #slices: readonly Slice[] = [];
  #pods = 0;
  #connections = 0;

  constructor(api: Api) {
    this.#api = api;
    this.#dns.on("message", (query, from) => {
      this.#dns.send(this.#answer(query), from.port, from.address);
    });
    this.#dns.bind(53, "127.0.0.1");
  }

  /** As in Kubernetes, a pod that is created again has another address. */
  newAddress(): string {
    this.#pods += 1;
    return `${PODS}.${this.#pods}`;
  }

  async sync(): Promise<void> {
    const services = "/api/v1/services?fieldSelector=metadata.name!=kubernetes";
    this.#services = await this.#api.list(services, serviceSchema);
    this.#slices = await this.#api.list("/apis/discovery.k8s.io/v1/endpointslices", sliceSchema);
    for (const { spec } of this.#services.filter(({ spec }) => spec.clusterIP !== "None")) {
      for (const { name, port } of spec.ports) {
        const address = `${spec.clusterIP}:${port}`;
        if (this.#proxies.has(address)) continue;
        const proxy = createServer((socket) => this.#forward(socket, spec.clusterIP, name));
        this.#proxies.set(address, proxy.listen(port, spec.clusterIP));
      }
    }
  }

  /** The endpoints of a service that get traffic, with the number of the port of that name. */
  endpointsOf({ metadata }: Service, portName = "") {
    return this.#slices
      .filter((slice) => slice.metadata.namespace === metadata.namespace)
      .filter((slice) => slice.metadata.labels["kubernetes.io/service-name"] === metadata.name)
      .flatMap(({ endpoints, ports }) => {
        const port = ports?.find(({ name }) => name === portName)?.port;
        const ready = (endpoints ?? []).filter(({ conditions }) => conditions.ready);
        return ready.map(({ addresses: [host], hostname }) => ({ host, hostname, port }));
      });
  }

  #forward(client: Socket, clusterIP: string, portName: string): void {
    const targets = this.#services
      .filter(({ spec }) => spec.clusterIP === clusterIP)
      .flatMap((service) => this.endpointsOf(service, portName))
      .filter(({ port }) => port !== undefined);
    this.#connections += 1;
    const target = targets[this.#connections % targets.length];
    if (target?.port === undefined) {
      client.destroy();
      return;
    }
    const pod = connect(target.port, target.host);
    for (const [from, to] of [
      [client, pod],
      [pod, client],
    ] as const) {
      from.setNoDelay().pipe(to);
      from.on("error", () => to.destroy());
    }
  }

  #addressesOf(name: string): readonly string[] {
    return this.#services.flatMap((service) => {
      const own = `${service.metadata.name}.${service.metadata.namespace}.svc.${DOMAIN}`;
      if (service.spec.clusterIP !== "None") return name === own ? [service.spec.clusterIP] : [];
      return this.endpointsOf(service)
        .filter(({ hostname }) => name === own || name === `${hostname}.${own}`)
        .map(({ host }) => host);
    });
  }

  /** RFC 1035, for one question. */
  #answer(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (; query.readUInt8(at) > 0; at += query.readUInt8(at) + 1) {
      labels.push(query.toString("latin1", at + 1, at + 1 + query.readUInt8(at)));
    }
    const known = this.#addressesOf(labels.join(".").toLowerCase());
    const addresses = query.readUInt16BE(at + 1) === TYPE_A ? known : [];
    const head = Buffer.from(query.subarray(0, at + 5));
    head.writeUInt16BE(ANSWER_FLAGS | (known.length === 0 ? NO_SUCH_NAME : 0), 2);
    head.writeUInt16BE(addresses.length, 6);
    head.writeUInt32BE(0, 8);
    const records = addresses.flatMap((address) => [...RECORD, ...address.split(".").map(Number)]);
    return Buffer.concat([head, Buffer.from(records)]);
  }
}
