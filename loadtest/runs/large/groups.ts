/** Measures queues with groups: beside GroupMQ, and large ones beside a small one. */
import { KvClient, type Queue, type QueueLimits } from "../../../clients/index.ts";
import { JOB } from "../../loads/queue-work.ts";
import { count, program, refuseIfMissing, UsageError, unknown } from "../../options.ts";
import { machineLine } from "../../processes/machine.ts";
import { whyNoLibrary, whyNoProgram } from "../../processes/needs.ts";
import { startRedis } from "../../systems/peers.ts";
import { type System, startSystem } from "../../systems/systems.ts";
import {
  compare,
  costOf,
  costOfProgram,
  LIBRARIES,
  type Measure,
  printHeading,
  using,
} from "./ratios.ts";

const PARTS = ["work", "claims"];
const PLACES = { etcd: undefined, store: undefined, build: undefined };
/** GroupMQ always runs the jobs of a group one by one. */
const WORK: readonly (readonly [string, QueueLimits])[] = [
  ["ordered; goal: 0.5", { eachGroup: { ordered: true } }],
  ["without limits; goal: 0.5", {}],
];
const FEW_GROUPS = 10;
/** Large claims, so that the cost of a request hides little of the search for its jobs. */
const JOBS_PER_CLAIM = 100;
const HELD_LONG = { visibility: "1h" } as const;
const ADDS_AT_ONCE = 1_000;

export const RUN = program({
  details:
    "work: two workers do a backlog on three nodes, against GroupMQ on redis-server with a replica\n" +
    "      and AOF always; needs test/real/libraries/install.sh\n" +
    "claims: many groups, and one large group, against 10 groups, on one node\n\n" +
    "A ratio is the median of the rounds, with the least and the most. CPU time is the leader's.",
  words: "[PART ...]",
  options: {
    rounds: count("rounds by turns, after one that warms up", 5),
    jobs: count("work: the jobs of a round", 50_000),
    groups: count("work: their groups", 1_000),
    claims: count("claims: the jobs of a round", 20_000),
    many: count("claims: the many groups; the large group has ten times as many jobs", 100_000),
  },
  run: async ({ rounds, jobs, groups, claims, many }, parts) => {
    const wrong = parts.find((part) => !PARTS.includes(part));
    if (wrong !== undefined) throw new UsageError(unknown("part", wrong, PARTS));
    const has = (part: string): boolean => parts.length === 0 || parts.includes(part);
    if (has("work"))
      refuseIfMissing([whyNoProgram("redis-server"), whyNoLibrary("groupmq", LIBRARIES)]);
    console.log(machineLine());
    if (has("work")) {
      await using(startSystem({ kind: "ours" }, PLACES), (ours) =>
        using(startRedis({ hasReplica: true }), (redis) =>
          compareWork(ours, redis, { jobs, groups }, rounds),
        ),
      );
    }
    if (has("claims"))
      await using(startSystem({ kind: "ours", nodes: 1 }, PLACES), (ours) =>
        compareClaims(ours, claims, many, rounds),
      );
    return 0;
  },
});

interface Backlog {
  readonly jobs: number;
  readonly groups: number;
}

/** Each side runs in a new process. Its CPU time includes the adds, and its time does not. */
async function compareWork(ours: System, redis: System, { jobs, groups }: Backlog, rounds: number) {
  printHeading(`${spelled(jobs)} jobs, ${spelled(groups)} groups`, "raft-kv", "GroupMQ");
  const [, port = ""] = (await redis.address("redis")).split(":");
  const rival: Measure = () =>
    costOfProgram(redis, LIBRARIES, ["groupmq-time.mjs", port, `${jobs}`, `${groups}`]);
  for (const [name, limits] of WORK) {
    const own: Measure = async () => {
      const args = [await ours.address("http"), `${jobs}`, JSON.stringify({ groups, limits })];
      return await costOfProgram(ours, ".", [process.argv[1] ?? "", "grouped-work", ...args]);
    };
    await compare(name, own, rival, rounds, [own]);
  }
}

async function compareClaims(ours: System, claims: number, many: number, rounds: number) {
  printHeading(`${spelled(claims)} claims; at most 2`, "large", "10 groups");
  const kv = new KvClient({ endpoints: await ours.address("http") });
  // What the rounds take comes on top, so the last round still meets the named size.
  const taken = (rounds + 1) * claims;
  const cases: readonly (readonly [string, Backlog])[] = [
    [`${spelled(many)} groups`, { groups: many, jobs: many + taken }],
    [`${spelled(10 * many)} jobs in a group`, { groups: 1, jobs: 10 * many + taken }],
  ];
  try {
    for (const [name, backlog] of cases) {
      const large = kv.queue(name, HELD_LONG);
      const small = kv.queue("small", HELD_LONG);
      await fill(large, backlog);
      const ofSmall: Measure = async () => {
        await fill(small, { groups: FEW_GROUPS, jobs: claims });
        return await costOfClaims(ours, small, claims);
      };
      await compare(name, () => costOfClaims(ours, large, claims), ofSmall, rounds);
      await kv.delete(name, { collections: true });
    }
  } finally {
    await kv.close();
  }
}

async function fill(queue: Queue, { jobs, groups }: Backlog): Promise<void> {
  for (let added = 0; added < jobs; added += ADDS_AT_ONCE) {
    const length = Math.min(ADDS_AT_ONCE, jobs - added);
    const add = (_: unknown, at: number) =>
      queue.add(JOB, { group: `group-${(added + at) % groups}` });
    await Promise.all(Array.from({ length }, add));
  }
}

/** The jobs are deleted afterwards, outside the measurement. */
async function costOfClaims(system: System, queue: Queue, claims: number) {
  const ids: string[] = [];
  const cost = await costOf(system, async () => {
    while (ids.length < claims) {
      const jobs = await queue.receive({
        limit: Math.min(JOBS_PER_CLAIM, claims - ids.length),
      });
      if (jobs.length === 0) throw new Error(`the queue gave only ${ids.length} of ${claims} jobs`);
      ids.push(...jobs.map(({ id }) => id));
    }
  });
  await queue.cancel({ ids });
  return cost;
}

function spelled(number: number): string {
  return number.toLocaleString("en-US");
}
