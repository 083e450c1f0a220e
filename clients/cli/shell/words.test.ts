import assert from "node:assert/strict";
import { test } from "node:test";
import { quoted, typedWords, wordsOf } from "./words.ts";

test("words are kept together by quotes, and JSON by its brackets", () => {
  const lines: readonly (readonly [string, readonly string[]])[] = [
    ["  put a  b ", ["put", "a", "b"]],
    ["put 'a b' \"it's\"", ["put", "a b", "it's"]],
    ['put "say \\"hi\\"" \\x41', ["put", 'say "hi"', "\\x41"]],
    ['put a {"n": [1, "}"]} --json', ["put", "a", '{"n": [1, "}"]}', "--json"]],
    ["put a ''", ["put", "a", ""]],
    ['txn {"then": [', ["txn", '{"then": [']],
  ];
  for (const [line, words] of lines) assert.deepEqual(typedWords(line), words, line);
  assert.throws(() => typedWords("put 'a b"), /a closing quote is missing/u);
});

test("a word that is quoted is read back as it was", () => {
  for (const text of ["a", "a b", "it's", "", "{a", 'a"b', 'it\'s "b"']) {
    assert.deepEqual(typedWords(`get ${quoted(text)}`), ["get", text]);
  }
});

test("every word says where it stands", () => {
  const line = "get 'a b' {} x";
  assert.deepEqual(
    wordsOf(line).map(({ start, end }) => line.slice(start, end)),
    ["get", "'a b'", "{}", "x"],
  );
});
