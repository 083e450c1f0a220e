/** Faults of the origins that the log names for forwarded writes. */
import { type Edit, type Finder, type PlantedBug, testFile } from "./planted-bug.ts";

const REQUESTS = "server/replica/requests/";
const PAIR = testFile(`${REQUESTS}logged-forward.test.ts`);
const CLIENTS = testFile("test/virtual/surviving-clients.heavy.test.ts");

function bug(number: number, title: string, edit: Edit, finder: Finder): PlantedBug {
  return { number, title, edits: [edit], finders: [finder] };
}

export const ORIGIN_BUGS: readonly PlantedBug[] = [
  bug(
    205,
    "a leader appends a write behind its fence",
    {
      file: `${REQUESTS}waiter.ts`,
      find: " || waiter.id <= waiter.sender.fencedThrough",
      replace: "",
    },
    PAIR,
  ),
  bug(
    206,
    "a leader appends a write in a later term than it was sent for",
    { file: `${REQUESTS}waiter.ts`, find: "waiter.term !== term || ", replace: "" },
    PAIR,
  ),
  bug(
    207,
    "a write that a snapshot may contain is sent again",
    {
      file: `${REQUESTS}forwarder.ts`,
      find: "if (write.mayBeDone) this.#settle",
      replace: "if (false) this.#settle",
    },
    PAIR,
  ),
  bug(
    208,
    "the last part of a staged command has no origin",
    {
      file: `${REQUESTS}long-commands.ts`,
      find: "isLast ? originsOf(staging.write.waiter) : []",
      replace: "[]",
    },
    CLIENTS,
  ),
  bug(
    209,
    "the origin takes effects whose condition failed for an execution",
    {
      file: "server/api/resp/scripts/call-answers.ts",
      find: 'if (applied.kind === "conflict") return { kind: "none" };',
      replace:
        'if (applied.kind === "conflict") return { kind: "applied", result: answerToCall(textsIn(reply)) };',
    },
    testFile("server/api/resp/scripts/call-answers.test.ts"),
  ),
  bug(
    226,
    "the origin takes a restarted leader's refusal of a copy for proof",
    {
      file: `${REQUESTS}forwarder.ts`,
      find: "if (isRefused && write.isCutOff) continue;",
      replace: "",
    },
    PAIR,
  ),
  bug(
    232,
    "a returned write is sent again while a later one may still be executed",
    {
      file: `${REQUESTS}forwarder.ts`,
      find: "if (this.#awaitsLaterWrite()) return [];",
      replace: "",
    },
    testFile(`${REQUESTS}forwarder.test.ts`),
  ),
];
