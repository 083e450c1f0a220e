/** The stages in the life of a node, each of which a test can hold for as long as it likes. */
import { cpSync, rmSync } from "node:fs";
import { KvClient } from "../../../../clients/index.ts";
import { RaftNode } from "../../../../raft/index.ts";
import { encodePut, KvStateMachine, NODE_AUTHOR, withAuthor } from "../../../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../../server/platform/features.ts";
import { Compactor } from "../../../../server/replica/snapshots/compactor.ts";
import { Snapshotter } from "../../../../server/replica/snapshots/snapshotter.ts";
import { DurableStorage } from "../../../../storage/index.ts";
import { flipBitIn } from "../../runs/repair/damage.ts";
import { eventually, IDS, type Nodes } from "./nodes.ts";

/** The node that goes through the stage. */
export const HELD = 3;
export const MARKED_VALUE = "<marked>".repeat(100);
const SHORT_LOG = ["--snapshot-every-entries=20", "--log-tail-entries=5", "--segment-bytes=128KiB"];
/** The node may be the leader, whose answer the client gets, so tokens must not refuse this. */
const MISTAKE = withAuthor(
  encodePut({ key: "mistake", value: Buffer.from("here only"), type: "text" }),
  NODE_AUTHOR,
);

export interface Stage {
  /** The answers by which the node may name the cause, in place of those of a healthy node. */
  readonly refusals: RegExp;
  /** Starts the cluster; by default from a list of members. */
  readonly found?: (nodes: Nodes) => Promise<void>;
  readonly enter: (nodes: Nodes) => Promise<void>;
  /** Ends the stage. `Nodes.silenced` is cleared before. */
  readonly leave?: (nodes: Nodes) => Promise<unknown>;
  /** No member can tell the node that tokens are needed, so it shows its status to everybody. */
  readonly hearsNobody?: true;
  /** The node stays in this stage until an operator replaces it. */
  readonly isFinal?: true;
  /** The state goes on, so no connection may be closed. */
  readonly keepsState?: true;
}

const NO_STATE =
  /^(?:STARTING|LOADING this node is starting|etcdserver: not capable|not greeted)$/u;
const REPAIRING =
  /^(?:STARTING|LOADING this node is repairing|etcdserver: not capable|not greeted)/u;
/** Over gRPC, the last text is the only one upon which clientv3 repeats a write. */
const NO_LEADER =
  /^(?:NO_LEADER|(?:LOADING|CLUSTERDOWN:?) no leader|etcdserver: no leader|there is no connection)/u;
/** Until a node has caught up once, it serves no stale reads and greets no gRPC client. */
const LATE = new RegExp(`${NO_LEADER.source}|^(?:STARTING|not greeted)$`, "u");
const FENCED =
  /^(?:FENCED|(?:LOADING|CLUSTERDOWN:?) the state of this node differs|etcdserver: unhealthy)/u;
/** A leader with a full disk gives up its leadership, so there may be an election. */
const FULL = new RegExp(
  `${NO_LEADER.source}|^(?:DISK_FULL|MISCONF the disk is full|etcdserver: mvcc: database space exceeded)`,
  "u",
);
const NONE = /^$/u;

export async function foundFromList(nodes: Nodes, flags: readonly string[] = []): Promise<void> {
  for (const id of IDS) await nodes.start(id, [...nodes.list(), ...flags]);
  await nodes.ready(...IDS);
}

async function foundByDiscovery(nodes: Nodes): Promise<void> {
  for (const id of IDS) await nodes.start(id, nodes.discovering(id));
  await nodes.type("found", "--nodes", "3");
  await nodes.ready(...IDS);
}

/** Starts the node with the line that `member add` prints. */
async function join(nodes: Nodes, id: number, via: number): Promise<void> {
  const { peer: peerAddress, http: clientAddress } = nodes.addresses(id);
  const kv = new KvClient({ endpoints: [nodes.addresses(via).http], token: nodes.adminToken });
  const added = await kv.members.add({ id, peerAddress, clientAddress });
  await kv.close();
  await nodes.start(id, [`--join=${added.join}`]);
}

async function foundByGrowing(nodes: Nodes): Promise<void> {
  await nodes.start(HELD, nodes.list([HELD]));
  await nodes.ready(HELD);
  await eventually("the log names the founder", () =>
    nodes
      .gateway(HELD)
      .status()
      .members.every(({ incarnation }) => incarnation !== 0),
  );
  const { clusterId } = nodes.gateway(HELD).status();
  await nodes.stop(HELD);
  await nodes.start(HELD, [`--join=${nodes.member(HELD)}@${clusterId}`]);
  await nodes.ready(HELD);
  for (const id of [1, 2]) {
    await join(nodes, id, HELD);
    await nodes.ready(id);
    await eventually(`node ${id} votes`, () =>
      nodes
        .gateway(HELD)
        .status()
        .members.every(({ role }) => role === "voter"),
    );
  }
}

