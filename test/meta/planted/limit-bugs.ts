/** Commands that meet a limit, and are done in part or answered wrongly. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

const RANDOM = testFile("test/virtual/limits/random.heavy.test.ts");
const EXAMPLES = testFile("test/virtual/limits/whole.slow.test.ts");
const STATE_LIMIT = testFile("test/virtual/simulation/state-limit.slow.test.ts");

export const LIMIT_BUGS: readonly PlantedBug[] = [
  {
    number: 170,
    title: "each part of ZREMRANGEBYRANK removes the same ranks again",
    edits: [
      {
        file: "server/api/resp/parts/in-parts.ts",
        find: "operation: rest(removed)",
        replace: "operation: rest(0 * removed)",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 171,
    title: "the read of a MULTI fails for its size, and the delete behind it is applied",
    edits: [
      {
        file: "server/kv/3-execution/limits/limit-met.ts",
        find: "return result.isMore && !isPage(operation);",
        replace: "return result.isMore && isPage(operation);",
      },
    ],
    finders: [RANDOM],
  },
  {
    number: 172,
    title: "a script goes on behind a write that the log refuses for a quota",
    edits: [
      {
        file: "server/kv/4-read-only/draft/draft-store.ts",
        find: "if (record !== undefined) this.#count?.(record, 1);",
        replace: "",
      },
    ],
    finders: [RANDOM, EXAMPLES],
  },
  {
    number: 173,
    title: "a script counts on room in a quota that an earlier write takes",
    edits: [
      {
        file: "server/kv/4-read-only/draft/draft.ts",
        find: "return this.hasReadRanges || this.#overlay.usage.hasAllowedGrowth;",
        replace: "return this.hasReadRanges;",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 174,
    title: "a transaction or a script does not see a quota that is proposed before it",
    edits: [
      {
        file: "server/replica/requests/proposer.ts",
        find: "this.#parts.dryRuns.accepted(command);",
        replace: "",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 175,
    title: "a script that a limit ends keeps what it wrote until then",
    edits: [
      {
        file: "server/api/resp/scripts/unit-run.ts",
        find: "this.excess ??= reply;",
        replace: "this.steps += 1;",
      },
    ],
    finders: [RANDOM],
  },
  {
    number: 176,
    title: "a script is applied although its reply cannot reach the follower",
    reason: "a reply has the same limit at a follower as at the leader",
  },
  {
    number: 177,
    title: "answers for a follower are dropped when its outbox is full",
    edits: [
      {
        file: "server/replica/peer/outbound/peer-channel.ts",
        find: "if (this.#carrier === undefined) return false;\n    this.#results.push",
        replace: "if (!this.#hasRoom()) return false;\n    this.#results.push",
      },
    ],
    finders: [testFile("server/replica/peer/peer-transport.test.ts")],
  },
  {
    number: 178,
    title: "LREM on a very long list is refused after it has removed items",
    edits: [
      {
        file: "server/api/resp/parts/remove-equal.ts",
        find: 'limits.comparedMax) return "refused";',
        replace: 'limits.comparedMax) return "removing";',
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 179,
    title: "a command that is interrupted between its parts says that nothing was done",
    edits: [
      {
        file: "server/api/resp/parts/in-parts.ts",
        find: "first === undefined || text === UNKNOWN ? text : partly",
        replace: "text",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 180,
    title: "undo restores the values of a revision that also moved a list",
    edits: [
      {
        file: "server/api/http/keys/list-route.ts",
        find: "const isPast = asked.listing.revision !== 0;",
        replace: "const isPast = false;",
      },
    ],
    finders: [testFile("test/conformance/collection-keys.slow.test.ts")],
  },
  {
    number: 181,
    title: "HSCAN at another node takes the end of one reply for the end of the hash",
    edits: [
      {
        file: "server/api/resp/commands/scan-elements.ts",
        find: "const isLast = !found.isMore && end >= all.length;",
        replace: "const isLast = end >= all.length;",
      },
    ],
    finders: [testFile("server/api/resp/commands/scan-elements.test.ts")],
  },
  {
    number: 182,
    title: "a former leader answers a script that only reads ranges",
    edits: [
      {
        file: "server/kv/4-read-only/draft/draft.ts",
        find: "const hasRead = this.#seenCount > 0 || this.hasReadRanges;",
        replace: "const hasRead = this.#seenCount > 0;",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 194,
    title: "a change of a stream goes on behind a group for which there is no room",
    edits: [
      {
        file: "server/kv/4-read-only/leader-checks/stream-check.ts",
        find: "whenMet.filter(createsInStream).length;",
        replace: "0 * whenMet.filter(createsInStream).length;",
      },
    ],
    finders: [EXAMPLES],
  },
  {
    number: 200,
    title: "a leader does not check the limit on the state",
    edits: [
      {
        file: "server/node/assemble-replica.ts",
        find: "    quota,\n    dryRuns:",
        replace: "    quota: undefined,\n    dryRuns:",
      },
    ],
    finders: [STATE_LIMIT],
  },
  {
    number: 200,
    title: "a leader does not count uncommitted writes against the limit on the state",
    edits: [
      {
        file: "server/replica/requests/proposer.ts",
        find: "Math.max(0, this.bytesUnderWay - (isOpen ? bytes : 0))",
        replace: "0",
      },
    ],
    finders: [STATE_LIMIT],
  },
];
