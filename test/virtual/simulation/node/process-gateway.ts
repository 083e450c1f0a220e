/**
 * The gateway between one simulated process and its HTTP application. The ledger learns of every
 * command before it is submitted, and checks every read. Commands get two values that only a
 * simulation can provide: the number of the attempt, and the random bytes of a session from the
 * seed.
 *
 * Invariant: the replica is only called from the process's event loop, never directly by a handler,
 * because Hono would treat a violation, or the end of the process, as a failed handler.
 */
import type { Clock, Member, SeededRandom, Timer } from "../../../../raft/index.ts";
import { DueReads } from "../../../../server/api/due/due-reads.ts";
import type { ClientRead } from "../../../../server/api/due/shown.ts";
import type {
  HandOverListener,
  NodeGateway,
  ReplicaStatus,
} from "../../../../server/api/gateway.ts";
import { decodeCommand } from "../../../../server/kv/2-commands/command/command-decoder.ts";
import { OFFSET_REQUEST_ID } from "../../../../server/kv/2-commands/command/command-layout.ts";
import { contentOf } from "../../../../server/kv/2-commands/command/envelope.ts";
import { WIDE_VERSION } from "../../../../server/kv/2-commands/command/wide-command.ts";
import { type KvReader, SESSION_RANDOM_BYTES } from "../../../../server/kv/index.ts";
import { memberStatus } from "../../../../server/node/member-status.ts";
import type {
  ClientWrite,
  ReadOutcome,
  ReadRequest,
  WriteOutcome,
} from "../../../../server/replica/outcome.ts";
import { JudgedReader } from "../checks/judged-reader.ts";
import { Violation } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { type Intent, jsonOf } from "../workload/operation.ts";
import { encode, intentOf } from "../workload/translation.ts";
import type { Process } from "./node-parts.ts";

const REMOVAL_TIMEOUT_MS = 5_000;

export class ProcessGateway implements NodeGateway {
  readonly reader: KvReader;
  /** The Redis port keeps this object, so it must show the present time. */
  readonly clocks: NodeGateway["clocks"];
  readonly #cluster: Cluster;
  readonly #process: Process;
  readonly #random: SeededRandom;
  readonly #reads: DueReads;

  constructor(cluster: Cluster, process: Process, random: SeededRandom) {
    this.#cluster = cluster;
    this.#process = process;
    this.#random = random;
    this.reader = new JudgedReader(process.machine, cluster.ledger);
    this.clocks = {
      get clusterTime() {
        return process.replica.clusterTime;
      },
      wallTimeMs: 0,
    };
    this.#reads = new DueReads({
      log: {
        read: (request, done) => process.clock.deliver(() => this.#read(request, done)),
        // A removal is no attempt of a client: the ledger takes it from the log.
        submit: (write, done) => process.clock.deliver(() => process.replica.submit(write, done)),
      },
      reader: this.reader,
      clocks: this.clocks,
      clock: new WakingClock(process.clock, () => cluster.scheduler.wake()),
      timeoutMs: REMOVAL_TIMEOUT_MS,
    });
  }

  submit({ command, forward }: ClientWrite, done: (outcome: WriteOutcome) => void): void {
    this.#process.clock.deliver(() => this.#write(command, forward, done));
  }

  read(request: ClientRead, done: (outcome: ReadOutcome) => void): void {
    this.#reads.read(request, done);
  }

  doLongWork(work: () => void): void {
    this.#process.clock.deliver(() => this.#process.replica.doLongWork(work));
  }

  #write(sent: Uint8Array, forward: boolean, done: (outcome: WriteOutcome) => void): void {
    const { ledger, scheduler, trace } = this.#cluster;
    const intent = intentOf(decodeCommand(sent));
    const attempt = ledger.begin(intent, ledger.seen);
    const command = this.#named(sent, intent, attempt.id);
    if (trace.keepsLines) trace.line(`a request is attempt ${attempt.id}: ${jsonOf(intent)}`);
    this.#process.replica.submit({ command, forward }, (outcome) => {
      trace.mix(7, attempt.id, outcome.kind.length, 0);
      if (trace.keepsLines) trace.line(`attempt ${attempt.id}: ${jsonOf(outcome)}`);
      ledger.told(attempt, outcome);
      done(outcome);
      scheduler.wake();
    });
  }

  /** Returns the command with the number of its attempt. */
  #named(sent: Uint8Array, intent: Intent, id: number): Uint8Array {
    if (contentOf(sent)[0] === WIDE_VERSION) return encode(intent, id, this.#random);
    const command = Buffer.from(sent);
    command.writeUInt32LE(id, OFFSET_REQUEST_ID);
    if (intent.kind === "open-session") this.#drawSessionId(command);
    return command;
  }

  /**
   * The random bytes are at the end of the command
   * (server/kv/2-commands/command/command-layout.ts).
   */
  #drawSessionId(command: Buffer): void {
    for (let at = command.length - SESSION_RANDOM_BYTES; at < command.length; at += 1) {
      command[at] = this.#random.below(256);
    }
  }

  #read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    const { ledger, scheduler, trace, tally } = this.#cluster;
    const { replica, machine } = this.#process;
    const floor = ledger.seen;
    replica.read(request, (outcome) => {
      trace.mix(8, machine.appliedIndex, outcome.kind.length, 0);
      if (outcome.kind === "granted") {
        tally.count(`read by ${outcome.used}`);
        // A past revision is the same on all nodes, so any node that has it may return it.
        const isNewest = outcome.used === "read-index" || outcome.used === "lease";
        if (isNewest) ledger.readIsFresh(machine.appliedIndex, floor);
      }
      done(outcome);
      scheduler.wake();
    });
  }

  onHandOver(listener: HandOverListener): void {
    this.#process.machine.watched.onHandOver(listener);
  }

  onAdvance(listener: () => void): void {
    this.#process.replica.onAdvance(listener);
  }

  leader(): Member | undefined {
    return this.#process.replica.leader;
  }

  hasState(): boolean {
    return this.#process.replica.hasState;
  }

  isReady(): boolean {
    return this.#process.replica.isReady;
  }

  askMembers(): void {
    throw new Violation("simulated clients do not ask for the members");
  }

  status(): ReplicaStatus {
    const { replica, machine, storage } = this.#process;
    return memberStatus({ replica, machine: machine.watched, storage });
  }
}

/** The clock of a process, for code that is called from promises. */
export class WakingClock implements Clock {
  readonly #clock: Clock;
  readonly #wake: () => void;

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  now(): number {
    return this.#clock.now();
  }

  every(intervalMs: number, run: () => void): Timer {
    return this.#clock.every(intervalMs, this.#waking(run));
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#clock.after(delayMs, this.#waking(run));
  }

  soon(run: () => void): void {
    this.#clock.soon(this.#waking(run));
  }

  #waking(run: () => void): () => void {
    return () => {
      run();
      this.#wake();
    };
  }
}