async function losesLeader(nodes: Nodes): Promise<void> {
  nodes.silenced = HELD;
  await eventually("the node has no leader", () => nodes.gateway(HELD).leader() === undefined);
}

async function fallBehindTheLog(nodes: Nodes): Promise<void> {
  await losesLeader(nodes);
  // The others would keep the log that the node needs.
  const { compact } = Compactor.prototype;
  nodes.context.mock.method(
    Compactor.prototype,
    "compact",
    function (this: Compactor, compaction: Parameters<Compactor["compact"]>[0]) {
      compact.call(this, { ...compaction, heldBytesMax: 0 });
    },
  );
  const { lastLogIndex } = nodes.gateway(HELD).status();
  const kv = new KvClient({ endpoints: [nodes.addresses(1).http], token: nodes.adminToken });
  for (let written = 0; written < 25; written += 1) await kv.put("filler", "v".repeat(40_000));
  // After the large writes of the probes, no snapshot would be due for a long time.
  const { mock } = nodes.context.mock.method(
    Snapshotter.prototype,
    "reasonNow",
    function (this: Snapshotter<unknown>) {
      return this.mayTake ? "a test" : undefined;
    },
  );
  await eventually("both others have a later snapshot", async () => {
    await kv.put("filler", "v");
    return [1, 2].every((id) => nodes.gateway(id).status().snapshotIndex > lastLogIndex + 20);
  });
  mock.restore();
  await kv.close();
}

/** Makes the node apply another command than the others, and resolves when it logs `event`. */
async function diverge(nodes: Nodes, event: string, then?: () => void): Promise<void> {
  const { apply } = KvStateMachine.prototype;
  const { reader } = nodes.gateway(HELD);
  const { mock } = nodes.context.mock.method(
    KvStateMachine.prototype,
    "applyShort",
    function (this: KvStateMachine, ...[entries, answer]: Parameters<KvStateMachine["apply"]>) {
      for (const entry of entries) {
        const isMarked = entry.type === "command" && Buffer.from(entry.data).includes("diverge");
        const isWrong = isMarked && this.reader === reader;
        apply.call(this, [isWrong ? { ...entry, data: MISTAKE } : entry], answer);
      }
      return entries.length;
    },
  );
  await Promise.all([nodes.logs(HELD, event, then), nodes.type("put", "diverge", "1")]);
  mock.restore();
}

/** Wipes all nodes, and starts only the held one from the file, so that it waits for the others. */
function restoredFrom(save: (nodes: Nodes) => Promise<unknown>): Stage {
  const start = (nodes: Nodes, id: number): Promise<void> =>
    nodes.start(id, [...nodes.list(), `--restore=${nodes.path("saved.backup")}`]);
  return {
    refusals: NO_STATE,
    enter: async (nodes) => {
      await save(nodes);
      await nodes.wipe(...IDS);
      await start(nodes, HELD);
    },
    leave: (nodes) => Promise.all([start(nodes, 1), start(nodes, 2)]),
  };
}

const replace = (nodes: Nodes) => nodes.type("member", "replace", `${HELD}`, nodes.member(HELD));

