/** The commands that store a result, under a quota that has no room for the result. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite, quotaToName, quotaToValue } from "../../../kv/index.ts";
import { Talker } from "../testing/talker.ts";

const NUMBERS = Array.from({ length: 100 }, (_, at) => `${at}`);
const STORING = [
  "SORT list STORE q/to",
  "COPY list q/to REPLACE",
  "SUNIONSTORE q/to set set",
  "ZUNIONSTORE q/to 1 set",
  "BITOP NOT q/to text",
];

for (const line of STORING) {
  const words = line.split(" ");
  const script = `return redis.call('${words.join("','")}')`;
  for (const [how, command] of Object.entries({
    alone: words,
    "in a script": ["EVAL", script, "0"],
  })) {
    test(`${line} ${how} names the full quota, and leaves the old value`, async () => {
      const talker = new Talker();
      await talker.command("RPUSH", "list", ...NUMBERS);
      await talker.command("SADD", "set", ...NUMBERS);
      await talker.command("SET", "text", "x".repeat(5_000));
      await talker.command("SET", "q/to", "old");
      const quota = { name: quotaToName("q/"), value: quotaToValue({ bytesMax: 2_000 }), ttlMs: 0 };
      const write = {
        command: encodeSystemWrite({ compares: [], changes: [quota] }),
        forward: true,
      };
      await new Promise((resolve) => talker.gateway.submit(write, resolve));
      assert.match(await talker.command(...command), /^-OOM command not allowed: a quota/u);
      assert.equal(await talker.command("GET", "q/to"), "$3\r\nold\r\n");
    });
  }
}
