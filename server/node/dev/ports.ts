/** Checks before the start which addresses are in use. */
import { createServer } from "node:net";
import { formatHostPort, type HostPort } from "../../platform/address.ts";
import { type DevPlan, type PlannedNode, withoutSentinel } from "./plan.ts";

/** The nodes of a recently killed supervisor may still be stopping. */
const ATTEMPTS = 4;
const PAUSE_MS = 400;

/** A node ends if it cannot listen on one of these addresses. */
function neededAddresses({ nodes }: DevPlan): readonly HostPort[] {
  const addresses = nodes.flatMap(({ client, peer, redis, etcd }) => [client, peer, redis, etcd]);
  return addresses.filter((address) => address !== undefined);
}

/** Returns one sentence for each address that cannot be used. */
export async function portProblems(plan: DevPlan): Promise<readonly string[]> {
  let problems: readonly string[] = [];
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const found = await Promise.all(neededAddresses(plan).map(problemOf));
    problems = found.filter((problem) => problem !== undefined);
    if (problems.length === 0) return problems;
    if (attempt < ATTEMPTS) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
  return problems;
}

/** Most programs need no Sentinel, so a node starts without a Sentinel port that is taken. */
export async function withFreeSentinels(
  plan: DevPlan,
  warn: (text: string) => void,
): Promise<DevPlan> {
  const check = async (node: PlannedNode): Promise<PlannedNode> => {
    const { name, sentinel } = node;
    if (sentinel === undefined || sentinel.port === 0) return node;
    const problem = neededAddresses(plan).some(({ port }) => port === sentinel.port)
      ? `port ${sentinel.port} has another use in this cluster`
      : await problemOf(sentinel);
    if (problem === undefined) return node;
    warn(`warning: ${name} starts without a Sentinel port: ${problem}`);
    return withoutSentinel(node);
  };
  return { ...plan, nodes: await Promise.all(plan.nodes.map(check)) };
}

function problemOf(address: HostPort): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", (error: NodeJS.ErrnoException) => {
      const where = formatHostPort(address);
      resolve(
        error.code === "EADDRINUSE"
          ? `port ${address.port} is busy: another process listens on ${where}`
          : `cannot listen on ${where}: ${error.message}`,
      );
    });
    server.listen({ host: address.host, port: address.port, exclusive: true }, () => {
      server.close(() => resolve(undefined));
    });
  });
}
