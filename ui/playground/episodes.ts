/**
 * Prepared examples: a seed, actions at certain times, and where to begin. They run on the
 * production core, so the user can change each one while it plays.
 */
import type { TimedAct } from "./player.ts";
import { type Act, LINKS } from "./world.ts";

export interface Episode {
  readonly name: string;
  /** What to pay attention to. */
  readonly about: string;
  readonly seed: number;
  /** The beginning and the end, in milliseconds. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** One of the page's speeds, chosen so that the episode takes about ten seconds. */
  readonly speed: "0.05" | "0.1" | "0.25";
  readonly acts: readonly TimedAct[];
}

/** With this seed node 4 is the first to lead, after 590 ms. */
const SEED = 7;
const LEADER = 4;
const LINKS_OF_LEADER = [1, 2, 3, 5].flatMap((id) => [`${LEADER}>${id}`, `${id}>${LEADER}`]);

function at(atMs: number, act: Act): TimedAct {
  return { atMs, act };
}

export const EPISODES: readonly Episode[] = [
  {
    name: "An election",
    about:
      "A node that hears no leader for long enough asks for votes. Three of five elect a leader.",
    seed: SEED,
    fromMs: 500,
    untilMs: 700,
    speed: "0.05",
    acts: [],
  },
  {
    name: "A split vote",
    about:
      "Four nodes are candidates in one term, and none gets three votes. The next candidate wins.",
    seed: 275,
    fromMs: 360,
    untilMs: 960,
    speed: "0.05",
    acts: [],
  },
  {
    name: "Slow links",
    about:
      "Votes take as long as the election timeout, so the votes are split. " +
      "The rivals then wait for as long as the votes took, and the next election succeeds.",
    seed: 168,
    fromMs: 340,
    untilMs: 2_300,
    speed: "0.25",
    acts: [at(0, { kind: "slow", links: LINKS })],
  },
  {
    name: "A leader cut off",
    about:
      "It still considers itself the leader, but its new entries are never committed, and are removed when it returns.",
    seed: SEED,
    fromMs: 780,
    untilMs: 2_400,
    speed: "0.1",
    acts: [
      at(800, { kind: "write", node: LEADER, text: "x = 1" }),
      at(900, { kind: "cut", links: LINKS_OF_LEADER }),
      at(950, { kind: "write", node: LEADER, text: "x = 2" }),
      at(2_000, { kind: "heal", links: LINKS_OF_LEADER }),
    ],
  },
  {
    name: "A slow follower",
    about:
      "Writes continue without it, because three others have them. Then it gets all missing entries.",
    seed: SEED,
    fromMs: 780,
    untilMs: 1_300,
    speed: "0.05",
    acts: [
      at(800, { kind: "pause", node: 2 }),
      ...[820, 870, 920, 970].map((atMs, n) =>
        at(atMs, { kind: "write", node: LEADER, text: `x = ${n + 1}` }),
      ),
      at(1_100, { kind: "resume", node: 2 }),
    ],
  },
  {
    name: "A leader dies",
    about: "Entries on the disks of a majority are not lost. The old leader returns as a follower.",
    seed: SEED,
    fromMs: 780,
    untilMs: 2_200,
    speed: "0.1",
    acts: [
      at(800, { kind: "write", node: LEADER, text: "x = 1" }),
      at(900, { kind: "kill", node: LEADER }),
      at(1_800, { kind: "start", node: LEADER }),
    ],
  },
];
