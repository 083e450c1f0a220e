/**
 * One connection of a Redis client, independent of its socket. It keeps the order of commands: one
 * run of commands is in progress at a time, and the next one contains everything that arrived
 * meanwhile, so a busy connection creates its own batches.
 *
 * Commands usually wait until the client has read the earlier replies. But many clients read only
 * after they have written a whole pipeline. So when their input piles up, it is executed, and the
 * replies wait instead (output.ts).
 */

import type { ByteString } from "../../kv/index.ts";
import { Account, type Accounts } from "./accounts.ts";
import { type Action, fail, weightOf } from "./action.ts";
import { type AllUnread, Unread } from "./channels/unread.ts";
import { ChosenDatabase } from "./chosen-database.ts";
import type { CommandTable } from "./command-table.ts";
import { withKeysIn } from "./commands/command.ts";
import { RESP_LIMITS } from "./limits.ts";
import type { Observer, Sent } from "./observer.ts";
import type { Opening } from "./opening.ts";
import { Output, type Port } from "./output.ts";
import { CommandParser, type Parsed } from "./parser.ts";
import { Reply } from "./reply.ts";
import { isShort, isSlow, type Short, type Slow, type Way, wayOf } from "./runs.ts";
import {
  type ClientInfo,
  databaseOfSession,
  type NodeView,
  type ReplyMode,
  type Session,
} from "./session.ts";
import { type SubscriptionSources, Subscriptions } from "./subscriptions.ts";
import { TransactionState } from "./transaction.ts";

interface Waiting extends Sent {
  readonly bytes: number;
}

type Understood = Extract<Parsed, { kind: "command" }>;

export interface ConnectionParts extends SubscriptionSources {
  readonly port: Port;
  readonly table: CommandTable;
  readonly accounts: Accounts;
  readonly client: ClientInfo;
  readonly node: NodeView;
  readonly observer?: Observer | undefined;
  /** These are shared by all connections of a port. */
  readonly opening: Opening;
  readonly allUnread: AllUnread;
  readonly valueBytesMax: () => number;
}

/** Commands that are executed within a transaction instead of being queued. */
const NOT_QUEUED: ReadonlySet<string> = new Set([
  ...["multi", "exec", "discard", "watch", "quit", "reset"],
]);

const WHILE_LISTENING: ReadonlySet<string> = new Set([
  ...["subscribe", "psubscribe", "ssubscribe", "ping", "quit", "reset"],
  ...["unsubscribe", "punsubscribe", "sunsubscribe"],
]);

/** Whether it takes more than one command of the log. */
function isRepeated(action: Short): boolean {
  return action.kind === "write" && action.isOver !== undefined && action.stopsRun !== true;
}

