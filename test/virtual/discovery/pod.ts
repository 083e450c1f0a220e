/**
 * A simulated pod that runs a node with `--discover`: the production discovery, replica, storage
 * and peer transport, with its handshakes. Only the process around them follows
 * server/node/discovering.ts, and snapshots are copied instead of posted.
 */
import type { Envelope, SeededRandom } from "../../../raft/index.ts";
import { FEATURE_LEVEL_MAX, type KvResult, KvStateMachine } from "../../../server/kv/index.ts";
import { assembleReplica, type ReplicaParts } from "../../../server/node/assemble-replica.ts";
import { foundEmpty } from "../../../server/node/backup/restore.ts";
import { type DiscoveringNode, Discovery } from "../../../server/replica/discovery/discovery.ts";
import { type SurveyNetwork, Surveyor } from "../../../server/replica/discovery/survey.ts";
import type { Standing } from "../../../server/replica/discovery/talk.ts";
import type { MembershipView, Replica } from "../../../server/replica/index.ts";
import { PeerTransport, type TransportEvents } from "../../../server/replica/peer/index.ts";
import {
  assignDirectory,
  assignedCluster,
  type Identity,
  isUnassigned,
  openStorage,
  type SnapshotSource,
  type Storage,
  type StorageOptions,
} from "../../../storage/index.ts";
import type { CrashKeeps } from "../../../storage/testing/simulated-disk.ts";
import type { VirtualHost, VirtualNetwork } from "../network/virtual-network.ts";
import type { Drive } from "../simulation/environment/drive.ts";
import { ProcessDied } from "../simulation/environment/mounted-drive.ts";
import { SimulatedClock } from "../simulation/environment/simulated-clock.ts";
import { scriptPartsOf } from "../simulation/node/script-runner.ts";
import type { Trace } from "../simulation/trace.ts";

export const SERVICE = "members:9001";
const SECRETS = ["the secret of all simulated pods"];
const RESTART_MS = 300;
const KIB = 1024;
const TIMING = { tickMs: 25, heartbeatMs: 50, electionTimeoutMs: 250, requestTimeoutMs: 2_000 };
const SNAPSHOTS = {
  everyEntries: 50,
  everyBytes: KIB * KIB,
  smallSegmentsMax: 32,
  retainedEntries: 5,
  heldBytesMax: 64 * KIB,
  memoryBytesMax: KIB * KIB,
};

/** A disk that outlives its pods, with what was last seen on it. */
export interface Volume {
  readonly id: number;
  readonly drive: Drive;
  identity?: Identity;
}

export interface PodWorld {
  readonly network: VirtualNetwork;
  readonly random: SeededRandom;
  readonly trace: Trace;
  /** The addresses that DNS gives for a name at this moment. */
  resolve(name: string): readonly string[];
  podAt(address: string): Pod | undefined;
}

interface Serving {
  readonly storage: Storage;
  readonly machine: KvStateMachine;
  readonly replica: Replica<KvResult>;
}

export function nameOf(id: number): string {
  return `pod${id}:9001`;
}

export function surveyorOn(host: VirtualHost, world: PodWorld, names = [SERVICE]): Surveyor {
  const { clock } = host;
  const network: SurveyNetwork = {
    connect: (name) => host.connect(world.resolve(name)[0] ?? name),
    resolve: (name, skipped, done) =>
      clock.soon(() => done(skipped > 0 ? [] : world.resolve(name))),
  };
  return new Surveyor({ network, clock, secrets: SECRETS, token: "", names });
}

export class Pod {
  readonly volume: Volume;
  readonly address: string;
  /** Undefined while the process is down, or changes its directory. */
  serving: Serving | undefined;
  readonly #world: PodWorld;
  #host: VirtualHost | undefined;
  #discovery: Discovery | undefined;
  #events: TransportEvents | undefined;
  #isDeleted = false;

  constructor(world: PodWorld, volume: Volume, address: string) {
    this.#world = world;
    this.volume = volume;
    this.address = address;
    this.#start();
  }

