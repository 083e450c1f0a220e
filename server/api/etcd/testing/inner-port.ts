/** The port for etcd's clients without sockets. */
import { Socket } from "node:net";
import { SystemClock } from "../../../platform/clock.ts";
import { watchPlaces } from "../../../platform/places.ts";
import { SlicedWork } from "../../../platform/sliced-work.ts";
import { Keyring } from "../../access/keyring.ts";
import { StateGate } from "../../access/state-gate.ts";
import { SiteCheck } from "../../http/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Activity } from "../../insight/index.ts";
import { GrpcConnection } from "../grpc/grpc-connection.ts";
import type { Port } from "../http2/connection.ts";
import { Identity } from "../identity.ts";
import { LeaderWatch } from "../leadership.ts";
import { Methods } from "../methods.ts";
import { Visitors } from "../visitors.ts";
import { EtcdWatchHub } from "../watch/watch-hub.ts";

export function openInnerPort(gateway = new FakeGateway()) {
  const clock = new SystemClock();
  const opening = { isOpen: true, open: () => {} };
  const keyring = new Keyring(gateway);
  const gate = new StateGate({ gateway, keyring, clock });
  const visitors = new Visitors({ gateway, gate, keyring, clock, opening });
  const work = new SlicedWork(clock);
  const hub = new EtcdWatchHub({ gateway, clock, work, memory: gateway.memory });
  const identity = new Identity(gateway, clock);
  const parts = {
    gateway,
    identity,
    work,
    hub,
    visitors,
    memory: gateway.memory,
    watches: watchPlaces({}),
  };
  const about = { clock, logger: { info: () => {} }, version: "0.0.0", etcdVersion: "3.5.0" };
  const activity = new Activity(clock);
  const methods = new Methods({ ...parts, ...about, members: (done) => done([]) }, activity);
  const sites = new SiteCheck({ bindAddress: "127.0.0.1" });
  const shared = { methods, visitors, sites, leadership: new LeaderWatch(gateway, clock), clock };
  const client = { address: "", certificateName: undefined };
  const sender = activity.clientOf("etcd", new Socket());
  const connect = (write: Port["write"]): GrpcConnection => {
    const port = { write, end: () => {}, pause: () => {}, resume: () => {} };
    return new GrpcConnection({
      ...shared,
      activity,
      sender,
      client,
      port,
      pages: { answer: () => false },
    });
  };
  return { connect, hub, methods, visitor: visitors.stranger };
}
