/** Three production replicas in virtual time, with Redis connections to each of them. */

import type { NodeGateway } from "../../../server/api/gateway.ts";
import type { RespLimits } from "../../../server/api/resp/limits.ts";
import { respLimitsWith } from "../../../server/api/resp/testing/limits.ts";
import { encode } from "../../../server/api/resp/testing/talker.ts";
import {
  BUDGET_RECORDS,
  type CommandBudget,
  type CommandLimits,
  encodeSystemWrite,
  FEATURE_LEVEL_MAX,
  quotaToName,
  quotaToValue,
} from "../../../server/kv/index.ts";
import { commandLimitsWith } from "../../../server/kv/testing/limits.ts";
import { memberStatus } from "../../../server/node/member-status.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { firstReply, type Parsed } from "../../real/support/redis/reply.ts";
import { GuardedCluster, type GuardedNode } from "../divergence/guarded-cluster.ts";
import { connectWith, partsOf } from "../simulation/node/redis-front.ts";

/** Long enough for a former leader to catch up. */
const SETTLE_MS = 300;

export interface VirtualConnection {
  send(commands: readonly Words[]): void;
  close(): void;
}

export class RedisCluster extends GuardedCluster {
  readonly #ports = new Map(
    this.nodes.map(
      (node) =>
        [
          node,
          partsOf(gatewayOf(node), node.clock, 0, this.respLimits, this.valueBytesMax),
        ] as const,
    ),
  );

  constructor(
    seed: number,
    featureLevel: number = FEATURE_LEVEL_MAX,
    limits: Partial<CommandLimits> = {},
    respLimits: Partial<RespLimits> = {},
  ) {
    super(
      seed,
      3,
      featureLevel,
      { commandLimits: commandLimitsWith(limits) },
      respLimitsWith(respLimits),
    );
    this.until("all nodes have the feature level", () =>
      this.nodes.every(({ machine }) => machine.featureLevel === featureLevel),
    );
    this.ask(this.leader, ["FLUSHALL"]);
    this.until("all nodes are empty", () => this.areEqual());
  }

  /** Undefined for the small limit of the simulator. */
  get valueBytesMax(): number | undefined {
    return undefined;
  }

  get follower(): GuardedNode {
    const [follower] = this.followers;
    if (follower === undefined) throw new Error("nobody follows");
    return follower;
  }

  /** `hear` gets each reply and each message. `end` is called if the node ends the connection. */
  connect(
    node: GuardedNode,
    hear: (reply: Parsed) => void,
    end = (): void => {},
  ): VirtualConnection {
    const port = this.#ports.get(node);
    if (port === undefined) throw new Error(`node ${node.id} has no Redis port`);
    let text = "";
    const write = (more: string): boolean => {
      text += more;
      for (let next = firstReply(text); next !== undefined; next = firstReply(text)) {
        hear(next.reply);
        text = text.slice(next.end);
      }
      return true;
    };
    const connection = connectWith(port, { write, end, cutOff() {}, pause() {}, resume() {} });
    return {
      send: (commands) => {
        const bytes = Buffer.from(commands.map(encode).join(""), "latin1");
        node.clock.deliver(() => connection.receive(bytes));
      },
      close: () => node.clock.soon(() => connection.closed()),
    };
  }

  /** Sends a pipeline on a new connection. The returned list gets the replies as they arrive. */
  send(node: GuardedNode, commands: readonly Words[]): readonly Parsed[] {
    const replies: Parsed[] = [];
    const connection = this.connect(node, (reply) => {
      if (replies.push(reply) === commands.length) connection.close();
    });
    connection.send(commands);
    return replies;
  }

  askAll(node: GuardedNode, commands: readonly Words[]): readonly Parsed[] {
    const replies = this.send(node, commands);
    this.until("all commands are answered", () => replies.length === commands.length);
    return replies;
  }

  /** Sends a pipeline, and returns its last reply. */
  ask(node: GuardedNode, ...commands: readonly Words[]): Parsed {
    return this.askAll(node, commands).at(-1) ?? "";
  }

  switchLinks(node: GuardedNode, how: "cut" | "mend"): void {
    for (const { id } of this.nodes.filter((other) => other !== node)) {
      this.network[how](id, node.id);
      this.network[how](node.id, id);
    }
  }

  /** Cuts the leader off until the others have elected another one. */
  replaceLeader(): void {
    const former = this.leader;
    this.switchLinks(former, "cut");
    this.until("another node leads", () =>
      this.nodes.some((node) => node !== former && node.replica.raft.role === "leader"),
    );
    this.switchLinks(former, "mend");
    this.run(SETTLE_MS);
  }

  setBudget({ elementsMax, bytesMax }: CommandBudget): void {
    const changes = [
      { name: BUDGET_RECORDS.elementsMax, value: String(elementsMax), ttlMs: 0 },
      { name: BUDGET_RECORDS.bytesMax, value: String(bytesMax), ttlMs: 0 },
    ];
    const { clock, replica } = this.leader;
    clock.deliver(() =>
      replica.submit(
        { command: encodeSystemWrite({ compares: [], changes }), forward: true },
        () => {},
      ),
    );
    this.until("all nodes have the budget", () =>
      this.nodes.every(({ machine }) => machine.reader.budget?.elementsMax === elementsMax),
    );
  }

  /** Hands a quota to the leader, or its removal, and does not wait for the log. */
  setQuota(prefix: string, limits: Parameters<typeof quotaToValue>[0] | undefined): void {
    const value = limits === undefined ? undefined : quotaToValue(limits);
    const changes = [{ name: quotaToName(prefix), value, ttlMs: 0 }];
    const { clock, replica } = this.leader;
    const command = encodeSystemWrite({ compares: [], changes });
    clock.deliver(() => replica.submit({ command, forward: true }, () => {}));
  }
}

export function gatewayOf(node: GuardedNode): NodeGateway {
  const { replica, machine } = node;
  const unused = (): never => {
    throw new Error("commands for data do not ask for this");
  };
  return {
    reader: machine.reader,
    clocks: node.clocks,
    submit: ({ command, forward }, done) => replica.submit({ command, forward }, done),
    read: (request, done) => replica.read(request, done),
    doLongWork: (work) => replica.doLongWork(work),
    get longWorkMs() {
      return replica.longWorkMs;
    },
    leader: () => replica.leader,
    hasState: () => replica.hasState,
    isReady: () => replica.isReady,
    onAdvance: (listener) => replica.onAdvance(listener),
    onHandOver: (listener) => machine.onHandOver(listener),
    status: () => memberStatus({ replica, machine, storage: node.storage }),
    askMembers: unused,
  };
}
