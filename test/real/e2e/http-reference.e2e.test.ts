/** Runs the pages about HTTP as a user would: each `curl` command in order must succeed. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { clientOf, PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";

const skip = skipWithoutProgram("curl");
/** The statuses go to standard error, so that a command can still read a response. */
const CURL_SETTINGS = 'silent\nmax-time = 20\nwrite-out = "%{stderr}%{http_code}\\n"\n';
/** Endless streams are stopped after a second, which is not a failure. */
const STREAM = "curl -N";
const TIMED_OUT = 28;
const SUCCESSES = [200, 201, 304];

interface Typed {
  readonly output: string;
  /** One HTTP status for each call of curl, or 0 if no response came. */
  readonly statuses: readonly number[];
}

/** Returns the commands as written. A block that sets variables stays in one piece. */
function commands(): readonly string[] {
  const pages = ["http.md", "http-reference.md", "queues-reference.md", "monitoring.md"];
  const markdown = pages.map((page) => readFileSync(join(ROOT, "docs", page), "utf8")).join("");
  const blocks = Array.from(
    markdown.matchAll(/^```(?:sh|bash)\n(.*?)^```\n/gmsu),
    ([, text]) => text,
  );
  return blocks.flatMap((block = "") =>
    block.includes("=$(") ? [block] : block.trimEnd().split(/\n(?=curl )/u),
  );
}

function type(command: string, home: string): Promise<Typed> {
  const env = { ...process.env, CURL_HOME: home };
  return new Promise((resolve, reject) => {
    execFile("sh", ["-c", command], { env }, (error, output, statuses) => {
      if (error !== null && error.code !== TIMED_OUT) return reject(error);
      resolve({ output, statuses: statuses.trimEnd().split("\n").map(Number) });
    });
  });
}

/** Opens a stream again if its status has not arrived within the second. */
function typeStream(command: string, home: string): Promise<Typed> {
  return until({ what: `an answer to ${command}`, limitMs: PATIENCE_MS }, async () => {
    const typed = await type(command.replace(STREAM, `${STREAM} --max-time 1`), home);
    return typed.statuses.includes(0) ? undefined : typed;
  });
}

test("each curl line of the HTTP reference is answered as a success", { skip }, async (context) => {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-http-"));
  context.after(() => rmSync(home, { recursive: true, force: true }));
  writeFileSync(join(home, ".curlrc"), CURL_SETTINGS);
  // A lone founder would refuse the new member of the examples.
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    const kv = clientOf(cluster);
    // The examples refer to revision 7, and to later changes by a user.
    for (let revision = 1; revision <= 7; revision += 1) await kv.put("greeting", "hello");
    await kv.put("users/ana", "x");
    await kv.close();
    let receipt = "";
    for (const command of commands()) {
      const typed = command
        .replaceAll(/(?:127\.0\.0\.1|localhost):8001/gu, cluster.endpoints[0] ?? "")
        .replace(/(?<=receipt=)[\d.-]+/u, receipt);
      const { output, statuses } = await (typed.startsWith(STREAM) ? typeStream : type)(
        typed,
        home,
      );
      const seen = `${command}\n${statuses} ${output}`;
      assert.equal(statuses.length, command.match(/\bcurl /gu)?.length, seen);
      assert.ok(
        statuses.every((status) => SUCCESSES.includes(status)),
        seen,
      );
      receipt = /(?<="receipt":")[^"]+/u.exec(output)?.[0] ?? receipt;
    }
  });
});
