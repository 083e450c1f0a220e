/** The Redis and Sentinel ports of nodes, without sockets and in virtual time. */
import assert from "node:assert/strict";
import { Socket } from "node:net";
import type { SettingsChange } from "../../../../clients/contract.ts";
import { changeSettings } from "../../access/settings.ts";
import { asNode, changeSystem } from "../../access/system-change.ts";
import { FakeGateway, LEADER } from "../../http/testing/fake-gateway.ts";
import type { Channels } from "../channels/channels.ts";
import type { Connection } from "../connection/connection.ts";
import { RespService } from "../resp-service.ts";
import { SentinelService } from "../sentinel/sentinel-service.ts";
import { encode } from "./talker.ts";

export class PortClient {
  readonly connection: Connection;
  isEnded = false;
  isPaused = false;
  #unread = "";

  constructor(service: RespService, isAtSentinel: boolean, host: string) {
    const client = service.newClient(`${host}:1`, "10.0.0.9:2", isAtSentinel);
    const end = (): void => {
      this.isEnded = true;
    };
    const pace = (isPaused: boolean) => (): void => {
      this.isPaused = isPaused;
    };
    const write = (text: string): boolean => {
      this.#unread += text;
      return true;
    };
    this.connection = service.connect({
      client,
      observed: service.activity.clientOf("redis", new Socket()),
      port: { write, end, cutOff: end, pause: pace(true), resume: pace(false) },
      isSocket: true,
      destroy: end,
    });
  }

  /** Sends bytes. Resolves with all that has arrived since the last call. */
  async say(bytes = ""): Promise<string> {
    this.connection.receive(Buffer.from(bytes, "latin1"));
    for (let passes = 0; passes < 10; passes += 1) await new Promise(setImmediate);
    const text = this.#unread;
    this.#unread = "";
    return text;
  }

  command(...words: readonly string[]): Promise<string> {
    return this.say(encode(words));
  }
}

/** Clients find its ports at the host `nodeID`. */
export class PortNode {
  readonly gateway = new FakeGateway();
  readonly channels: Channels = this.gateway.channels;
  readonly service: RespService;

  constructor(id: number, hasSentinel: boolean, host = `node${id}`) {
    const { gateway, channels } = this;
    const { clock } = gateway;
    gateway.statusOverrides = { nodeId: id };
    const limits = { connectionsMax: 100, valueBytesMax: () => 1024 };
    this.service = new RespService({ gateway, channels, clock, version: "test", ...limits });
    const redis = { host, port: 6379 };
    channels.others.announce(redis);
    if (!hasSentinel) return;
    this.service.sentinel = new SentinelService({
      own: { id, redis, sentinel: { host, port: 26379 } },
      gateway,
      others: channels.others,
      clock,
      electionTimeoutMs: 1_000,
      clients: () => this.service.clients,
      onLeft: () => this.service.paceAll(),
    });
  }

  atRedis(host = "10.0.0.1"): PortClient {
    return new PortClient(this.service, false, host);
  }

  atSentinel(): PortClient {
    return new PortClient(this.service, true, "10.0.0.1");
  }

  async change(settings: SettingsChange): Promise<void> {
    const outcome = await new Promise((resolve) => {
      changeSystem(asNode(this.gateway), true, changeSettings(settings), ({ kind }) =>
        resolve(kind),
      );
    });
    assert.equal(outcome, "changed");
  }

  setLeader(hasLeader: boolean): void {
    const { gateway } = this;
    const refusal = { reason: "no-leader", leader: undefined } as const;
    gateway.ready = hasLeader;
    gateway.currentLeader = hasLeader ? LEADER : undefined;
    gateway.writeOutcome = hasLeader ? undefined : { kind: "not-applied", ...refusal };
    gateway.readOutcome = hasLeader ? undefined : { kind: "refused", ...refusal };
  }
}