export const STAGES: Readonly<Record<string, Stage>> = {
  "has an empty disk": {
    refusals: NO_STATE,
    hearsNobody: true,
    enter: async (nodes) => {
      await nodes.wipe(HELD);
      await nodes.start(HELD);
    },
    leave: replace,
  },
  "repairs its log": {
    refusals: REPAIRING,
    enter: async (nodes) => {
      await nodes.stop(HELD);
      // A start from the image would not read the damaged entry.
      rmSync(nodes.path(`node${HELD}/image`), { force: true });
      flipBitIn(nodes.path(`node${HELD}`), "<marked>");
      nodes.silenced = HELD;
      await nodes.start(HELD);
    },
  },
  "is added again": {
    refusals: NO_STATE,
    enter: async (nodes) => {
      await nodes.wipe(HELD);
      await nodes.type("member", "remove", `${HELD}`);
      nodes.silenced = HELD;
      await join(nodes, HELD, 1);
    },
  },
  "has discarded its state": {
    refusals: NO_STATE,
    enter: (nodes) => diverge(nodes, "state-set-aside", () => (nodes.silenced = HELD)),
  },
  "is recalled": {
    refusals: NO_STATE,
    hearsNobody: true,
    found: foundByGrowing,
    enter: async (nodes) => {
      await nodes.stop(1, 2);
      await nodes.wipe(HELD);
      await nodes.start(HELD, nodes.list([HELD]));
      await nodes.ready(HELD);
      await Promise.all([nodes.logs(HELD, "recalled"), nodes.rejoin(1), nodes.rejoin(2)]);
    },
    leave: replace,
  },
  "discovers its cluster": {
    refusals: NO_STATE,
    hearsNobody: true,
    found: foundByDiscovery,
    enter: async (nodes) => {
      await nodes.stop(1, 2);
      await nodes.wipe(HELD);
      await nodes.start(HELD, nodes.discovering(HELD));
    },
    leave: (nodes) => Promise.all([nodes.rejoin(1), nodes.rejoin(2)]),
  },
  "is restored by found": {
    refusals: NO_STATE,
    found: foundByDiscovery,
    enter: async (nodes) => {
      await nodes.type("backup", "saved.backup");
      await nodes.wipe(...IDS);
      for (const id of IDS) await nodes.start(id, nodes.discovering(id));
      nodes.silenced = HELD;
      const founding = nodes.type("found", "--nodes=3", `--restore=${nodes.path("saved.backup")}`);
      nodes.context.after(() => founding);
      await eventually("the node has the backup", () => nodes.gateway(HELD).reader.revision > 0);
    },
  },
  "is restored": restoredFrom((nodes) => nodes.type("backup", "saved.backup")),
  "is recovered": restoredFrom(async (nodes) => {
    await nodes.stop(1);
    await nodes.type("recover", nodes.path("node1"), "saved.backup");
    await nodes.rejoin(1);
  }),
  "is rewound": restoredFrom(async (nodes) => {
    const { revision } = JSON.parse(await nodes.type("backup", "--to=backups", "--output=json"));
    await nodes.type("rewind", "backups", "saved.backup", `--revision=${revision}`);
  }),
  "starts late": {
    refusals: LATE,
    enter: async (nodes) => {
      await nodes.stop(HELD);
      nodes.silenced = HELD;
      await nodes.start(HELD);
    },
  },
  "has an older copy of its directory": {
    refusals: LATE,
    enter: async (nodes) => {
      const directory = nodes.path(`node${HELD}`);
      await nodes.stop(HELD);
      cpSync(directory, nodes.path("copy"), { recursive: true });
      await nodes.start(HELD);
      await nodes.type("put", "later", "1");
      await nodes.type("get", "later", "-e", nodes.addresses(HELD).http);
      await nodes.wipe(HELD);
      cpSync(nodes.path("copy"), directory, { recursive: true });
      nodes.silenced = HELD;
      await nodes.start(HELD);
    },
  },
  "is cut off": { refusals: NO_LEADER, keepsState: true, enter: losesLeader },
  "catches up from a snapshot": {
    refusals: NO_LEADER,
    keepsState: true,
    found: (nodes) => foundFromList(nodes, SHORT_LOG),
    enter: fallBehindTheLog,
    leave: (nodes) => nodes.logs(HELD, "snapshot-installed"),
  },
  "is removed under --discover": {
    refusals: NO_LEADER,
    isFinal: true,
    found: foundByDiscovery,
    enter: async (nodes) => {
      await nodes.type("member", "remove", `${HELD}`);
      await eventually("the node has no leader", () => nodes.gateway(HELD).leader() === undefined);
    },
  },
  "is fenced": {
    refusals: FENCED,
    isFinal: true,
    enter: async (nodes) => {
      await diverge(nodes, "state-set-aside");
      await nodes.ready(HELD);
      await diverge(nodes, "state-differs");
      await eventually("it is fenced", () => nodes.gateway(HELD).status().state === "fenced");
    },
  },
  "has a full disk, like all others": {
    refusals: FULL,
    keepsState: true,
    enter: async (nodes) =>
      void nodes.context.mock.method(DurableStorage.prototype, "hasRoom", () => false),
    leave: async (nodes) => nodes.context.mock.restoreAll(),
  },
  // A build with the feature level of the last release has nothing to finish.
  "waits for upgrade finish": {
    refusals: NONE,
    keepsState: true,
    found: async (nodes) => {
      const { proposeFeatureLevel } = RaftNode.prototype;
      const { mock } = nodes.context.mock.method(
        RaftNode.prototype,
        "proposeFeatureLevel",
        function (this: RaftNode, _level: number, nowMs: number) {
          return proposeFeatureLevel.call(this, LOWEST_SERVED_LEVEL, nowMs);
        },
      );
      await foundFromList(nodes);
      mock.restore();
    },
    enter: async () => {},
    leave: (nodes) => nodes.type("upgrade", "finish"),
  },
};
