/** Every command that can name a queue either keeps its groups and limits, or is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeOperation,
  type KvResult,
  keyIn,
  type Operation,
  packFields,
  type QueueChange,
  textOfId,
  withLane,
} from "../../../kv/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { queueViewOf } from "../../queue-list.ts";
import { COLLECTION_COMMANDS } from "../commands/collections.ts";
import { DATABASE_COMMANDS } from "../commands/databases.ts";
import { KEY_COMMANDS } from "../commands/keys.ts";
import { encode, Talker } from "../testing/talker.ts";

const REFUSED = "refused";
const GONE = "gone";

/** The jobs that are left in the groups a and b, and the key that then has the queue. */
type Outcome = readonly [a: number, b: number, key?: string] | typeof REFUSED | typeof GONE;

/** Three jobs of a precede two of b. `$a` and `$b` are claimed, and `$c` is a's last. */
const EXAMPLES: Readonly<Record<string, Outcome>> = {
  "XADD q * job:group a value new": [4, 2],
  "XADD q MAXLEN 2 * job:group a value new": [1, 1],
  "XDEL q $a $c $c": [1, 2],
  "XTRIM q MAXLEN 1": [0, 1],
  "XTRIM q MINID $b": [0, 2],
  "XACK q workers $b $b $c": [3, 1],
  "XACK q other $b": [3, 2],
  "XSETID q 99999999999999-0": [3, 2],
  "XLEN q": [3, 2],
  "XRANGE q - +": [3, 2],
  "XREVRANGE q + -": [3, 2],
  "XREAD STREAMS q 0": [3, 2],
  "XPENDING q workers - + 9": [3, 2],
  "XINFO STREAM q FULL": [3, 2],
  "XREADGROUP GROUP other x STREAMS q >": [3, 2],
  "XREADGROUP GROUP workers x STREAMS q >": REFUSED,
  "XREADGROUP GROUP workers x BLOCK 0 NOACK STREAMS q >": REFUSED,
  "XREADGROUP GROUP workers http:claimed STREAMS q 0": REFUSED,
  "XCLAIM q workers x 0 $c FORCE": REFUSED,
  "XAUTOCLAIM q workers x 0 0": REFUSED,
  "XGROUP CREATE q third 0": [3, 2],
  "XGROUP CREATECONSUMER q workers x": [3, 2],
  "XGROUP DESTROY q other": [3, 2],
  "XGROUP DELCONSUMER q workers http:claimed": REFUSED,
  "XGROUP SETID q workers $": REFUSED,
  "XGROUP DESTROY q workers": REFUSED,
  "DUMP q": REFUSED,
  "COPY q r": [3, 2, "r"],
  "COPY q r DB 1": [3, 2, keyIn(1, "r")],
  "RENAME q r": [3, 2, "r"],
  "RENAMENX q r": [3, 2, "r"],
  "MOVE q 1": [3, 2, keyIn(1, "q")],
  "EXPIRE q 99": [3, 2],
  "PEXPIRE q 99999": [3, 2],
  "EXPIREAT q 9999999999": [3, 2],
  "PEXPIREAT q 9999999999999": [3, 2],
  "PERSIST q": [3, 2],
  "DEL q": GONE,
  "UNLINK q": GONE,
};
/** These replace the whole key, or do not accept a stream. */
const UNRELATED = ["restore", "sort"];

const WAYS: Readonly<Record<string, (words: string[]) => string>> = {
  alone: encode,
  "in MULTI": (words) => encode(["MULTI"]) + encode(words) + encode(["EXEC"]),
  "in a script": (words) => encode(["EVAL", "return redis.call(unpack(ARGV))", "0", ...words]),
};

function apply(gateway: FakeGateway, operation: Operation<string>): Promise<KvResult> {
  return new Promise((resolve) => {
    gateway.submit({ command: encodeOperation(operation, {}), forward: true }, (outcome) => {
      assert.equal(outcome.kind, "applied");
      resolve(outcome.result);
    });
  });
}

