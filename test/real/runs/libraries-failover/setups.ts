/**
 * The libraries, each set up for Sentinel as its own documentation shows. One program serves all
 * set-ups of its language. It gets their names, joined by commas, and then the Sentinels' ports.
 *
 * A set-up gives its connections its own name. Every 200 ms it begins call N, `INCR NAME:N`, even
 * if earlier calls still wait, and then prints `NAME N ok` or `NAME N error TEXT`. A key for each
 * call shows which calls were lost or applied twice.
 */
import {
  inDotnet,
  inGo,
  inJava,
  inNode,
  inPhp,
  inPython,
  inRuby,
  type LibraryProgram,
} from "../../support/redis/libraries.ts";

const LANGUAGES = {
  node: () => inNode("failover/count.mjs", "redis"),
  python: () => inPython("failover/count.py", "redis"),
  go: () => inGo("failover"),
  java: () => inJava("Failover.java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"),
  ruby: () => inRuby("failover/count.rb", "redis"),
  php: () => inPhp("failover/count.php", "redis"),
  dotnet: inDotnet,
} as const;
type Language = keyof typeof LANGUAGES;

export interface Setup {
  readonly name: string;
  readonly title: string;
  readonly language: Language;
}

export const SETUPS: readonly Setup[] = [
  { name: "ioredis", title: "ioredis", language: "node" },
  { name: "ioredis-detector", title: "ioredis, `failoverDetector`", language: "node" },
  { name: "node-redis", title: "node-redis", language: "node" },
  { name: "redis-py", title: "redis-py", language: "python" },
  { name: "redis-py-timeout", title: "redis-py, `socket_timeout=0.1`", language: "python" },
  { name: "go-redis", title: "go-redis", language: "go" },
  { name: "rueidis", title: "rueidis", language: "go" },
  { name: "jedis", title: "Jedis", language: "java" },
  { name: "lettuce", title: "Lettuce", language: "java" },
  { name: "lettuce-read-from", title: "Lettuce, `readFrom`", language: "java" },
  { name: "redisson", title: "Redisson", language: "java" },
  { name: "redis-rb", title: "redis-rb", language: "ruby" },
  { name: "phpredis", title: "phpredis", language: "php" },
  { name: "stackexchange", title: "StackExchange.Redis", language: "dotnet" },
];

const programs = new Map<Language, LibraryProgram>();

/** Looking for a language starts its interpreter, so that is done once. */
export function programOf(language: Language): LibraryProgram {
  const program = programs.get(language) ?? LANGUAGES[language]();
  programs.set(language, program);
  return program;
}
