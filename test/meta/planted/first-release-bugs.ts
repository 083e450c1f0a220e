/** Bugs of version 0.1.0, planted again. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

export const FIRST_RELEASE_BUGS: readonly PlantedBug[] = [
  {
    number: 57,
    title: "remembered answers hold whole values: one client makes a snapshot of any size",
    reason:
      "a session remembers numbers: no value fits in (server/kv/3-execution/sessions/remembered-result.ts)",
  },
  {
    number: 58,
    title: "a wiped disk votes after it has been alone for a while: acknowledged writes lost",
    edits: [
      {
        file: "server/replica/members/bootstrap.ts",
        find: 'if (missing.length > 0) return { kind: "missing", members: missing };',
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/founding.slow.test.ts")],
  },
  {
    number: 59,
    title: "a follower with a full disk is sent one snapshot after the other",
    edits: [
      {
        file: "raft/progress.ts",
        find: "return now >= this.#snapshotDueMs;",
        replace: "return now >= 0;",
      },
    ],
    finders: [testFile("test/virtual/simulation/snapshots.slow.test.ts")],
  },
  {
    number: 60,
    title: "cluster time stands still while leaders change and nobody writes",
    edits: [
      {
        file: "raft/follower.ts",
        find: "hearTime(state, heartbeat.time);",
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/failover.slow.test.ts")],
  },
  {
    number: 61,
    title: "a backlog that commits at once is applied at once, however long that takes",
    edits: [
      {
        file: "server/replica/loop.ts",
        find: "if (hasReady) this.#handle(node.ready());",
        replace: "if (hasReady) while (node.hasReady()) this.#handle(node.ready());",
      },
    ],
    finders: [testFile("test/virtual/turns.slow.test.ts")],
  },
  {
    number: 62,
    title: "a transfer that ends with its link is not reported: that peer never gets another",
    edits: [
      {
        file: "server/replica/peer/peer-transport.ts",
        find: "if (wasSendingSnapshot) this.#snapshotFailed(id);",
        replace: "",
      },
    ],
    finders: [testFile("server/replica/peer/snapshots/snapshot-transfer.slow.test.ts")],
  },
  {
    number: 63,
    title: "a value that is allowed fits no frame: it is appended and never sent",
    edits: [
      {
        file: "server/platform/limits.ts",
        find: "export const FRAME_BYTES_MAX = 2 * ENTRY_VALUE_BYTES_MAX;",
        replace: "export const FRAME_BYTES_MAX = ENTRY_VALUE_BYTES_MAX;",
      },
    ],
    finders: [testFile("test/virtual/turns.slow.test.ts")],
  },
  {
    number: 64,
    title: "a peer that comes back is heard and not spoken to: its old connection backs off",
    edits: [
      {
        file: "server/replica/peer/outbound/peer-channel.ts",
        find: "return this.#carrier?.isAwaiting ?? this.#dial !== undefined;",
        replace: "return this.#carrier === undefined && this.#dial === undefined;",
      },
    ],
    finders: [testFile("test/virtual/network/peer-links.slow.test.ts")],
  },
  {
    number: 65,
    title: "one forged frame names the last term there is: no election ever again",
    edits: [
      {
        file: "raft/term-limits.ts",
        find: "return term - own <= LEAP_MAX || (term >= TERM_ANEW && term - TERM_ANEW <= LEAP_MAX);",
        replace: "return term <= Number.MAX_SAFE_INTEGER || own < 0;",
      },
    ],
    finders: [testFile("raft/term-limits.test.ts")],
  },
  {
    number: 66,
    title: "whoever reaches the peer port is a peer",
    edits: [
      {
        file: "server/replica/peer/security/gate.ts",
        find: ".find((candidate) => candidate.isProven(headers));",
        replace: ".find((candidate) => candidate !== undefined);",
      },
    ],
    finders: [testFile("server/replica/peer/security/gate.test.ts")],
  },
  {
    number: 67,
    title: "long lists and JSON bodies are worked through in one go: readers cost elections",
    edits: [
      {
        file: "server/platform/sliced-work.ts",
        find: "} while (this.#clock.now() < this.#endMs);",
        replace: "} while (this.#clock.now() < this.#endMs || this.#steps.length > 0);",
      },
    ],
    finders: [testFile("server/platform/sliced-work.test.ts")],
  },
  {
    number: 68,
    title: "one client may hold all sessions there are",
    edits: [
      {
        file: "server/kv/3-execution/sessions/sessions.ts",
        find: "return !this.#isBounded || source === 0 || 2 * held < sessionsMax - (size - held);",
        replace: "return held <= size;",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/sessions.test.ts")],
  },
  {
    number: 69,
    title: "a late copy of a refusal has a write carried out twice",
    edits: [
      {
        file: "server/replica/requests/forwarder.ts",
        find: "for (const write of requests) write.id = this.#nextId++;",
        replace: "for (const write of requests) write.id = write.place;",
      },
    ],
    finders: [testFile("server/replica/requests/forwarder.test.ts")],
  },
  {
    number: 70,
    title: "a leader that was not scheduled gives up before it reads its mail",
    edits: [
      {
        file: "raft/timekeeping.ts",
        find: "this.#awakeMs += promptMs + this.#lateMs;",
        replace: "this.#awakeMs += passedMs;",
      },
    ],
    finders: [testFile("raft/timekeeping.test.ts")],
  },
  {
    number: 71,
    title: "a lease outlasts a pause of 3 s: time asleep does not count for it",
    edits: [
      {
        file: "raft/leader.ts",
        find: "return state.nowMs < fromMs +",
        replace: "return state.time.readThroughMs < fromMs +",
      },
    ],
    finders: [testFile("raft/thesis-reads.test.ts")],
  },
  {
    number: 72,
    title: "an older copy of a disk is put back, and acknowledges what it does not hold",
    edits: [
      {
        file: "server/replica/inbox.ts",
        find: "if (this.#hasForgotten(message.envelope)) return;",
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/divergence.slow.test.ts")],
  },
  {
    number: 73,
    title: "a lock that another machine left behind keeps its node out forever",
    edits: [
      {
        file: "storage/directory/directory-lock.ts",
        find: "if (position !== first) return true;",
        replace: "return true;",
      },
    ],
    finders: [testFile("storage/directory/directory-lock.test.ts")],
  },
  {
    number: 74,
    title: "no start on a full disk",
    edits: [
      {
        file: "storage/log/wal-begin.ts",
        find: "reserve.takeAsLog(path)",
        replace: "false",
      },
    ],
    finders: [testFile("storage/log/reserve-files.test.ts")],
  },
  {
    number: 75,
    title: "the log is compacted away under a snapshot in transfer: the next one is due at once",
    edits: [
      {
        file: "server/replica/snapshots/log-retention.ts",
        find: "if (neededFrom >= tailFrom) return {",
        replace: "if (neededFrom > 0) return {",
      },
    ],
    finders: [testFile("test/virtual/simulation/snapshots.slow.test.ts")],
  },
  {
    number: 76,
    title: "the answers that clients do not fetch have no bound in all",
    edits: [
      {
        file: "server/kv/3-execution/sessions/sessions.ts",
        find: "if (!this.#isBounded || this.#index.answers < answersMax || sequence === lowest) return true;",
        replace: "if (answersMax > 0 || sequence === lowest) return true;",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/sessions.test.ts")],
  },
  {
    number: 77,
    title: "all expired sessions are removed by one entry",
    edits: [
      {
        file: "server/kv/3-execution/sessions/sessions.ts",
        find: "if (!this.#isBounded) left = Number.POSITIVE_INFINITY;",
        replace: "if (left > 0) left = Number.POSITIVE_INFINITY;",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/sessions.test.ts")],
  },
  {
    number: 89,
    title: "writes that come together on full disks take the space that elections need",
    edits: [
      {
        file: "server/replica/requests/proposer.ts",
        find: "storage.hasRoom(this.#bytesOfTurn + command.length +",
        replace: "storage.hasRoom(command.length +",
      },
    ],
    finders: [testFile("test/virtual/simulation/full-disks.slow.test.ts")],
  },
];
