/** The keys of one client's scripts: draws commands for them, and knows the right replies. */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Reply } from "../../../judges/redis/reply.ts";
import { pick } from "../environment/chance.ts";

/** The name of a command, a key without the client's prefix, and arguments. */
export type ScriptCommand = readonly [string, string, ...string[]];

type Result = number | string | readonly string[] | undefined;

/** `N` is one of a few names, and `V` a value that is used only once. */
const WRITES = [
  "rpush list V",
  "rpush list V",
  "lpush list V",
  "lpop list",
  "zadd sorted 0 N",
  "zadd sorted 0 N",
  "zrem sorted N",
  "zrem sorted N",
  "hset hash N V",
  "hdel hash N",
  "set text V",
] as const;
const READS = [
  "llen list",
  "lrange list 0 -1",
  "zrange sorted 0 -1",
  "hget hash N",
  "get text",
  "del list",
  "del sorted",
] as const;
const NAMES = 4;

export const READ_ALL: readonly ScriptCommand[] = [
  ["lrange", "list", "0", "-1"],
  ["zrange", "sorted", "0", "-1"],
  ["get", "text"],
  ...Array.from({ length: NAMES }, (_, name) => ["hget", "hash", `${name}`] as const),
];

export class ScriptKeys {
  #list: string[] = [];
  /** All members have the same score. */
  readonly #sorted = new Set<string>();
  readonly #hash = new Map<string, string>();
  #text: string | undefined;
  #values = 0;

  /** Repeats a few commands, as the loop of a script does. */
  draw(random: SeededRandom, count: number): readonly ScriptCommand[] {
    const loop = Array.from({ length: 1 + random.below(3) }, () => pick(random, WRITES));
    return Array.from({ length: count }, (_, at) => {
      const other = random.below(8) === 0 ? pick(random, [...READS, ...WRITES]) : undefined;
      const [name = "", key = "", ...rest] = (other ?? loop[at % loop.length] ?? "").split(" ");
      return [name, key, ...rest.map((word) => this.#fill(random, word))];
    });
  }

  #fill(random: SeededRandom, word: string): string {
    if (word === "N") return `${random.below(NAMES)}`;
    if (word !== "V") return word;
    this.#values += 1;
    return `v${this.#values}`;
  }

  execute(command: ScriptCommand): Reply {
    const result = this.#execute(command);
    if (command[0] === "set") return "+OK";
    if (typeof result === "number") return `:${result}`;
    if (typeof result === "string") return `$${result}`;
    return result?.map((item) => `$${item}`) ?? null;
  }

  #execute([name, key, first = "", second = ""]: ScriptCommand): Result {
    switch (name) {
      case "rpush":
        return this.#list.push(first);
      case "lpush":
        return this.#list.unshift(first);
      case "lpop":
        return this.#list.shift();
      case "llen":
        return this.#list.length;
      case "lrange":
        return [...this.#list];
      case "zadd": {
        const { size } = this.#sorted;
        return this.#sorted.add(second).size - size;
      }
      case "zrem":
        return Number(this.#sorted.delete(first));
      case "zrange":
        return [...this.#sorted].sort((a, b) => Number(a) - Number(b));
      case "hset": {
        const { size } = this.#hash;
        return this.#hash.set(first, second).size - size;
      }
      case "hdel":
        return Number(this.#hash.delete(first));
      case "hget":
        return this.#hash.get(first);
      case "set":
        this.#text = first;
        return undefined;
      case "get":
        return this.#text;
      case "del":
        return this.#delete(key);
      default:
        throw new Error(`no script calls ${name}`);
    }
  }

  #delete(key: string): number {
    const size = key === "list" ? this.#list.length : this.#sorted.size;
    if (key === "list") this.#list = [];
    else this.#sorted.clear();
    return Math.min(size, 1);
  }
}
