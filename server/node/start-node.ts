/**
 * Starts a node from its settings, and takes it apart again: its directory, what it does with it
 * (modes.ts), and the ports at which others ask it.
 */
import { resolve } from "node:path";
import type { DirectoryLock } from "../../storage/index.ts";
import { readAdminToken } from "../api/access/admin-token.ts";
import type { NodeGateway } from "../api/gateway.ts";
import type { App, NodeHeaders } from "../api/http/index.ts";
import { Insight } from "../api/insight/index.ts";
import { formatHostPort } from "../platform/address.ts";
import { SystemClock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { MemoryAccount } from "../platform/memory-account.ts";
import { restoreBackup } from "./backup/restore.ts";
import { calledBack } from "./called-back.ts";
import { ClientPorts } from "./client-ports.ts";
import { completion } from "./completion.ts";
import { takeDataDirectory } from "./data-directory.ts";
import { Discovering } from "./discovering.ts";
import { withStore } from "./kept-state.ts";
import { GRACE_MS } from "./member-mode.ts";
import { isNew, markAsNew, planMemory, warnOfMemory } from "./memory-plan.ts";
import type { NodeContext } from "./mode.ts";
import { Modes } from "./modes.ts";
import { nodeContext, type Surroundings } from "./node-context.ts";
import { openFilesLimit } from "./open-files.ts";
import { type PausingClock, pausingClock } from "./pausing-clock.ts";
import type { ServerConfig } from "./settings/config.ts";

/** Clients must get the last answers, which the replica gives in a tick after its grace. */
const PORTS_GRACE_MS = GRACE_MS + 500;

export interface RunningNode {
  /** Returns the gateway of the current state, which a repair replaces. */
  readonly gateway: () => NodeGateway;
  /** The HTTP API, and the headers of its answers. Both last as long as the node. */
  readonly app: App;
  readonly headers: NodeHeaders;
  /** The clock for the deadlines of a stop, which pauses during long work. */
  readonly stopClock: PausingClock;
  /** Answers what is under way, hands leadership over, closes everything. */
  stop(done: () => void): void;
  /** For a stop that a failed storage holds up. A held lock stays, since a write may still end. */
  releaseLostLock(): Promise<void>;
}

/** Resolves when clients are being answered; rejects when the node must not start. */
export async function startNode(config: ServerConfig, given: Surroundings): Promise<RunningNode> {
  const { fail, version, hasClientPort = true } = given;
  const directory = resolve(config.data);
  const adminToken = config.adminTokenFile ? readAdminToken(config.adminTokenFile) : undefined;
  const clock = new SystemClock();
  const insight = insightOf(config, directory, given);
  const { log } = insight;
  const lock = await takeDataDirectory(config, { log, clock, fail });
  given.closeIfStartFails?.((done) => void Promise.allSettled([lock.release()]).then(done));
  for (const problem of config.warnings) {
    log.warn({ event: "setting", problem }, "a setting has another effect than given");
  }
  const plan = planMemory(config);
  warnOfMemory(config, plan, log);
  const wasNew = isNew(directory) && !config.survivor;
  // No client can send or read while the event loop is blocked, so that time is no stall.
  const memory = new MemoryAccount(pausingClock(clock, () => insight.blockedMs));
  const connected = { insight, memory, stateBytesMax: plan.stateBytesMax, lock: lock.check };
  const discovering = new Discovering();
  const own = nodeContext(config, directory, { ...given, log }, connected);
  const context = calledBack(discovering.prepare(own));
  if (context.recalled === undefined) await restoreIfAsked(context, given.serve === undefined);
  if (wasNew) markAsNew(directory);

  const modes = new Modes(context);
  context.closeIfStartFails((done) => modes.close(done));
  const gateway = (): NodeGateway => modes.present.gateway;
  const stopClock = pausingClock(clock, () => modes.stopPausedMs);
  const shared = { config, modes, adminToken, insight, memory, log, version };
  const clients = new ClientPorts({ ...shared, hasHttp: hasClientPort });
  context.closeIfStartFails((done) => clients.close(0, done, stopClock));
  await completion((done) => modes.listen(done));
  discovering.start(context, modes);
  await clients.open();
  given.onListening?.();
  insight.start({
    gateway,
    memory,
    foundsAlone: config.members.length === 1,
    memoryOverestimate: plan.overestimate,
    certificateEndsAt: () => clients.certificateEndsAt,
    certificateStatus: () => clients.certificateStatus,
    etcdWatches: () => clients.etcdWatches,
    connections: () => clients.connections,
    admitsAdminsByName: () => clients.admitsAdminsByName,
    etcdUrl: () => clients.etcdUrl,
    checkAddresses: () => context.reachability.checkAddresses(),
  });
  insight.addAdviser((id) => context.reachability.advice(id, gateway().leader() !== undefined));
  logStart(config, { log, hasClientPort, gateway });
  const running = { clients, modes, lock, insight, discovering, stopClock };
  const { app, headers } = clients;
  const releaseLostLock = async (): Promise<void> => {
    if (!lock.check.confirmSync()) await Promise.allSettled([lock.release()]);
  };
  return { gateway, app, headers, stopClock, stop: (done) => stop(running, done), releaseLostLock };
}

function insightOf(
  { id: nodeId, electionTimeoutMs, slowMs, auditLog }: ServerConfig,
  dataDirectory: string,
  { log, version }: Surroundings,
): Insight {
  const openFilesMax = openFilesLimit();
  const own = { clock: new SystemClock(), log, version, dataDirectory, openFilesMax };
  return new Insight({ ...own, nodeId, electionTimeoutMs, slowMs, auditLog });
}

async function restoreIfAsked(context: NodeContext, isKeyValueStore: boolean): Promise<void> {
  const { config, storage, log } = context;
  const { members, restore: file, restoreClock } = config;
  if (file === undefined) return;
  if (!isKeyValueStore) throw new Error("only the key-value store has backups");
  await withStore(context, (openStore) =>
    restoreBackup({ file, restoreClock, storage, members, openStore, log }),
  );
}

function logStart(
  config: ServerConfig,
  {
    log,
    hasClientPort,
    gateway,
  }: Pick<RunningNode, "gateway"> & {
    readonly log: Logger;
    readonly hasClientPort: boolean;
  },
): void {
  const { listen, peerListen, redisListen, sentinelListen, etcdListen, members } = config;
  const isServing = gateway().status().state !== "repairing";
  log.info(
    {
      event: isServing ? "serving" : "repairing",
      client: hasClientPort ? formatHostPort(listen) : undefined,
      peer: formatHostPort(peerListen),
      redis: redisListen === undefined ? undefined : formatHostPort(redisListen),
      sentinel: sentinelListen === undefined ? undefined : formatHostPort(sentinelListen),
      etcd: etcdListen === undefined ? undefined : formatHostPort(etcdListen),
      members: members.length,
    },
    isServing ? "serving" : "listening; serving once the log is repaired",
  );
}

interface Running {
  readonly clients: ClientPorts;
  readonly modes: Modes;
  readonly discovering: Discovering;
  readonly lock: DirectoryLock;
  readonly insight: Insight;
  readonly stopClock: PausingClock;
}

/**
 * Leadership moves on first, and clients are sent away, so that they hardly notice; then no new
 * requests are taken, and what is under way can end.
 */
function stop(running: Running, done: () => void): void {
  const { modes, clients, discovering, stopClock } = running;
  discovering.stop();
  modes.leave(() => clients.dismiss(() => end(running, done), stopClock));
}

function end(running: Running, done: () => void): void {
  const { clients, modes, lock, insight, stopClock } = running;
  insight.stop();
  let left = 2;
  const oneDone = () => {
    left--;
    if (left === 0) void Promise.allSettled([insight.audit?.close(), lock.release()]).then(done);
  };
  clients.close(PORTS_GRACE_MS, oneDone, stopClock);
  const begunMs = stopClock.now();
  clients.finishStreams(() => modes.close(oneDone, stopClock.now() - begunMs));
}
