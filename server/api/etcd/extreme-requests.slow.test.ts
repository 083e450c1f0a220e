/**
 * Sends messages of the right form whose numbers, keys and flags come from the ends of their
 * ranges. Damaged bytes hardly ever become such a message.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { SkipListEngine } from "../../kv/1-store/engines/skip-list.ts";
import {
  EngineStore,
  FEATURE_LEVEL_MAX,
  type KvResult,
  KvStateMachine,
  type OpenStore,
} from "../../kv/index.ts";
import { captureChunks, restoreFrom } from "../../kv/testing/entries.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { openInnerPort } from "./testing/inner-port.ts";
import { HASH_KV_REQUEST, MOVE_LEADER_REQUEST } from "./wire/cluster-messages.ts";
import { JSON_FORM, MESSAGE_HEAD_BYTES, PROTOBUF } from "./wire/form.ts";
import {
  COMPACTION_REQUEST,
  DELETE_REQUEST,
  PUT_REQUEST,
  RANGE_REQUEST,
  TRANSACTION_REQUEST,
} from "./wire/kv-messages.ts";
import { GRANT_REQUEST, LEASE, TIME_TO_LIVE_REQUEST } from "./wire/lease-messages.ts";
import type { MessageType, NamedField } from "./wire/message.ts";
import { WATCH_REQUEST } from "./wire/watch-messages.ts";

const SEED = 3;
const CALLS = 3_000;
const METHODS: readonly (readonly [string, MessageType<unknown>])[] = [
  ["KV/Range", RANGE_REQUEST],
  ["KV/RangeStream", RANGE_REQUEST],
  ["KV/Put", PUT_REQUEST],
  ["KV/DeleteRange", DELETE_REQUEST],
  ["KV/Txn", TRANSACTION_REQUEST],
  ["KV/Txn", TRANSACTION_REQUEST],
  ["KV/Compact", COMPACTION_REQUEST],
  ["Lease/LeaseGrant", GRANT_REQUEST],
  ["Lease/LeaseRevoke", LEASE],
  ["Lease/LeaseTimeToLive", TIME_TO_LIVE_REQUEST],
  ["Lease/LeaseKeepAlive", LEASE],
  ["Maintenance/HashKV", HASH_KV_REQUEST],
  ["Maintenance/MoveLeader", MOVE_LEADER_REQUEST],
  ["Watch/Watch", WATCH_REQUEST],
];
const INTEGERS = [
  0,
  1,
  2,
  3,
  7,
  -1,
  -5,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
  2 ** 32 + 1,
  2 ** 53 - 1,
  2n ** 53n,
  2n ** 62n + 1n,
  2n ** 63n - 1n,
  -(2n ** 53n),
  1n - 2n ** 63n,
];
const TEXTS = ["\0", "a", "b", "b\0", "c", "\xff", "\xff\xff", "k".repeat(1_024)];
const LONG = "k".repeat(16_385);

function pick<Item>(random: SeededRandom, items: readonly [Item, ...Item[]] | readonly Item[]) {
  return items[random.below(items.length)];
}

function chosenFor(
  { kind, part, names }: NamedField,
  random: SeededRandom,
  depth: number,
): unknown {
  switch (kind) {
    case "bytes":
    case "text":
      return random.below(50) === 0 ? LONG : pick(random, TEXTS);
    case "bool":
      return random.below(4) === 0;
    case "enum":
      return random.below(names.length + (random.below(20) === 0 ? 1 : 0));
    case "part":
      return part === undefined || depth > 5 ? undefined : messageOf(part(), random, depth + 1);
    default:
      return random.below(3) === 0 ? pick(random, INTEGERS) : random.below(9);
  }
}

function messageOf(type: MessageType<unknown>, random: SeededRandom, depth = 0): object {
  const given = type.fields.filter(({ name }) => random.below(name === "key" ? 20 : 2) > 0);
  const values = given.map((field) => {
    const value = (): unknown => chosenFor(field, random, depth);
    const isMissing = field.isList && depth > 4;
    if (!field.isList) return [field.name, value()];
    return [field.name, isMissing ? [] : Array.from({ length: random.below(3) }, value)];
  });
  return Object.fromEntries(values);
}

function machineWithEngine(): KvStateMachine {
  const open: OpenStore = (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends);
  return new KvStateMachine({ openStore: open });
}

/** Applies and answers everything a second time, with another store that began in the middle. */
function replicate({ machine }: FakeGateway): { readonly restart: () => void } {
  let replica = machineWithEngine();
  const apply = machine.apply.bind(machine);
  machine.apply = (entries, done) => {
    const answers: KvResult[] = [];
    replica.apply(entries, (_entry, _ordinal, result) => answers.push(result));
    apply(entries, (entry, ordinal, result) => {
      assert.deepEqual(answers.shift(), result);
      done(entry, ordinal, result);
    });
  };
  return {
    restart: () => {
      assert.deepEqual({ ...replica.hash }, { ...machine.hash });
      const chunks = captureChunks(replica);
      replica = machineWithEngine();
      restoreFrom(replica, chunks);
      assert.deepEqual({ ...replica.hash }, { ...machine.hash });
    },
  };
}

test(`extreme numbers and keys leave all replicas equal (seed ${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const gateway = FakeGateway.at(0);
  const { restart } = replicate(gateway);
  // The replica needs this entry, too.
  gateway.raiseLevel(FEATURE_LEVEL_MAX);
  const { methods, visitor } = openInnerPort(gateway);
  let answers = 0;
  for (let call = 0; call < CALLS; call += 1) {
    const [name, type] = pick(random, METHODS) ?? ["", LEASE];
    const method = methods.find(`/etcdserverpb.${name}`).method;
    const form = pick(random, [JSON_FORM, PROTOBUF]) ?? PROTOBUF;
    const encoded = form.encode(type, messageOf(type, random));
    const bytes = form === PROTOBUF ? encoded.subarray(MESSAGE_HEAD_BYTES) : encoded;
    const count = (): boolean => {
      answers += 1;
      return true;
    };
    if (method?.kind === "unary")
      method.call(visitor, form, bytes, count, {
        isWaiting: true,
        address: "",
        whenGivenUp: () => {},
        sendAhead: (_message, next) => next(),
      });
    else {
      const inlet = method?.open(visitor, form, { address: "", send: count, end: count });
      inlet?.receive(bytes);
      if (random.below(2) === 0) inlet?.finished();
      await new Promise((resolve) => setImmediate(resolve));
      inlet?.closed();
    }
    if (random.below(10) === 0)
      gateway.clocks = { ...gateway.clocks, clusterTime: 1_000 + 9 * call };
    if (random.below(300) === 0) restart();
    if (random.below(4) === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.ok(answers >= CALLS, `${answers} answers`);
  restart();
  assert.ok(gateway.machine.revision > 100, `${gateway.machine.revision} revisions`);
});
