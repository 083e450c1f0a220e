/**
 * How large a command or a transaction may be before the log sees it. From feature level 6 on, this
 * follows the budget of the cluster. Below it, writes have lower limits (`LEVEL_5_REQUESTS`).
 */

import {
  type ByteString,
  budgetText,
  type CommandBudget,
  DEFAULT_BUDGET,
  type Excess,
  namedIn,
  type Step,
} from "../../../kv/index.ts";
import { type Action, type Bytes, beyondLimit, type Now } from "../action.ts";
import { packedElementsMax } from "../dump/payload.ts";
import { LEVEL_5_REQUESTS, RESP_LIMITS } from "../limits.ts";
import { memoryOf, type Parsed, type ParserLimits } from "../wire/parser.ts";

/** Undefined below level 6. */
export type Budget = CommandBudget | undefined;

/** GEOADD has three for each element. */
const ARGUMENTS_PER_ELEMENT = 3;
/** The objects of an operation need the memory of so many arguments. */
const ARGUMENTS_PER_OPERATION = 3;
/** The name of a command, its key and its options. */
const OTHER_ARGUMENTS = 16;
/** Long values take so many times less time than their size in short arguments. */
const LONG_VALUES = 4;

export const NO_MEMORY =
  "TRYAGAIN other large commands fill the memory of this node; nothing was done";

export const TOO_LARGE_FOR_NODE =
  "ERR the transaction needs too much memory; nothing was done. Split it, or give the nodes more memory";

/** A lower budget does not refuse here what level 5 accepts, such as a long script. */
export function requestBudget(budget: Budget): CommandBudget {
  const { elementsMax, bytesMax } = budget ?? DEFAULT_BUDGET;
  return {
    elementsMax: Math.max(elementsMax, LEVEL_5_REQUESTS.keysMax),
    bytesMax: Math.min(Math.max(bytesMax, LEVEL_5_REQUESTS.bytesMax), RESP_LIMITS.commandBytesMax),
  };
}

export function parserLimits(budget: Budget, bulkBytesMax: number): ParserLimits {
  const { elementsMax, bytesMax } = requestBudget(budget);
  const count = ARGUMENTS_PER_ELEMENT * elementsMax + OTHER_ARGUMENTS;
  const argumentsMax = Math.max(count, LEVEL_5_REQUESTS.argumentsMax);
  return { argumentsMax, bulkBytesMax, commandBytesMax: bytesMax };
}

export function overBudget(excess: Excess): Now {
  return beyondLimit(`ERR ${budgetText(excess)}`);
}

export function refusalOfDropped(
  { count, bytes }: Extract<Parsed, { kind: "dropped" }>,
  { argumentsMax, commandBytesMax }: ParserLimits,
): Action {
  if (count > argumentsMax) {
    const beyond = `the command has ${count} arguments, and the limit is ${argumentsMax}`;
    const advice = "Split it, or raise the limit: raft-kv settings command-elements=N";
    return beyondLimit(`ERR ${beyond}; nothing was done. ${advice}`);
  }
  if (bytes <= commandBytesMax) return beyondLimit(NO_MEMORY);
  return refusalOfSize(bytes, commandBytesMax);
}

/** `most` is the size in `requestBudget`. A higher budget does not help a small node. */
export function refusalOfSize(amount: number, most: number): Now {
  const limit = most === RESP_LIMITS.commandBytesMax ? "memory" : "bytes";
  return overBudget({ limit, amount, most });
}

/** Refuses a step that names too many keys or elements, which the log would first have to try. */
export function refusalOfStep(step: Step<Bytes>, budgetOf: () => Budget): Now | undefined {
  const amount = namedIn(step);
  const budget = amount > 1 ? budgetOf() : undefined;
  if (budget === undefined || amount <= budget.elementsMax) return undefined;
  return overBudget({ limit: "elements", amount, most: budget.elementsMax });
}

/** Refuses a derived write that a small node lacks the memory to encode. */
export function refusalToStore(step: Step<Bytes>): Now | undefined {
  let bytes = 0;
  for (const operation of step.kind === "transaction" ? step.transaction.whenMet : []) {
    if (operation.kind !== "set-elements") continue;
    for (const { name } of operation.elements) bytes += name.length;
  }
  const most = RESP_LIMITS.commandBytesMax;
  return bytes > most ? refusalOfSize(bytes, most) : undefined;
}

/** Whether to compile and encode a command takes so long that the other nodes must know. */
export function isLongToCompile(
  { words, bytes }: Extract<Parsed, { kind: "command" }>,
  transactionBytes: number,
): boolean {
  const isExec = words.length === 1 && words[0]?.toLowerCase() === "exec";
  const count = words.length + packedElementsMax(words);
  const size = isExec ? transactionBytes : memoryOf(count, bytes / LONG_VALUES);
  return size > memoryOf(RESP_LIMITS.longWorkArguments, 0);
}

/** Whether to encode the step takes so long that the other nodes must know. */
export function isLongToEncode(step: Step<Bytes>): boolean {
  return namedIn(step) > RESP_LIMITS.longWorkArguments;
}

/** About how much memory the keys and elements of a step use, besides their bytes. */
export function memoryOfStep(step: Step<Bytes>): number {
  const operations = step.kind === "transaction" ? step.transaction.whenMet.length : 0;
  return memoryOf(namedIn(step) + ARGUMENTS_PER_OPERATION * operations, 0);
}

/** Returns the memory of what a command has unpacked from its arguments. */
export function unpackedMemoryOf(action: Action): number {
  if (action.kind !== "write" || action.unpackedBytes === undefined) return 0;
  return memoryOfStep(action.step) + action.unpackedBytes;
}

/** The memory of the commands of all connections that have arrived and are not answered. */
export class ExecutedRequests {
  bytes = 0;

  /** Small commands always fit, and so does one large command alone. */
  hasRoomFor(bytes: number): boolean {
    const { runBytesMax, allRequestBytesMax } = RESP_LIMITS;
    return bytes <= 4 * runBytesMax || this.bytes < allRequestBytesMax;
  }

  /** Whether the command may be compiled, which unpacks the payload of a RESTORE. */
  hasRoomToUnpack(words: readonly ByteString[]): boolean {
    return this.hasRoomFor(memoryOf(packedElementsMax(words), 0));
  }
}

/** The memory of the commands that a connection has received and not answered. */
export interface Requests {
  readonly bytes: number;
  /** The part of that in an unfinished command, a transaction, and watched keys. */
  readonly refusableBytes: number;
  refuse(): void;
}

/**
 * If the requests of all connections use too much memory, refuses the largest one that is not being
 * executed. One request alone always fits.
 */
export function keepRequestsWithinMemory(connections: Iterable<Requests>): void {
  let all = 0;
  let most: Requests | undefined;
  for (const requests of connections) {
    all += requests.bytes;
    if (requests.refusableBytes > (most?.refusableBytes ?? RESP_LIMITS.runBytesMax)) {
      most = requests;
    }
  }
  if (most !== undefined && all - most.bytes > RESP_LIMITS.allRequestBytesMax) most.refuse();
}
