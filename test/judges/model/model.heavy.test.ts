/**
 * Tests that the first states of each model break no rule, and that planted faults in the core are
 * found.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../raft/index.ts";
import { PLANTED_BUGS } from "../../meta/planted/catalogue.ts";
import type { Edit } from "../../meta/planted/planted-bug.ts";
import { MODELS } from "./models.ts";
import { openCore } from "./open-core.ts";
import { type Findings, search } from "./search.ts";

/** This takes less than a second of CPU time for each model. */
const STATES = 30_000;
/** Figure 8 needs three elections. */
const STATES_WITH_FAULT = 400_000;

interface Fault {
  readonly title: string;
  readonly edits: readonly Edit[];
  readonly model: string;
  readonly rule: RegExp;
}

const FAULTS: readonly Fault[] = [
  {
    title: "entries of older terms are committed by counting",
    edits: fromCatalogue(1, "an entry of an earlier term"),
    model: "old entries (Figure 8)",
    rule: /leads term 5 without 2, committed in term 4/,
  },
  {
    title: "a member votes twice in a term",
    edits: [
      {
        file: "raft/voting.ts",
        find: "return state.vote === 0 && leaderIdOf(state) === 0;",
        replace: "return true;",
      },
      {
        file: "raft/transitions.ts",
        find: 'assert(state.vote === 0 || state.vote === candidate, "one vote per term (section 5.2)");',
        replace: "",
      },
    ],
    model: "elections",
    rule: /votes twice in term 1/,
  },
  {
    title: "who hears a leader grants a pre-vote",
    edits: fromCatalogue(19, "a removed server disrupts"),
    model: "elections",
    rule: /hears its leader 1, and lets \d stand/,
  },
  {
    title: "a leader counts the majority that was before a change of members",
    edits: [{ file: "raft/replication.ts", find: "known.isVoter = isVoter;", replace: "" }],
    model: "members, from one on",
    rule: /commits \d, which stands on the disks of \d out of/,
  },
  {
    title: "a vote leaves before it is durable",
    edits: fromCatalogue(15, "a vote leaves"),
    model: "votes on a slow disk",
    rule: /leads term 1 with the votes of 1 out of 1, 2, 3/,
  },
  {
    title: "a leader reads without asking a quorum",
    edits: fromCatalogue(9, "a leader reads"),
    model: "reads",
    rule: /reads at 1 what began when 2 was committed/,
  },
  {
    title: "a leader reads before it has committed anything of its own",
    edits: fromCatalogue(7, "a read index before"),
    model: "reads of a new leader",
    rule: /reads at 0 what began when 2 was committed/,
  },
  {
    title: "an entry that conflicts with a snapshot stays under it",
    edits: fromCatalogue(42, "an installed snapshot keeps"),
    model: "snapshots",
    rule: /3 takes "1 noop" for committed at 2, where "2 noop" was/,
  },
];

const said = new Set<string>();
for (const model of MODELS) {
  test(`no rule is broken: ${model.name}`, async (t) => {
    const findings = search(await openCore(), model, (states) => states < STATES);
    assert.equal(findings.broken, undefined, sayHow(findings));
    assert.ok(findings.isWhole || findings.states >= STATES);
    for (const kind of findings.kinds) said.add(kind);
    t.diagnostic(`${findings.states} states, ${findings.depth} steps`);
  });
}

test("between them, the models have every kind of message", () => {
  const kinds: Readonly<Record<Message["kind"], true>> = {
    "request-vote": true,
    "request-vote-response": true,
    "timeout-now": true,
    "append-entries": true,
    "append-entries-response": true,
    heartbeat: true,
    "heartbeat-response": true,
    "install-snapshot": true,
    "install-snapshot-response": true,
    "read-index": true,
    "read-index-response": true,
  };
  assert.deepEqual([...said].toSorted(inOrder), Object.keys(kinds).toSorted(inOrder));
});

for (const { title, edits, model: name, rule } of FAULTS) {
  test(`found: ${title}`, async (t) => {
    const model = MODELS.find((one) => one.name === name);
    assert.ok(model);
    const findings = search(await openCore(edits), model, (states) => states < STATES_WITH_FAULT);
    assert.match(findings.broken?.rule ?? "nothing was found", rule);
    assert.equal(findings.broken?.trace.length, findings.depth + 1, "the way there is told");
    t.diagnostic(`after ${findings.states} states: ${findings.broken?.rule}`);
  });
}

test("a mistake that fits no file, or not once, is refused", async () => {
  const edit = { file: "raft/voting.ts", find: "no such text", replace: "" };
  await assert.rejects(openCore([edit]), /holds 0 times/);
  await assert.rejects(openCore([{ ...edit, file: "raft/none.ts" }]), /is no part of the core/);
});

function inOrder(one: string, other: string): number {
  return one < other ? -1 : 1;
}

function fromCatalogue(number: number, title: string): readonly Edit[] {
  const bug = PLANTED_BUGS.find((one) => one.number === number && one.title.startsWith(title));
  assert.ok(bug !== undefined && "edits" in bug, `the catalogue has ${number}: ${title}`);
  return bug.edits;
}

function sayHow({ broken }: Findings): string {
  return `${broken?.rule}\n${broken?.trace.join("\n")}`;
}