  /** What /readyz would say. */
  get says(): string {
    return this.serving?.replica.isReady ? "ready" : (this.#discovery?.doubt?.text ?? "");
  }

  /** Ends the process. Its supervisor starts another one. */
  crash(keeps: CrashKeeps): void {
    const host = this.#host;
    if (host === undefined) return;
    this.#note("ends");
    this.#host = undefined;
    this.#discovery = undefined;
    this.serving = undefined;
    host.clock.end();
    host.close(() => {});
    this.volume.drive.crash(keeps);
    this.#world.network.scheduler.after(RESTART_MS, () => this.#start());
  }

  delete(): void {
    this.#isDeleted = true;
    this.crash("everything");
  }

  /** Runs code in the process, if it serves. */
  run(action: (serving: Serving) => void): void {
    this.#host?.clock.deliver(() => {
      if (this.serving !== undefined) action(this.serving);
    });
  }

  #start(): void {
    if (this.#isDeleted) return;
    const { network } = this.#world;
    const guard = (run: () => void): void => {
      try {
        run();
      } catch (error) {
        if (!(error instanceof ProcessDied)) throw error;
        this.crash(this.volume.drive.deathKeeps);
      }
    };
    const clock = new SimulatedClock(network.scheduler, { rate: 1, originMs: 0, guard });
    const host = network.host(this.address, clock);
    this.#host = host;
    clock.deliver(() => {
      const node = this.#nodeOn(host);
      const surveyor = surveyorOn(host, this.#world);
      this.#discovery = new Discovery({ node, surveyor, clock, log: this.#log });
    });
  }

  #nodeOn(host: VirtualHost): DiscoveringNode {
    const { id } = this.volume;
    let present = this.#serve(host, assignedCluster(this.#options(host, "")));
    const startAgain = (
      clusterId: string,
      change: (done: () => void) => void,
      done: () => void,
    ) => {
      this.serving = undefined;
      present.replica.close(0, () =>
        change(() => {
          present = this.#serve(host, clusterId);
          done();
        }),
      );
    };
    const standing = (): Standing => {
      const { storage, replica } = present;
      const { identity } = storage;
      return {
        id,
        peerAddress: nameOf(id),
        clientAddress: `pod${id}:8001`,
        token: "",
        incarnation: identity.incarnation,
        clusterId: isUnassigned(identity) ? undefined : identity.clusterId,
        hasData: replica.raft.lastIndex > 0,
        leader: replica.leader?.peerAddress,
      };
    };
    return {
      standing,
      isReady: () => present.replica.isReady,
      hasBegun: () => present.replica.term > 0,
      admit: (applicant) => present.replica.admit(applicant),
      join: (clusterId, done) => {
        const assign = (assigned: () => void): void => {
          assignDirectory(this.#options(host, clusterId), clusterId);
          assigned();
        };
        startAgain(clusterId, assign, done);
      },
      found: ({ clusterId, founders }, done) => {
        const { incarnation } = standing();
        const options = { ...this.#options(host, clusterId), mintIncarnation: () => incarnation };
        const members = founders.map((founder) => ({ ...founder, role: "voter" as const }));
        const fill = (filled: () => void) => foundEmpty(options, members, succeeds(filled));
        startAgain(clusterId, fill, () => done(undefined));
      },
    };
  }

  #options({ clock }: VirtualHost, clusterId: string): StorageOptions {
    return {
      directory: "/data",
      fileSystem: this.volume.drive.mount(clock),
      clock,
      clusterId,
      nodeId: this.volume.id,
      segmentBytes: [16 * KIB],
      mintIncarnation: () => this.#mint(),
      onFailure: (error) => {
        throw error;
      },
    };
  }

  #serve(host: VirtualHost, clusterId: string): Serving {
    const { clock } = host;
    const storage = openStorage(this.#options(host, clusterId));
    const machine = new KvStateMachine();
    const unexpected = (what: string) => (): never => {
      throw new Error(`node ${this.volume.id} ${what}`);
    };
    let transport: PeerTransport | undefined;
    const parts: ReplicaParts = {
      initialConfiguration: { members: [] },
      absentFounders: [],
      place: "",
      discovers: true,
      promotesLearners: true,
      featureLevelMax: FEATURE_LEVEL_MAX,
      timing: TIMING,
      snapshots: SNAPSHOTS,
      clock,
      storage,
      machine,
      log: this.#log,
      random: this.#world.random,
      wallClock: () => 1_700_000_000_000 + Math.floor(clock.now()),
      processIncarnation: this.#mint(),
      openTransport: (events, member) => {
        this.#events = events;
        transport = this.#transport(host, storage, events, member);
        return transport;
      },
      onDiverged: unexpected("has another state"),
      onCalledBack: unexpected("is called back"),
    };
    const { replica } = assembleReplica(parts, {
      store: machine,
      stateBytesMax: Number.POSITIVE_INFINITY,
      scripts: scriptPartsOf(clock),
    });
    transport?.listen(succeeds(() => {}));
    this.volume.identity = storage.identity;
    this.serving = { storage, machine, replica };
    this.#note(`serves ${clusterId} as ${storage.identity.incarnation}`);
    return this.serving;
  }

  #transport(host: VirtualHost, storage: Storage, events: TransportEvents, member: MembershipView) {
    const world = this.#world;
    const { clusterId, nodeId: id, incarnation } = storage.identity;
    const own = { clusterId, id, incarnation, peerAddress: nameOf(id) };
    const transport = new PeerTransport({
      self: { ...own, featureLevel: FEATURE_LEVEL_MAX, secrets: SECRETS },
      network: {
        connect: (name) => host.connect(world.resolve(name)[0] ?? name),
        listen: (address, door, done) => host.listen(address, door, done),
        afterCallback: (run) => host.afterCallback(run),
        close: (done) => host.close(done),
      },
      clock: host.clock,
      random: world.random,
      events,
      snapshots: storage,
      heartbeatMs: TIMING.heartbeatMs,
      membership: (caller) => member.checkMember(caller),
      isFresh: () => member.isFresh,
      configurationIndex: () => member.configurationIndex,
      term: () => member.term,
      discovery: (question) => this.#discovery?.answer(question) ?? "",
      notice: () => {},
    });
    transport.sendSnapshot = (envelope, source) => this.#sendSnapshot(envelope, source, events);
    return transport;
  }

  /** The snapshot arrives if a handshake with the pod at the member's address would succeed. */
  #sendSnapshot(envelope: Envelope, source: SnapshotSource, events: TransportEvents): void {
    const pieces: Buffer[] = [];
    const deliver = (): void => {
      source.close();
      const [address = ""] = this.#world.resolve(nameOf(envelope.to));
      const target = this.#world.podAt(address);
      const member = this.serving?.replica.members.find(({ id }) => id === envelope.to);
      const identity = target?.serving?.storage.identity;
      const isMeant =
        identity?.incarnation === member?.incarnation &&
        identity?.clusterId === this.volume.identity?.clusterId;
      const isSent = isMeant && this.#world.network.route(this.address, address).isOpen();
      if (isSent && target !== undefined) target.#receiveSnapshot(envelope, Buffer.concat(pieces));
      this.#host?.clock.after(100, () => events.snapshotSent(envelope.to, isSent));
    };
    const read = (at: number): void =>
      source.read(at, (error, bytes) => {
        if (error !== undefined) throw error;
        if (bytes === undefined) return deliver();
        pieces.push(Buffer.from(bytes));
        read(at + bytes.length);
      });
    read(0);
  }

  #receiveSnapshot(envelope: Envelope, bytes: Buffer): void {
    this.run(({ storage }) => {
      const sink = storage.receiveSnapshot();
      const finish = (): void =>
        sink.finish((error, received) => {
          if (received === undefined) throw error;
          this.#events?.snapshotReceived(envelope, received);
        });
      sink.write(bytes, succeeds(finish));
    });
  }

  readonly #log = {
    info: (_fields: unknown, message: string) => this.#note(message),
    warn: (_fields: unknown, message: string) => this.#note(message),
    error: (_fields: unknown, message: string) => this.#note(message),
  };

  #note(text: string): void {
    this.#world.trace.note(`node ${this.volume.id} at ${this.address}: ${text}`);
  }

  #mint(): number {
    return 1 + this.#world.random.below(2 ** 31);
  }
}

function succeeds(then: () => void): (error: Error | undefined) => void {
  return (error) => {
    if (error !== undefined) throw error;
    then();
  };
}
