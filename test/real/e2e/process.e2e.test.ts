/** Tests one node with unusual directories, standard outputs and signals. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  constants,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { RamDisk } from "../runs/chaos/ram-disk.ts";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";

/**
 * A refusal takes about a second, and a stop at most six. The limits are higher because the machine
 * may be busy.
 */
const REFUSAL_LIMIT_MS = 5_000;
const STOP_LIMIT_MS = 12_000;
const AUDIT_TO_OUTPUT = ["--audit-log", "/dev/stdout"];

interface Started {
  readonly client: string;
  signal(signal: NodeJS.Signals): void;
  /** Resolves with the exit code. Fails if the process still runs after `limitMs`. */
  ends(limitMs: number): Promise<{ readonly code: number | null; readonly output: string }>;
}

function temporaryDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-process-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

interface StartOptions {
  /** The file descriptor for standard output. By default, the output is collected. */
  readonly output?: number;
  readonly flags?: readonly string[];
  /** The limit for open files. */
  readonly openFiles?: number;
}

async function start(
  context: TestContext,
  data: string,
  { output, flags = [], openFiles }: StartOptions = {},
): Promise<Started> {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  assert.ok(client !== undefined && peer !== undefined);
  const own = ["--id", "1", "--data", data, "--listen", client, "--peer-listen", peer];
  const command = [process.execPath, serverScript(), "server", ...own, ...flags];
  const limit = openFiles === undefined ? "" : `ulimit -n ${openFiles}; `;
  const child = spawn("sh", ["-c", `${limit}exec "$@"`, "sh", ...command], {
    stdio: ["ignore", output ?? "pipe", "inherit"],
  });
  context.after(() => child.kill("SIGKILL"));
  let said = "";
  child.stdout?.on("data", (text) => {
    said += text;
  });
  const gone = new Promise<number | null>((resolve) => child.once("close", resolve));
  return {
    client,
    signal: (signal) => void child.kill(signal),
    ends: async (limitMs) => {
      const late = setTimeout(() => child.kill("SIGKILL"), limitMs);
      const code = await gone;
      clearTimeout(late);
      assert.notEqual(child.signalCode, "SIGKILL", `alive after ${limitMs} ms: ${said}`);
      return { code, output: said };
    },
  };
}

async function serves({ client }: Started): Promise<void> {
  await until({ what: `${client} takes a write`, limitMs: PATIENCE_MS }, async () => {
    const request = { method: "PUT", body: "x" };
    const answer = await fetch(`http://${client}/v1/kv/a`, request).catch(() => undefined);
    return answer?.status === 200 ? true : undefined;
  });
}

async function refuses(node: Started, reason: RegExp): Promise<void> {
  const { code, output } = await node.ends(REFUSAL_LIMIT_MS);
  assert.equal(code, 1, output);
  assert.match(output, reason);
}

test("a directory that cannot hold data ends the start in words", async (context) => {
  await refuses(await start(context, serverScript()), /it is a file, or lies below one/u);
  if (process.platform !== "linux") return;
  await refuses(await start(context, "/proc/raft-kv"), /its file system takes no files/u);
  const directory = temporaryDirectory(context);
  const disk = RamDisk.mount(directory, 4);
  if (disk === undefined) return;
  try {
    execFileSync("mount", ["-o", "remount,ro", directory]);
    await refuses(await start(context, join(directory, "data")), /is read-only/u);
  } finally {
    disk.unmount();
  }
});

test("an output that takes nothing holds up neither service nor stop", async (context) => {
  if (process.platform !== "linux") {
    context.skip("/dev/full and FIFOs that open at once are Linux's");
    return;
  }
  const directory = temporaryDirectory(context);
  const pipe = join(directory, "pipe");
  execFileSync("mkfifo", [pipe]);
  // The pipe is opened in both directions, so that it has a reader, which never reads.
  const filler = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK);
  assert.throws(() => {
    for (;;) writeSync(filler, Buffer.alloc(4096));
  }, /EAGAIN/u);
  const stuck = openSync(pipe, constants.O_RDWR);
  const full = openSync("/dev/full", "w");
  try {
    const cases: Readonly<Record<string, StartOptions>> = {
      stuck: { output: stuck, flags: AUDIT_TO_OUTPUT },
      full: { output: full, flags: AUDIT_TO_OUTPUT },
      "stuck pipe of the audit log": { flags: ["--audit-log", pipe] },
    };
    for (const [name, options] of Object.entries(cases)) {
      const node = await start(context, join(directory, name), options);
      await serves(node);
      node.signal("SIGTERM");
      assert.equal((await node.ends(STOP_LIMIT_MS)).code, 0, name);
    }
  } finally {
    for (const descriptor of [filler, stuck, full]) closeSync(descriptor);
  }
});

for (const kind of ["socket", "file"] as const) {
  test(`the audit log and the node's log share a standard output that is a ${kind}`, async (context) => {
    const directory = temporaryDirectory(context);
    const file = join(directory, "output");
    const descriptor = openSync(file, "w");
    context.after(() => closeSync(descriptor));
    // Like systemd, Node.js gives a child a socket, which cannot be opened by its name.
    const own = kind === "file" ? { output: descriptor } : {};
    const node = await start(context, join(directory, "data"), { ...own, flags: AUDIT_TO_OUTPUT });
    await serves(node);
    node.signal("SIGTERM");
    const { code, output } = await node.ends(STOP_LIMIT_MS);
    const text = kind === "file" ? readFileSync(file, "utf8") : output;
    assert.equal(code, 0, text);
    assert.match(text, /^\{"time":.*"keys":\["a"\],"outcome":"ok"/mu);
    assert.match(text, /^\{"level":.*"message":"stopped"\}$/mu);
  });
}

test("SIGHUP from logrotate or a closed terminal behind nohup stops nothing", async (context) => {
  const node = await start(context, join(temporaryDirectory(context), "data"));
  await serves(node);
  node.signal("SIGHUP");
  await serves(node);
  node.signal("SIGTERM");
  const { code, output } = await node.ends(STOP_LIMIT_MS);
  assert.equal(code, 0, output);
  assert.doesNotMatch(output, /SIGHUP/u);
});

test("idle connections never take the descriptors that the log needs", async (context) => {
  const node = await start(context, join(temporaryDirectory(context), "data"), {
    openFiles: 96,
    flags: ["--segment-bytes", "64KiB", "--snapshot-every-entries", "50"],
  });
  await serves(node);
  const [host = "", port = ""] = node.client.split(":");
  const idle = Array.from({ length: 200 }, () => connect(Number(port), host));
  for (const socket of idle) socket.on("error", () => {});
  context.after(() => {
    for (const socket of idle) socket.destroy();
  });
  // The first connections are accepted. They are closed to make room for writes.
  await Promise.all(idle.slice(0, 10).map((socket) => once(socket, "connect")));
  for (const socket of idle.slice(0, 10)) socket.destroy();
  for (let count = 0; count < 150; count += 1) await serves(node);
  node.signal("SIGTERM");
  const { code, output } = await node.ends(STOP_LIMIT_MS);
  assert.equal(code, 0, output);
  assert.match(output, /because of the limit on open files/u);
  assert.doesNotMatch(output, /EMFILE/u);
});