function listeningText(name: string): string {
  return (
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET ` +
    "are allowed in this context"
  );
}

export class Connection {
  readonly #parts: ConnectionParts;
  readonly #parser: CommandParser;
  readonly #reply = new Reply();
  readonly #session: Session;
  readonly #account: Account;
  /** Parsed commands that were not executed yet, in their order. */
  #waiting: Waiting[] = [];
  /** This one is too early: the cluster has just started. */
  #early: Understood | undefined;
  #isBusy = false;
  /** The rest of a long reply. It may pin a revision, so it does not wait for the client. */
  #pieces: Iterator<ByteString> | undefined;
  /** The next piece waits until there is room for it. */
  #needsRoom = false;
  readonly #output: Output;
  #isAdvancing = false;
  /** The time that was used since other work had its turn. */
  #usedMs = 0;
  /** The messages of subscriptions. Those of one callback are written together. */
  readonly #unread: Unread;
  readonly #continue = (): void => this.#advance();
  #hasToldSome = false;
  /** The mode of CLIENT REPLY. Unwanted replies are created but not sent. */
  #replies: ReplyMode = "on";
  /** The number of runs until `skip` ends: the current one, and one with the next command. */
  #skipsLeft = 0;
  /** Ends a command that waits for elements. */
  #leaveQueue: ((isThere: boolean) => boolean) | undefined;
  #isPaused = false;
  #isOver = false;
  #isStopping = false;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    const { client, node, valueBytesMax } = parts;
    this.#parser = new CommandParser({
      argumentsMax: RESP_LIMITS.argumentsMax,
      bulkBytesMax: valueBytesMax,
      commandBytesMax: RESP_LIMITS.commandBytesMax,
    });
    const address = client.address.slice(0, client.address.lastIndexOf(":"));
    this.#unread = new Unread(parts.allUnread);
    const { port } = parts;
    const { clock, allOutput: all } = parts.accounts.parts;
    const retry = (): void => this.#useRoom();
    this.#output = new Output({ port, clock, all, retry });
    this.#account = new Account(parts.accounts, address, () => this.stop());
    const account = this.#account;
    const transaction = new TransactionState();
    const database = new ChosenDatabase(client, (number) => account.sees(number));
    const subscriptions = new Subscriptions(
      parts,
      account,
      this.#reply,
      (text) => this.#tell(text),
      () => this.#replies !== "on",
    );
    this.#session = {
      client,
      account,
      node,
      channels: parts.channels,
      reply: this.#reply,
      transaction,
      subscriptions,
      database,
      setReplies: (mode) => this.#setReplies(mode),
      quit: () => this.#end(),
      reset: () => {
        transaction.reset();
        database.select(0);
        subscriptions.clear();
        account.leave();
        this.#reply.protocol = 2;
        client.name = "";
        this.#setReplies("on");
      },
    };
  }

  /** The size of the input that was not executed yet. */
  get pendingBytes(): number {
    return this.#parser.pendingBytes;
  }

  receive(chunk: Buffer): void {
    if (this.#isOver) return;
    this.#parser.push(chunk);
    this.#advance();
  }

  /** The client has read the written data. */
  drained(): void {
    this.#output.drained();
    if (!this.#output.isFull) this.#unread.clear();
    this.#useRoom();
  }

  #useRoom(): void {
    if (this.#pieces === undefined) this.#advance();
    else if (this.#needsRoom) this.#sendPieces(this.#pieces);
  }

  /** The node stops. Earlier commands are still answered. */
  stop(): void {
    this.#isStopping = true;
    if (!this.#isBusy || this.#leaveQueue?.(true) === true) this.#end();
  }

  closed(): void {
    this.#leaveQueue?.(false);
    this.#account.close();
    this.#isOver = true;
    this.#pieces?.return?.();
    this.#pieces = undefined;
    this.#session.subscriptions.close();
    this.#output.clear();
    this.#unread.take();
    this.#unread.clear();
  }

  /** Sends a message between replies. A client that does not read messages is disconnected. */
  #tell(text: ByteString): void {
    if (this.#isOver) return;
    if (!this.#unread.add(text)) {
      this.#output.clear();
      this.#end();
    } else if (!this.#hasToldSome) {
      this.#hasToldSome = true;
      queueMicrotask(() => this.#sendTold());
    }
  }

  /** A long reply is sent first, so that no message is in the middle of it. */
  #sendTold(): void {
    if (this.#pieces !== undefined) return;
    this.#hasToldSome = false;
    this.#send(this.#unread.take());
    if (!this.#output.isFull) this.#unread.clear();
  }

  get #hasMuchInput(): boolean {
    return this.#parser.pendingBytes > RESP_LIMITS.waitingBytesMax;
  }

  get #mayStart(): boolean {
    if (this.#isBusy || this.#isOver) return false;
    return !this.#output.isFull || (this.#hasMuchInput && this.#output.hasRoom);
  }

  #advance(): void {
    // A run that is answered at once returns to the loop below.
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    const { workClock } = this.#parts.accounts.parts;
    const sinceMs = workClock.now() - this.#usedMs;
    while (this.#mayStart) {
      if (this.#usedMs > RESP_LIMITS.sliceMs) this.#yield();
      else if (this.#startNext()) this.#usedMs = workClock.now() - sinceMs;
      else break;
    }
    this.#isAdvancing = false;
    this.#pace();
  }

  #yield(): void {
    this.#usedMs = 0;
    this.#isBusy = true;
    this.#parts.accounts.parts.work(() => {
      this.#done(0);
      return true;
    });
  }

  /** Returns false if there is no command to execute. */
  #startNext(): boolean {
    const run = this.#nextRun();
    const [first] = run;
    if (first === undefined || this.#isOver) return false;
    this.#isBusy = true;
    this.#parts.observer?.begin(this.#waiting[0]);
    if (first.kind === "long") this.#startLong(first);
    else if (isSlow(first)) this.#startSlow(first);
    else this.#start(run.filter(isShort));
    return true;
  }

  /** An unfinished command may grow, but further input stays in the client. */
  #pace(): void {
    const isWaiting = !this.#mayStart || this.#early !== undefined;
    // After the end, input is dropped, since the client may read only when it has written all.
    const isMuch = isWaiting && this.#hasMuchInput && !this.#isOver;
    if (isMuch === this.#isPaused) return;
    this.#isPaused = isMuch;
    if (isMuch) this.#parts.port.pause();
    else this.#parts.port.resume();
  }

  #start(run: readonly Short[]): void {
    const start = (): void =>
      this.#account.inTime(() => {
        this.#account.runs.start(run, this.#reply, (answered) => {
          this.#sendReplies();
          this.#done(answered);
        });
      });
    const last = run.at(-1);
    if (last?.kind === "now" && last.prepare !== undefined) last.prepare(start);
    else start();
  }

  #setReplies(mode: ReplyMode): void {
    // Earlier replies use the previous mode.
    this.#sendReplies();
    this.#replies = mode;
    this.#skipsLeft = mode === "skip" ? 2 : 0;
  }

  #done(answered: number): void {
    this.#parts.observer?.finished(this.#waiting, answered, this.#account.tokenName);
    this.#waiting.splice(0, answered);
    this.#isBusy = false;
    if (this.#replies === "skip" && answered > 0) {
      this.#skipsLeft -= 1;
      if (this.#skipsLeft === 0) this.#replies = "on";
    }
    if (this.#isStopping) this.#end();
    this.#advance();
  }

  /** Meanwhile, later commands wait. */
  #startSlow(action: Slow): void {
    this.#account.inTime(() => {
      let isOver = false;
      const leave = this.#account.runs.slow(action, this.#reply, (answered) => {
        isOver = true;
        this.#leaveQueue = undefined;
        this.#sendReplies();
        this.#done(answered);
      });
      if (!isOver) this.#leaveQueue = leave;
    });
  }

  #startLong({ start }: Extract<Action, { kind: "long" }>): void {
    const { work } = this.#parts.accounts.parts;
    this.#account.runs.long(this.#reply, start, work, (pieces) => {
      if (this.#isOver) pieces.return?.();
      else this.#sendPieces(pieces);
    });
  }

  #sendPieces(pieces: Iterator<ByteString>): void {
    this.#pieces = pieces;
    this.#needsRoom = false;
    this.#parts.accounts.parts.work(() => {
      this.#needsRoom = !this.#output.hasRoom;
      if (this.#isOver || this.#needsRoom) return true;
      const { done, value } = pieces.next();
      if (done !== true) {
        this.#sendReply(value);
        return false;
      }
      this.#pieces = undefined;
      this.#sendTold();
      this.#done(1);
      return true;
    });
  }

  /** Returns commands of the same kind that can be executed together, without removing them. */
  #nextRun(): readonly Action[] {
    const run: Action[] = [];
    let way: Way | undefined;
    let [bytes, keys] = [0, 0];
    for (let at = 0; at < RESP_LIMITS.runCommandsMax; at += 1) {
      const next = this.#waiting[at] ?? this.#understandNext();
      if (next === undefined) return run;
      const { action } = next;
      bytes += next.bytes;
      keys += weightOf(action);
      const isMuch = bytes > RESP_LIMITS.runBytesMax || keys > RESP_LIMITS.keysPerCommandMax;
      const isAlone = !isShort(action) || isRepeated(action);
      if (run.length > 0 && (isAlone || isMuch)) return run;
      if (action.kind !== "now") {
        if (way !== undefined && way !== wayOf(action)) return run;
        way = wayOf(action);
      }
      run.push(action);
      const isLast = "isLast" in action && action.isLast === true;
      if (isAlone || isLast || this.#replies === "skip") return run;
    }
    return run;
  }

  #understandNext(): Waiting | undefined {
    for (;;) {
      const parsed = this.#early ?? this.#parser.next();
      switch (parsed.kind) {
        case "more":
          return undefined;
        case "foreign":
          this.#end();
          return undefined;
        case "broken": {
          const { message } = parsed;
          const answer = (reply: Reply): void => {
            reply.error(message);
            this.#end();
          };
          return this.#keep({ kind: "now", isLast: true, answer }, 0, []);
        }
        case "command":
          if (this.#isEarly(parsed)) return undefined;
          // An empty line is not a command.
          if (parsed.words.length > 0) return this.#understood(parsed);
      }
    }
  }

  /** Whether it has to wait until the cluster has a feature level. */
  #isEarly(command: Understood): boolean {
    const { table, opening } = this.#parts;
    const isEarly = table.needsLevel(command.words) && opening.wait(this.#continue);
    this.#early = isEarly ? command : undefined;
    return isEarly;
  }

  #understood({ words, bytes }: Understood) {
    this.#account.spend(bytes);
    return this.#keep(this.#compile(words, bytes), bytes, words);
  }

  #keep(action: Action, bytes: number, words: Sent["words"]): Waiting {
    const next = { action, bytes, words, database: databaseOfSession(this.#session) };
    this.#waiting.push(next);
    return next;
  }

  #compile(words: readonly ByteString[], bytes: number): Action {
    const session = this.#session;
    const { transaction, database } = session;
    const command = this.#parts.table.find(words);
    if ("kind" in command) return transaction.refuse(command);
    const name = (words[0] ?? "").toLowerCase();
    const elsewhere = database.refusalOf(name, words, transaction.isOpen);
    if (this.#onlyListens && !WHILE_LISTENING.has(name)) return fail(listeningText(name));
    const keyed = withKeysIn(databaseOfSession(session), words, command);
    const refusal =
      this.#account.refusalOf(keyed, command) ?? this.#account.refusalOfMore(words) ?? elsewhere;
    if (refusal !== undefined) return transaction.refuse(refusal);
    const action = command.compile(keyed.slice(1), session);
    const denial = this.#account.refusalOfAction(action, keyed, command);
    if (denial !== undefined) return transaction.refuse(denial);
    if (action.kind === "now" && (action.isUnknown === true || action.isBeyondLimit === true)) {
      return transaction.refuse(action);
    }
    if (transaction.isOpen && !NOT_QUEUED.has(name)) return transaction.queue(action, bytes, words);
    if (action.kind !== "derived" || action.isAtLeader !== true) return action;
    const { scripts: texts } = this.#parts.table;
    return { kind: "call", database: database.number, texts, sent: [], words };
  }

  /** In RESP2, replies cannot be distinguished from messages of a subscription. */
  get #onlyListens(): boolean {
    return this.#reply.protocol === 2 && this.#session.subscriptions.size > 0;
  }

  #sendReplies(): void {
    const pieces = this.#reply.takePieces();
    if (pieces[0] !== undefined) this.#parts.observer?.replied(pieces[0].toString("latin1"));
    for (const piece of pieces) {
      if (this.#replies !== "on" || this.#isOver) break;
      this.#account.spend(piece.length);
      this.#output.writePiece(piece);
    }
    this.#sendReply(this.#reply.take());
  }

  #sendReply(text: ByteString): void {
    this.#parts.observer?.replied(text);
    if (this.#replies === "on") this.#send(text);
  }

  #send(text: ByteString): void {
    this.#account.spend(text.length);
    if (!this.#isOver) this.#output.write(text);
  }

  /** Earlier replies are still sent. */
  #end(): void {
    if (this.#isOver) return;
    this.#sendReplies();
    this.#isOver = true;
    // Nothing that it would get now could be sent.
    this.#leaveQueue?.(false);
    this.#output.end();
  }
}
