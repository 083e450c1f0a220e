/** Bugs that accept the wrong callers at a port, or reject the right ones. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

export const DOOR_BUGS: readonly PlantedBug[] = [
  {
    number: 79,
    title: "a page whose host name resolves to the node speaks to the peer port",
    edits: [
      {
        file: "server/replica/peer/inbound/pages.ts",
        find: "headers[MEMBER_HEADER] === undefined;",
        replace: "headers.host === undefined;",
      },
    ],
    finders: [testFile("server/replica/peer/inbound/peer-routes.slow.test.ts")],
  },
  {
    number: 80,
    title: "whoever claims to know a newer configuration forwards writes",
    edits: [
      {
        file: "server/replica/requests/writes.ts",
        find: "!isGuest && node.role",
        replace: "node.role",
      },
    ],
    finders: [testFile("test/virtual/guest.slow.test.ts")],
  },
  {
    number: 81,
    title: "guests are called back forever, and sixteen of them keep all others out",
    edits: [
      {
        file: "server/replica/members/accepted-callers.ts",
        find: "if (isLate || !this.#knowsMore(caller)) this.#forget(caller.id);",
        replace: "if (isLate && this.#guests.size === 0) this.#forget(caller.id);",
      },
      {
        file: "server/replica/members/accepted-callers.ts",
        find: "this.#guests.delete(caller.id);\n    this.#guests.set",
        replace: "if (this.#guests.size >= GUESTS_MAX) return;\n    this.#guests.set",
      },
    ],
    finders: [testFile("server/replica/members/accepted-callers.test.ts")],
  },
  {
    number: 82,
    title: "connections that prove nothing keep members out",
    edits: [
      {
        file: "server/replica/peer/inbound/strangers.ts",
        find: "if (this.#strangers.size > STRANGERS_MAX) this.#makeRoom();",
        replace: "if (this.#strangers.size > STRANGERS_MAX) this.#end(socket);",
      },
    ],
    finders: [testFile("server/replica/peer/inbound/strangers.slow.test.ts")],
  },
  {
    number: 220,
    title: "a node without its data takes its empty state for the cluster's",
    edits: [
      {
        file: "server/api/access/state-gate.ts",
        find: "this.#parts.gateway.hasState() && this.#hasAdminToken",
        replace: "this.#hasAdminToken",
      },
    ],
    finders: [simulation("wiped-disk", "add-learner")],
  },
  {
    number: 228,
    title: "--admin-token-file leaves tokens off",
    edits: [
      {
        file: "server/api/access/admin-token.ts",
        find: "needsTokens(true), ",
        replace: "",
      },
    ],
    finders: [testFile("server/api/access/admin-token.test.ts")],
  },
];
