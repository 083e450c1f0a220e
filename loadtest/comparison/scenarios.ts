/** Loads that the user defines: each combination of the given options, beside the skeleton. */
import type { Load } from "../loads/load.ts";
import { count, countOf, list, oneOf, onOff, type ValuesOf } from "../options.ts";
import type { SystemSpec } from "../systems/systems.ts";
import { OURS, type Row, SKELETON, type Table } from "./tables.ts";

const OPERATIONS = { put: "write", get: "read", mixed: "mixed" } as const;
const MIXES = ["put", "get", "mixed"] as const;

export const SCENARIO_OPTIONS = {
  connections: list("a load of your own, as the next six options: such as 1,8,50 (50)", countOf),
  mix: list("put, get, mixed: nine reads to a write (all)", oneOf(MIXES)),
  value: list("sizes of values in bytes, such as 3,4096 (3)", countOf),
  keys: list(
    "uniform, skewed: a few keys get most requests (uniform)",
    oneOf(["uniform", "skewed"]),
  ),
  keyCount: count("keys (10000)"),
  nodes: count("nodes of the cluster (3)"),
  lease: onOff("reads by leader lease"),
};

type Given = ValuesOf<typeof SCENARIO_OPTIONS>;

/** Returns undefined if the user gave none of the options. */
export function ownTable(given: Given): Table | undefined {
  const { lease, ...others } = given;
  if (!lease && Object.values(others).every((each) => each === undefined)) return undefined;
  const cluster: SystemSpec = {
    kind: "ours",
    nodes: given.nodes ?? 3,
    ...(lease ? { lease } : {}),
  };
  const rows = loadsOf(given).flatMap(([name, load]): readonly Row[] => [
    { name: `${OURS}, ${name}`, system: cluster, load },
    { name: `${SKELETON}, ${name}`, system: { kind: "skeleton" }, load },
  ]);
  return { id: "own", title: `HTTP, ${cluster.nodes} nodes`, rows };
}

function loadsOf(given: Given): readonly (readonly [name: string, load: Load])[] {
  const { value = [3], mix = MIXES, keys = ["uniform"], connections = [50] } = given;
  const combinations = pairsOf(pairsOf(value, mix), pairsOf(keys, connections));
  return combinations.map(([[valueBytes, operation], [choice, count]]) => {
    const load: Load = {
      via: "http",
      operation: OPERATIONS[operation],
      connections: count,
      pipeline: 1,
      valueBytes,
      keys: given.keyCount ?? 10_000,
      isSkewed: choice === "skewed",
    };
    return [`${operation} c=${count} ${valueBytes} B ${choice}`, load];
  });
}

/** Returns each combination. The second list changes fastest. */
function pairsOf<One, Other>(
  ones: readonly One[],
  others: readonly Other[],
): readonly (readonly [One, Other])[] {
  return ones.flatMap((one) => others.map((other) => [one, other] as const));
}
