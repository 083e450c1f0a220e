import assert from "node:assert/strict";
import { test } from "node:test";
import { shown } from "../encoding/escapes.ts";
import { typedKey, typedPrefix } from "./text.ts";

const bytesOf = (key: string | Uint8Array) => Buffer.from(key);

test("every key is one line without anything that a terminal obeys, and can be typed as that", () => {
  const keys = [
    "plain/key",
    "é ✓ 👩‍👩‍👧",
    "C:\\new\\table",
    "a\\x0Ab",
    "\\\\x",
    "\\\n",
    "tail\\",
    "\uFFFD",
    "\u0000\t\r\n\u007F\u0085",
    "\u2028\u202E\u2066",
    "\uFEFFmark",
    Uint8Array.of(0xff, 0x5c, 0x78, 0x30, 0x41, 0x20),
    Uint8Array.of(0xc3),
  ];
  for (const key of keys) {
    const text = shown(key);
    assert.doesNotMatch(text, /[\p{Cc}\u2028\u202E\u2066]/u);
    // Node.js uses this character for an argument that is not valid text, so it must be typed as
    // bytes.
    const typed = text.replace("\uFFFD", "\\xEF\\xBF\\xBD");
    assert.deepEqual(bytesOf(typedKey(typed)), bytesOf(key), text);
  }
});

test("what no key is shown as is a key itself", () => {
  const names = [
    "C:\\new",
    "C:\\x41",
    "C:\\xAA\\setup.exe",
    "\\xff",
    "\\xC3\\xA9",
    "\\x5C",
    "\\x5Cx",
  ];
  for (const name of names) assert.equal(typedKey(name), name);
  assert.deepEqual(typedKey("\\xFF"), Uint8Array.of(0xff));
  assert.equal(typedKey("\\x5Cx41"), "\\x41");
});

test("whatever a shown key begins with can be typed as a prefix", () => {
  const keys = [
    "a\nb",
    "C:\\x41",
    "é\\x41",
    Uint8Array.of(0xc3, 0xa9, 0x20, 0x5c, 0xff, 0x5c, 0x78),
  ];
  for (const key of keys) {
    const text = shown(key);
    for (let length = 1; length <= text.length; length += 1) {
      const typed = text.slice(0, length);
      // An incomplete escape represents nothing.
      if (/\\(?:x.?)?$/u.test(typed)) continue;
      const prefix = bytesOf(typedPrefix(typed));
      assert.deepEqual(prefix, bytesOf(key).subarray(0, prefix.length), typed);
    }
  }
  assert.equal(typedPrefix("C:\\x41"), "C:\\x41");
});
