/** The subcommand HELP, to which the error for every unknown subcommand refers. */
import { fail, now } from "../action.ts";
import type { Command } from "./command.ts";

const SUBCOMMANDS: Readonly<Record<string, string>> = {
  acl: "WHOAMI",
  client:
    "CACHING GETNAME GETREDIR ID INFO KILL LIST NO-EVICT NO-TOUCH REPLY SETINFO SETNAME " +
    "TRACKING TRACKINGINFO",
  command: "COUNT DOCS GETKEYS INFO LIST",
  config: "GET RESETSTAT SET",
  memory: "USAGE",
  module: "LIST",
  object: "ENCODING FREQ IDLETIME REFCOUNT",
  pubsub: "CHANNELS NUMPAT NUMSUB SHARDCHANNELS SHARDNUMSUB",
  script: "DEBUG EXISTS FLUSH KILL LOAD",
  sentinel: "CKQUORUM GET-MASTER-ADDR-BY-NAME MASTER MASTERS MYID REPLICAS SENTINELS SLAVES",
  slowlog: "GET LEN RESET",
  xgroup: "CREATE CREATECONSUMER DELCONSUMER DESTROY SETID",
  xinfo: "CONSUMERS GROUPS STREAM",
};

/** Returns undefined for a command without subcommands. Unlike its command, HELP has no key. */
export function helpOf(name: string, { group }: Command): Command | undefined {
  const subcommands = SUBCOMMANDS[name]?.split(" ");
  if (subcommands === undefined) return undefined;
  const heading = `${name.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  const lines = [heading, ...subcommands, "HELP"];
  const answer = now((reply) => {
    reply.list(lines.length);
    for (const line of lines) reply.simple(line);
  });
  return {
    group,
    arity: -2,
    flags: ["loading", "stale"],
    keys: [0, 0, 0],
    summary: "Lists the subcommands.",
    compile: ({ length }) =>
      length === 1 ? answer : fail(`ERR wrong number of arguments for '${name}|help' command`),
  };
}
