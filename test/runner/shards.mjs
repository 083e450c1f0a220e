/**
 * Divides the chosen tests among several machines. Each machine computes the same division from
 * durations.json, so a new file needs no entry in any list.
 */
import { chosenTests } from "./choice.mjs";
import { longestFirst, secondsOf } from "./durations.mjs";

const FLAG = "--shard=";

/** Like `chosenTests`, but `--shard=2/4` keeps only the second of four shards. */
export function chosenShard(args) {
  const flag = args.find((arg) => arg.startsWith(FLAG));
  const chosen = chosenTests(args.filter((arg) => arg !== flag));
  if (flag === undefined) return chosen;
  const [number, count] =
    /^(\d+)\/(\d+)$/u.exec(flag.slice(FLAG.length))?.slice(1).map(Number) ?? [];
  if (!(number >= 1 && number <= count)) throw new Error(`${flag} is no shard such as ${FLAG}2/4`);
  const { heavy, endToEnd, others } = chosen;
  const shard = divided([...heavy, ...endToEnd, ...others], count)[number - 1];
  const kept = (groups) => groups.filter((group) => shard.groups.includes(group));
  return { ...chosen, heavy: kept(heavy), endToEnd: kept(endToEnd), others: kept(others) };
}

/** Gives each process to the shard that has the least work so far. */
function divided(groups, count) {
  const shards = Array.from({ length: count }, () => ({ seconds: 0, groups: [] }));
  for (const group of longestFirst(groups)) {
    const idlest = shards.reduce((one, other) => (other.seconds < one.seconds ? other : one));
    idlest.groups.push(group);
    idlest.seconds += secondsOf(group);
  }
  return shards;
}
