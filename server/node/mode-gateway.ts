/**
 * The gateway of a node, for all its ports. It passes each request to the current mode, so ports
 * and watches stay open when the mode changes.
 */
import type { Member } from "../../raft/index.ts";
import type { HandOverListener, NodeGateway, ReadLog, ReplicaStatus } from "../api/gateway.ts";
import type { Clocks, KvReader } from "../kv/index.ts";
import type { MemberAnswer, MemberQuestion } from "../replica/index.ts";
import type {
  Milestones,
  ReadOutcome,
  ReadRequest,
  SharedConnection,
  WriteCaller,
  WriteOutcome,
} from "../replica/outcome.ts";
import type { Mode } from "./mode.ts";

export class ModeGateway implements NodeGateway {
  readonly #alwaysForwards: boolean;
  #mode: Mode;
  /** Each protocol has its own listener, so a new one must not replace the others. */
  readonly #listeners: (() => void)[] = [];
  #onHandOver: HandOverListener = () => {};

  constructor(mode: Mode, alwaysForwards: boolean) {
    this.#mode = mode;
    this.#alwaysForwards = alwaysForwards;
  }

  enter(mode: Mode): void {
    this.#mode = mode;
    for (const listener of this.#listeners) mode.replica.onAdvance(listener);
    mode.onHandOver(this.#onHandOver);
    this.#onHandOver(undefined);
  }

  submit(
    command: Uint8Array,
    forward: boolean,
    done: (outcome: WriteOutcome) => void,
    milestones?: Milestones,
    caller?: WriteCaller,
  ): void {
    this.#mode.replica.submit(command, forward || this.#alwaysForwards, done, milestones, caller);
  }

  shedWrite(connection: SharedConnection, isLate: boolean): boolean {
    return this.#mode.replica.shedWrite?.(connection, isLate) === true;
  }

  connectionAccepted(): void {
    this.#mode.replica.connectionAccepted?.();
  }

  read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    const mustForward = this.#alwaysForwards && !request.forward;
    this.#mode.replica.read(mustForward ? { ...request, forward: true } : request, done);
  }

  askMembers(question: MemberQuestion, done: (answer: MemberAnswer) => void): void {
    this.#mode.replica.askMembers(question, done);
  }

  doLongWork(work: () => void): void {
    const { replica } = this.#mode;
    if (replica.doLongWork === undefined) work();
    else replica.doLongWork(work);
  }

  get longWorkMs(): number | undefined {
    return this.#mode.replica.longWorkMs;
  }

  get reader(): KvReader {
    return this.#mode.reader;
  }

  get clocks(): Clocks {
    return this.#mode.clocks;
  }

  get readLog(): ReadLog | undefined {
    return this.#mode.readLog;
  }

  status(): ReplicaStatus {
    return this.#mode.status();
  }

  leader(): Member | undefined {
    return this.#mode.replica.leader;
  }

  isReady(): boolean {
    return this.#mode.replica.isReady;
  }

  onAdvance(listener: () => void): void {
    this.#listeners.push(listener);
    this.#mode.replica.onAdvance(listener);
  }

  onHandOver(listener: HandOverListener): void {
    this.#onHandOver = listener;
    this.#mode.onHandOver(listener);
  }
}
