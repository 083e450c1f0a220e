/**
 * Connects a node with `--discover` to its process (replica/discovery/discovery.ts). Until its disk
 * is assigned, it runs as a new member of a cluster that nobody else has, so that its ports and
 * probes work as always. Then it starts again within the process.
 */
import { InvariantError } from "../../raft/index.ts";
import {
  assignDirectory,
  assignedCluster,
  findIdentity,
  isUnassigned,
} from "../../storage/index.ts";
import type { NodeGateway } from "../api/gateway.ts";
import { formatHostPort } from "../platform/address.ts";
import { type DiscoveringNode, Discovery } from "../replica/discovery/discovery.ts";
import { Surveyor } from "../replica/discovery/survey.ts";
import type { FoundingOrder, Standing } from "../replica/discovery/talk.ts";
import { HttpNetwork } from "../replica/peer/index.ts";
import { foundEmpty, restoreBackup } from "./backup/restore.ts";
import { completion } from "./completion.ts";
import { withStore } from "./kept-state.ts";
import type { NodeContext } from "./mode.ts";
import type { Modes } from "./modes.ts";

export class Discovering {
  #discovery: Discovery | undefined;
  #network: HttpNetwork | undefined;

  /** Returns the context with the cluster of the disk. The caller holds the directory's lock. */
  prepare(context: NodeContext): NodeContext {
    const { config, storage } = context;
    if (config.discover === undefined) return context;
    if (context.servesOnce) throw new Error("--discover is only for raft-kv server");
    if (config.survivor) {
      const found = findIdentity(storage.fileSystem, storage.directory);
      return inCluster(context, found?.clusterId ?? config.clusterId);
    }
    const discovery = {
      answer: (question: string) => this.#discovery?.answer(question) ?? "",
      doubt: () => this.#discovery?.doubt,
    };
    return { ...inCluster(context, assignedCluster(storage)), discovery };
  }

  start(context: NodeContext, modes: Modes): void {
    const { config, clock, log } = context;
    if (context.discovery === undefined) return;
    const secrets = context.peerSecrets();
    const network = new HttpNetwork(clock, { encryption: config.peerEncryption, secrets });
    const names = config.discover?.map(formatHostPort) ?? [];
    const surveyor = new Surveyor({ network, clock, secrets, token: config.token, names });
    this.#network = network;
    this.#discovery = new Discovery({ node: nodeOf(context, modes), surveyor, clock, log });
  }

  stop(): void {
    this.#discovery?.close();
    this.#network?.close(() => {});
  }
}

function nodeOf({ config }: NodeContext, modes: Modes): DiscoveringNode {
  const gateway = (): NodeGateway => modes.present.gateway;
  const standing = (): Standing => {
    const status = gateway().status();
    return {
      id: status.nodeId,
      incarnation: status.incarnation,
      peerAddress: config.own.peer,
      clientAddress: config.own.client,
      token: config.token,
      clusterId: isUnassigned(status) ? undefined : status.clusterId,
      hasData: status.lastLogIndex > 0 || status.state !== "running",
      leader: gateway().leader()?.peerAddress,
    };
  };
  return {
    standing,
    isReady: () => gateway().isReady(),
    hasBegun: () => gateway().status().term > 0,
    admit: (applicant) => modes.admit(applicant),
    join: (clusterId, done) => {
      const assign = async (context: NodeContext): Promise<NodeContext> => {
        assignDirectory(context.storage, clusterId);
        return inCluster(context, clusterId);
      };
      modes.startAgain(assign, done);
    },
    found: (order, done) => {
      let failure: Error | undefined;
      const fill = async (context: NodeContext): Promise<NodeContext> => {
        await found(context, order, standing().incarnation).catch((error: unknown) => {
          if (!(error instanceof Error) || error instanceof InvariantError) throw error;
          failure = error;
        });
        return inCluster(context, assignedCluster(context.storage));
      };
      modes.startAgain(fill, () => done(failure));
    },
  };
}

/** The first members are stored as a snapshot, because no settings name them at later starts. */
async function found(own: NodeContext, order: FoundingOrder, incarnation: number): Promise<void> {
  const context = inCluster(own, order.clusterId);
  const storage = { ...context.storage, mintIncarnation: () => incarnation };
  const members = order.founders.map((founder) => ({ ...founder, role: "voter" as const }));
  const { restore: file, restoreClock } = order;
  if (file === undefined) return await completion((done) => foundEmpty(storage, members, done));
  const { log } = context;
  await withStore(context, (openStore) =>
    restoreBackup({ file, restoreClock, storage, members, openStore, log }),
  );
}

function inCluster(context: NodeContext, clusterId: string): NodeContext {
  const { config, storage } = context;
  return { ...context, config: { ...config, clusterId }, storage: { ...storage, clusterId } };
}
