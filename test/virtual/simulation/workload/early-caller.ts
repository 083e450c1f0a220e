/**
 * A client that asks the nodes which have no state: new machines, wiped ones, and those that replay
 * their log. Its requests are valid in the cluster, but not in an empty state. Each must get the
 * answer of a healthy node, or an error upon which a client goes to another node.
 */
import { errorBodySchema } from "../../../../clients/contract.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import { FEATURE_LEVEL_MAX } from "../../../../server/kv/index.ts";
import type { Reply, Words } from "../../../judges/redis/reply.ts";
import { require } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import type { HttpFront } from "../node/http-front.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Process } from "../node/node-parts.ts";
import { jsonOf } from "./operation.ts";
import { Line } from "./redis-line.ts";

const THINK_MS = 50;
interface Call {
  readonly method: string;
  readonly target: string;
  /** The code with which a healthy node answers. */
  readonly answer: string;
}

/** None of these changes anything, so no other client has to know of them. */
const REQUESTS: readonly [Call, ...Call[]] = [
  { method: "POST", target: "/v1/leases/999999999/keepalive", answer: "NO_SUCH_LEASE" },
  { method: "GET", target: "/v1/kv/absent?db=1", answer: "NOT_FOUND" },
];
const COMMANDS: readonly [Words, ...Words[]] = [
  ["SELECT", "1"],
  ["HGET", "absent", "field"],
];

const FINAL_REPLY = /^-(?!LOADING |CLUSTERDOWN:? |TRYAGAIN:? this node is stopping)/u;

export class EarlyCaller {
  readonly id: number;
  /** Nothing waits for its answers, since a node may stay without a state for ever. */
  readonly underWay = 0;
  readonly #cluster: Cluster;
  readonly #front: HttpFront;
  readonly #random: SeededRandom;
  #isStopped = false;

  /** A process has one application, so all clients share `front`. */
  constructor(id: number, cluster: Cluster, front: HttpFront) {
    this.id = id;
    this.#cluster = cluster;
    this.#front = front;
    this.#random = fork(cluster.seed, "early caller");
    this.#next();
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(): void {}

  /** This client does not write. */
  lastWord(done: (isApplied: boolean) => void): void {
    done(true);
  }

  #next(): void {
    const cluster = this.#cluster;
    cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      const empty = cluster.nodes.filter(({ process }) => process?.machine.featureLevel === 0);
      const node = pickAny(this.#random, empty);
      if (node?.process !== undefined && cluster.ledger.featureLevel === FEATURE_LEVEL_MAX) {
        if (chance(this.#random, 0.5)) this.#askHttp(node);
        else this.#askRedis(node.process);
      }
      this.#next();
    });
  }

  #askHttp(node: SimulatedNode): void {
    const { scheduler } = this.#cluster;
    const { method, target, answer } = pick(this.#random, REQUESTS);
    const ask = (process: Process, settle: () => void): void => {
      settle();
      const judge = (body: unknown): void => {
        const { code, retryable } = errorBodySchema.parse(body).error;
        // After UPGRADING, a client stays at the node.
        const movesOn = code === "OUTCOME_UNKNOWN" || (retryable && code !== "UPGRADING");
        this.#judge(process, target, code, code === answer || movesOn);
      };
      this.#front.serve(process, { method, target, headers: {}, body: null }, (response) => {
        response
          .json()
          .then(judge)
          .catch((error) => scheduler.fail(error));
      });
    };
    this.#cluster.call(node, () => {}, ask);
  }

  #askRedis(process: Process): void {
    const line = new Line(this.#cluster, this.#random, process, () => line.close());
    const words = pick(this.#random, COMMANDS);
    const judge = (reply: Reply): void => {
      const isFinal = typeof reply === "string" && FINAL_REPLY.test(reply);
      this.#judge(process, words.join(" "), jsonOf(reply), !isFinal);
      line.close();
    };
    line.send([{ words, judge }]);
  }

  #judge(
    { replica, machine }: Process,
    request: string,
    answer: string,
    isPermitted: boolean,
  ): void {
    this.#cluster.tally.count("a node without a state was asked");
    // The node has caught up just before the cluster got its level, and is merely behind.
    const isBehind = replica.isCaughtUp && machine.featureLevel === 0;
    require(isPermitted || isBehind, () =>
      `a node without a state answers ${request} with ${answer}`);
  }
}
