import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { EXIT } from "./context.ts";

/** Returns the completions for the last word. */
async function offered(...words: readonly string[]): Promise<readonly string[]> {
  const { type, cluster } = commandLine({
    otherCommands: async () => [
      { word: "server", summary: "one node", options: [{ word: "--id", summary: "" }] },
    ],
  });
  cluster.fault = ({ path }) => {
    const prefix = new URL(path, "http://n").searchParams.get("prefix") ?? "";
    const items = ["color", "count me"].filter((key) => key.startsWith(prefix));
    return { status: 200, body: { items: items.map((key) => ({ key })), revision: 1 } };
  };
  const [code, output] = await type(["completion", "words", "--", ...words]);
  assert.equal(code, EXIT.ok);
  return output.split("\n").flatMap((line) => line.split("\t")[0] || []);
}

test("commands, options, their values and keys are offered where they may stand", async () => {
  assert.deepEqual(await offered("p"), ["put"]);
  assert.deepEqual(await offered("s"), ["status", "slowlog", "settings", "shell", "server"]);
  assert.deepEqual(await offered("get", "co"), ["color", "count me"]);
  assert.deepEqual(await offered("get", "--timeout", "9", "col"), ["color"]);
  assert.deepEqual(await offered("list", "--li"), ["--limit"]);
  assert.deepEqual(await offered("get", "-o", ""), ["text", "json"]);
  assert.deepEqual(await offered("put", "--ttl", ""), []);
  assert.deepEqual(await offered("server", "--"), ["--id"]);
  assert.deepEqual(await offered("completion", "z"), ["zsh"]);
  assert.deepEqual(await offered("nonsense", "x"), []);
});

test("without a cluster only keys are missing", async () => {
  const { type, cluster } = commandLine();
  cluster.fault = () => "refused";
  assert.deepEqual(await type(["completion", "words", "--", "get", ""]), [EXIT.ok, "", ""]);
  assert.match((await type(["completion", "words", "--", "get", "--r"]))[1], /^--raw\t/mu);
  assert.equal((await type(["completion", "tcsh"]))[0], EXIT.usage);
});