async function queueWithLanes() {
  const gateway = new FakeGateway();
  const change = (what: QueueChange<string>, key = "q") =>
    apply(gateway, { kind: "change-queue", key, change: what });
  await change({ does: "set-limits", limits: { concurrency: 9 }, eachLane: {} });
  await change({ does: "set-lane-limits", lane: "a", limits: { concurrency: 2 } });
  const ids: string[] = [];
  for (const lane of "aaabb") {
    const value = withLane(lane, packFields(["value", "job"]));
    const added = await apply(gateway, { kind: "add-job", key: "q", value, delayMs: 0, atMs: 0 });
    assert.equal(added.kind, "elements");
    ids.push(added.items[0]?.name ?? "");
  }
  const claim = { limit: 2, bytesMax: 999, visibilityMs: 60_000, deadLetter: undefined };
  await change({ does: "claim", hasReceipts: true, onlyPending: false, ...claim });
  const talker = new Talker(gateway);
  await talker.say(encode(["XGROUP", "CREATE", "q", "other", "0"]));
  const texts = ids.map(textOfId);
  const names: Record<string, string | undefined> = { $a: texts[0], $b: texts[3], $c: texts[2] };
  return { gateway, talker, change, names, ids };
}

for (const [way, send] of Object.entries(WAYS)) {
  test(`A command ${way} keeps the groups and limits of a queue, or is refused`, async () => {
    for (const [example, outcome] of Object.entries(EXAMPLES)) {
      if (way === "in a script" && example.includes("BLOCK")) continue;
      const { gateway, talker, change, names, ids } = await queueWithLanes();
      const reply = await talker.say(send(example.split(" ").map((word) => names[word] ?? word)));
      const error = /^-.*/mu.exec(reply)?.[0];
      if (outcome === REFUSED) assert.match(error ?? reply, /groups, limits or a pause/u, example);
      else assert.equal(error, undefined, example);
      if (outcome === GONE) {
        assert.equal(queueViewOf(gateway, "q"), undefined, example);
        continue;
      }
      const [a, b, key = "q"] = outcome === REFUSED ? [3, 2] : outcome;
      const queue = queueViewOf(gateway, key) ?? assert.fail(example);
      const jobs = [queue.lane("a"), queue.lane("b"), queue.counts()].map(
        ({ waiting, claimed }) => waiting + claimed,
      );
      assert.deepEqual(jobs, [a, b, a + b], example);
      const limits = [queue.settings, queue.lane("a")].map((one) => one.limits.concurrency);
      assert.deepEqual(limits, [9, 2], example);
      // Any record that the command has left behind keeps the queue from becoming a plain one.
      for (const lane of "ab") await change({ does: "cancel-lane", lane, isContinued: false }, key);
      // The cancelled jobs that were running keep their slots until then.
      const acknowledgement = { does: "acknowledge", group: "workers", ids } as const;
      await apply(gateway, { kind: "change-stream", key, change: acknowledgement });
      await change({ does: "set-lane-limits", lane: "a", limits: {} }, key);
      await change({ does: "set-limits", limits: {}, eachLane: {} }, key);
      const view = gateway.reader.withCollections.view();
      assert.deepEqual([view.stream(key)?.hasLanes, view.get(key)?.collection?.length], [false, 0]);
    }
  });
}

test("The examples have every command for streams, and every one that writes any key", () => {
  const shown = new Set(Object.keys(EXAMPLES).map((text) => text.split(" ")[0]?.toLowerCase()));
  const all = Object.entries({ ...COLLECTION_COMMANDS, ...KEY_COMMANDS, ...DATABASE_COMMANDS });
  const wanted = all.filter(
    ([, { group, flags, keys }]) =>
      group === "stream" || (group === "generic" && keys[0] > 0 && flags.includes("write")),
  );
  assert.ok(wanted.length > 20);
  const missing = wanted.filter(([name]) => !shown.has(name)).map(([name]) => name);
  assert.deepEqual(new Set(missing), new Set(UNRELATED));
});

test("A pause refuses a waiting XREADGROUP its jobs, and resume allows the command again", async () => {
  const gateway = new FakeGateway();
  const change = (what: QueueChange<string>) =>
    apply(gateway, { kind: "change-queue", key: "q", change: what });
  const worker = new Talker(gateway);
  const read = encode("XREADGROUP GROUP workers x BLOCK 0 STREAMS q >".split(" "));
  await worker.say(encode("XGROUP CREATE q workers 0 MKSTREAM".split(" ")));
  assert.equal(await worker.say(read), "");
  await change({ does: "pause", lane: undefined, forMs: undefined });
  await new Talker(gateway).say(encode("XADD q * value job".split(" ")));
  assert.match(worker.sent, /^-ERR .*a pause/mu);
  await change({ does: "resume", lane: undefined });
  assert.match(await worker.say(read), /job/u);
});
