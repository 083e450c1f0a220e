import assert from "node:assert/strict";
import { test } from "node:test";
import { JsonReplies } from "./json-replies.ts";

const REPLIES = Buffer.from(
  '+OK\r\n+OKAY\r\n+\r\n$2\r\nOK\r\n$0\r\n\r\n$9\r\né\r\n"😀\r\n:-1\r\n$-1\r\n*-1\r\n*0\r\n-ERR é\r\n' +
    "*3\r\n+OK\r\n-ERR inner\r\n*2\r\n*0\r\n*1\r\n:0\r\n",
).toString("latin1");

for (const encoding of ["utf8", "base64"] as const) {
  test(`replies become the same JSON in ${encoding}, wherever the input is cut`, () => {
    const encoded = (text: string): string => Buffer.from(text).toString(encoding);
    const results = ["OK", ...["OKAY", "", "OK", "", 'é\r\n"😀'].map(encoded), -1, null, null, []];
    const expected = [
      ...results.map((result) => ({ result })),
      { error: "ERR é" },
      { result: [encoded("OK"), { error: "ERR inner" }, [[], [0]]] },
    ];
    for (let size = 1; size <= REPLIES.length; size += 1) {
      const replies = new JsonReplies(encoding);
      let json = "";
      for (let at = 0; at < REPLIES.length; at += size) {
        assert.ok(replies.count < expected.length);
        json += replies.convert(REPLIES.slice(at, at + size));
      }
      assert.deepEqual(JSON.parse(`[${json}]`), expected, `pieces of ${size} bytes`);
      assert.equal(replies.count, expected.length);
    }
  });
}
