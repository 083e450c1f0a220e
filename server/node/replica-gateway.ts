/** The gateway of one mode: its replica, and the state on that replica. */
import type { Member } from "../../raft/index.ts";
import { type DueReadParts, DueReads } from "../api/due/due-reads.ts";
import type { ClientRead } from "../api/due/shown.ts";
import type { NodeGateway, ReadLog } from "../api/gateway.ts";
import type { Clocks, KvReader, KvResult } from "../kv/index.ts";
import type { MemberAnswer, MemberQuestion, Replica } from "../replica/index.ts";
import type {
  ClientWrite,
  ReadOutcome,
  SharedConnection,
  WriteOutcome,
} from "../replica/outcome.ts";
import type { NodeContext } from "./mode.ts";

/** The functions of the replica that clients need. A node that is not a member has a substitute. */
export type Answering = Pick<
  Replica<KvResult>,
  "submit" | "read" | "askMembers" | "onAdvance" | "leader" | "isReady" | "hasState"
> &
  Partial<
    Pick<
      Replica<KvResult>,
      "shedWrite" | "connectionAccepted" | "doLongWork" | "longWorkMs" | "admit" | "stopPausedMs"
    >
  >;

interface Parts
  extends Pick<NodeGateway, "reader" | "clocks" | "readLog" | "status">,
    Pick<DueReadParts, "clock" | "timeoutMs"> {
  readonly replica: Answering;
  /** Absent where no entry is applied. */
  readonly onHandOver?: NodeGateway["onHandOver"];
  /** Overrides the `forward` of each request. `NodeContext.isEmbedded` says why. */
  readonly alwaysForwards: boolean;
}

/** The parts that are the same in all modes of a node. */
export function gatewayPartsOf({
  isEmbedded,
  clock,
  config,
}: NodeContext): Pick<Parts, "alwaysForwards" | "clock" | "timeoutMs"> {
  return { alwaysForwards: isEmbedded, clock, timeoutMs: config.requestTimeoutMs };
}

export class ReplicaGateway implements NodeGateway {
  readonly replica: Answering;
  readonly reader: KvReader;
  readonly clocks: Clocks;
  readonly readLog: ReadLog | undefined;
  readonly status: NodeGateway["status"];
  readonly onHandOver: NodeGateway["onHandOver"];
  readonly #alwaysForwards: boolean;
  readonly #reads: DueReads;

  constructor(parts: Parts) {
    this.replica = parts.replica;
    this.reader = parts.reader;
    this.clocks = parts.clocks;
    this.readLog = parts.readLog;
    this.status = parts.status;
    this.onHandOver = parts.onHandOver ?? (() => {});
    this.#alwaysForwards = parts.alwaysForwards;
    this.#reads = new DueReads({ ...parts, log: parts.replica });
  }

  submit(write: ClientWrite, done: (outcome: WriteOutcome) => void): void {
    const mustForward = this.#alwaysForwards && !write.forward;
    this.replica.submit(mustForward ? { ...write, forward: true } : write, done);
  }

  shedWrite(connection: SharedConnection, isLate: boolean): boolean {
    return this.replica.shedWrite?.(connection, isLate) === true;
  }

  connectionAccepted(): void {
    this.replica.connectionAccepted?.();
  }

  read(request: ClientRead, done: (outcome: ReadOutcome) => void): void {
    const mustForward = this.#alwaysForwards && !request.forward;
    this.#reads.read(mustForward ? { ...request, forward: true } : request, done);
  }

  askMembers(question: MemberQuestion, done: (answer: MemberAnswer) => void): void {
    this.replica.askMembers(question, done);
  }

  doLongWork(work: () => void): void {
    if (this.replica.doLongWork === undefined) work();
    else this.replica.doLongWork(work);
  }

  get longWorkMs(): number | undefined {
    return this.replica.longWorkMs;
  }

  leader(): Member | undefined {
    return this.replica.leader;
  }

  hasState(): boolean {
    return this.replica.hasState;
  }

  isReady(): boolean {
    return this.replica.isReady;
  }

  onAdvance(listener: () => void): void {
    this.replica.onAdvance(listener);
  }
}
