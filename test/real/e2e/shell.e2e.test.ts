/**
 * Tests the interactive shell in a terminal, and the completions in the shells that are installed
 * on this machine.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  type Cluster,
  PATIENCE_MS,
  STEADY_LEADER,
  serverScript,
  startCluster,
} from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";

const home = mkdtempSync(join(tmpdir(), "raft-kv-shell-"));
let cluster: Cluster;
let env: NodeJS.ProcessEnv;

before(async () => {
  const launcher = join(home, "raft-kv");
  writeFileSync(launcher, `#!/bin/sh\nexec '${process.execPath}' '${serverScript()}' "$@"\n`);
  chmodSync(launcher, 0o755);
  cluster = await startCluster({ nodes: 3, flags: STEADY_LEADER });
  await cluster.settled(PATIENCE_MS);
  env = {
    HOME: home,
    TERM: "xterm",
    PATH: `${home}:${process.env["PATH"]}`,
    RAFT_KV_ENDPOINTS: cluster.endpoints.join(),
    RAFT_KV_TIMEOUT_MS: String(PATIENCE_MS),
  };
  for (const key of ["color", "a:b:c", "$(touch x)"]) run("raft-kv", "put", key, "blue");
});

after(async () => {
  await cluster.endAll("SIGKILL");
  cluster.dispose();
  rmSync(home, { recursive: true, force: true });
});

function run(program: string, ...args: readonly string[]): string {
  const { stdout, stderr } = spawnSync(program, args, { env, cwd: home, encoding: "utf8" });
  assert.equal(stderr, "");
  return stdout;
}

/**
 * Types in a terminal. Each text is sent when the pattern before it has been printed since the
 * previous one. Resolves with the exit code and the complete output.
 */
function converse(
  command: string,
  steps: readonly (readonly [RegExp, string | (() => string)])[],
): Promise<readonly [number | null, string]> {
  const terminal = spawn("script", ["-qefc", command, "/dev/null"], { env, cwd: home });
  const left = [...steps];
  let printed = "";
  let seen = 0;
  terminal.stdout.on("data", (chunk: Buffer) => {
    printed += chunk.toString();
    const [expected, text] = left[0] ?? [];
    if (expected === undefined || !expected.test(printed.slice(seen))) return;
    seen = printed.length;
    left.shift();
    terminal.stdin.write(typeof text === "function" ? text() : (text ?? ""));
  });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => terminal.kill("SIGKILL"), PATIENCE_MS);
    terminal.once("close", (code) => {
      clearTimeout(timer);
      if (left.length === 0) resolve([code, printed]);
      else reject(new Error(`${left[0]?.[0]} was not printed:\n${JSON.stringify(printed)}`));
    });
  });
}

test("the shell completes keys, colours what is typed, and Ctrl-C ends what runs, not the shell", {
  skip: skipWithoutProgram("script"),
}, async () => {
  const [code, printed] = await converse("raft-kv shell", [
    [/\[\d\].*raft-kv> /u, "get col\t"],
    [/or /u, "\r"],
    [/\nblue/u, "put a 1 --lock backup;17\r"],
    [/\nraft-kv: .*raft-kv> /su, "watch --snapshot\r"],
    [/\tcolor\tblue/u, "\u0003"],
    [/raft-kv> /u, "\u0004"],
  ]);
  assert.equal(code, 0);
  assert.ok(printed.includes("\u001b[1mget\u001b[22m"), "a known command is bold");
  assert.equal(
    readFileSync(join(home, ".raft-kv-history"), "utf8"),
    "get color \nwatch --snapshot\n",
  );
});

test("the prompt follows the nodes", { skip: skipWithoutProgram("script") }, async () => {
  const { nodeId } = await cluster.leader();
  const others = [1, 2, 3].filter((id) => id !== nodeId).join("");
  const kill = () => {
    void cluster.end(nodeId, "SIGKILL");
    return "";
  };
  const [, printed] = await converse("raft-kv shell", [
    [new RegExp(`\\[${nodeId}\\].*raft-kv> `, "u"), kill],
    [new RegExp(`\\[[${others}]\\].*raft-kv> `, "u"), "exit\r"],
  ]);
  assert.ok(printed.includes(`${nodeId}!`));
  cluster.start(nodeId);
  await cluster.settled(PATIENCE_MS);
});

test("bash completes keys with colons, and evaluates none", {
  skip: skipWithoutProgram("bash"),
}, () => {
  const script = `eval "$(raft-kv completion bash)"
    complete_line() {
      COMP_LINE="$1" COMP_POINT=\${#1}
      _raft_kv raft-kv
      printf '%s\\n' "\${COMPREPLY[@]}"
    }
    complete_line 'raft-kv sta'; complete_line 'raft-kv get co'; complete_line 'raft-kv get a:b'
    complete_line 'raft-kv get $'; complete_line 'raft-kv list --rev'; ls`;
  const expected = ["status", "color", "b:c", "\\$\\(touch\\ x\\)", "--reverse", "--revision"];
  assert.deepEqual(run("bash", "-c", script).trim().split("\n"), [...expected, "raft-kv"]);
});

test("fish completes keys", { skip: skipWithoutProgram("fish") }, () => {
  const script = "raft-kv completion fish | source; complete -C 'raft-kv get co'";
  assert.equal(run("fish", "-c", script), "color\n");
});

test("zsh completes keys", {
  skip: skipWithoutProgram("zsh") || skipWithoutProgram("script"),
}, async () => {
  const start = 'autoload -U compinit; compinit -u; eval "$(raft-kv completion zsh)"; echo ready';
  const [, printed] = await converse("zsh -f -i", [
    [/[%#] /u, `${start}\r`],
    [/\nready/u, "raft-kv get col\t"],
    [/or/u, "\r"],
    [/\nblue/u, "exit\r"],
  ]);
  assert.match(printed, /blue/u);
});
