/** Runs the HTTP reference as a user would: each `curl` command in order must succeed. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { clientOf, PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";

const skip = skipWithoutProgram("curl");
const CURL_SETTINGS = 'silent\nmax-time = 20\nwrite-out = "\\n%{http_code}"\n';
/** Endless streams are stopped after a second, which is not a failure. */
const STREAM = "curl -N";
const TIMED_OUT = 28;

/** Returns the commands as written. One may have several lines. */
function commands(): readonly string[] {
  const pages = [
    "http.md",
    "http-answers.md",
    "http-admin.md",
    "collections.md",
    "queues.md",
    "monitoring.md",
  ];
  const markdown = pages.map((page) => readFileSync(join(ROOT, "docs", page), "utf8")).join("");
  const blocks = Array.from(
    markdown.matchAll(/^```(?:sh|bash)\n(.*?)^```\n/gmsu),
    ([, text]) => text,
  );
  return blocks.flatMap((block = "") => block.trimEnd().split(/\n(?=curl )/u));
}

/** Resolves with the output of the command, and the HTTP status after it. */
function type(command: string, home: string): Promise<readonly [string, number]> {
  const env = { ...process.env, CURL_HOME: home };
  return new Promise((resolve, reject) => {
    execFile("sh", ["-c", command], { env }, (error, output) => {
      if (error !== null && error.code !== TIMED_OUT) return reject(error);
      const end = output.lastIndexOf("\n");
      resolve([output.slice(0, end), Number(output.slice(end))]);
    });
  });
}

/** Opens a stream again if its status has not arrived within the second. */
function typeStream(command: string, home: string): Promise<readonly [string, number]> {
  return until({ what: `an answer to ${command}`, limitMs: PATIENCE_MS }, async () => {
    const [output, status] = await type(command.replace(STREAM, `${STREAM} --max-time 1`), home);
    return status === 0 ? undefined : ([output, status] as const);
  });
}

test("each curl line of the HTTP reference is answered as a success", { skip }, async (context) => {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-http-"));
  context.after(() => rmSync(home, { recursive: true, force: true }));
  writeFileSync(join(home, ".curlrc"), CURL_SETTINGS);
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const kv = clientOf(cluster);
    // The examples refer to revision 7, and to later changes by a user.
    for (let revision = 1; revision <= 7; revision += 1) await kv.put("greeting", "hello");
    await kv.put("users/ana", "x");
    await kv.close();
    const given = new Map<string, string>();
    for (const command of commands()) {
      const typed = command
        .replace(/(?:127\.0\.0\.1|localhost):8001/u, cluster.endpoints[0] ?? "")
        .replace(/(?<=receipt=)[\d.-]+/u, given.get("receipt") ?? "")
        .replace(/(leases\/|lease=)7/u, (_, place) => place + given.get("id"))
        .replace(/(backup;|token=|"token":)9/u, (_, place) => place + given.get("token"));
      const [answer, status] = await (typed.startsWith(STREAM) ? typeStream : type)(typed, home);
      assert.ok([200, 201, 304].includes(status), `${command}\n${status} ${answer}`);
      for (const [receipt] of answer.matchAll(/(?<="receipt":")[^"]+/gu))
        given.set("receipt", receipt);
      for (const [, name = "", value = ""] of answer.matchAll(/"(id|token)":(\d+)/gu)) {
        given.set(name, value);
      }
    }
  });
});
