/** Tests the result of `npm pack` as a user finds it after the installation in an empty folder. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { createContext, runInContext } from "node:vm";
import { build } from "esbuild";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { clientOf, PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { projectWithPackage } from "../support/installed-package.ts";
import { pageOf, snippetsOf, withoutTypes } from "../support/snippets.ts";

/** The globals of a web page that the client needs, in addition to the language itself. */
const PAGE_GLOBALS = {
  AbortController,
  AbortSignal,
  TextDecoder,
  TextEncoder,
  URL,
  atob,
  clearTimeout,
  fetch,
  performance,
  setTimeout,
};

describe("the package", () => {
  const { home, node, npx, dispose } = projectWithPackage();
  const installed = join(home, "node_modules", "raft-kv");
  after(dispose);

  test("brings the command and the client, and no other package", () => {
    const packages = readdirSync(join(home, "node_modules")).filter((name) => !/^\./.test(name));
    assert.deepEqual(packages, ["raft-kv"]);
    const folders = readdirSync(join(installed, "dist")).toSorted(byName);
    assert.deepEqual(folders, ["bin", "clients", "raft", "server"]);
    const files = readdirSync(installed, { recursive: true, encoding: "utf8" });
    assert.deepEqual(
      files.filter((name) => /\.map$|testing|\.test\./.test(name)),
      [],
    );
    const licenses = readFileSync(join(installed, "dist/bin/LICENSES.txt"), "utf8");
    assert.match(licenses, /^hono@\d/mu);
    assert.match(licenses, /^Copyright .* Lua\.org, PUC-Rio/mu);
    assert.ok(files.includes("dist/bin/raft-kv.cdx.json"));
  });

  test("its command and its client work without the packages of a checkout", async () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
    const command = join(installed, "dist/bin/raft-kv.cjs");
    assert.ok(node(command, "--version").includes(version));
    const program = `
      import { KvClient } from "raft-kv/client";
      const kv = new KvClient({ endpoints: process.argv[2] });
      await kv.put("a", "from the package");
      console.log((await kv.get("a")).value);
      await kv.close();`;
    writeFileSync(join(home, "program.js"), program);
    await withCluster({ nodes: 1, flags: [] }, async ({ endpoints }) => {
      assert.equal(node("program.js", endpoints.join()), "from the package\n");
      assert.equal(node(command, "get", "a", "-e", endpoints.join()), "from the package\n");
    });
  });

  test("`npx raft-kv dev` starts a cluster, and Ctrl-C ends it", async () => {
    const [peer, client, redis] = await freePorts(3);
    const cluster = `1=127.0.0.1:${peer}/127.0.0.1:${client}`;
    const flags = ["--data", join(home, "dev"), "--", "--redis-listen", `127.0.0.1:${redis}`];
    const running = npx("raft-kv", "dev", "--cluster", cluster, ...flags);
    const url = `http://127.0.0.1:${client}`;
    try {
      await until({ what: "the cluster takes writes", limitMs: PATIENCE_MS }, async () => {
        assert.equal(running.exitCode, null);
        const greeting = { method: "PUT", body: "hello" };
        const answer = await fetch(`${url}/v1/kv/greeting`, greeting).catch(() => undefined);
        return answer?.ok || undefined;
      });
    } finally {
      const ended = once(running, "exit", { signal: AbortSignal.timeout(PATIENCE_MS) });
      process.kill(-(running.pid ?? assert.fail()), "SIGINT");
      await ended;
    }
    await assert.rejects(fetch(`${url}/livez`));
  });

  test("docs/install.md makes a project in which the worker of queues.md retries", async (t) => {
    const { block } = pageOf("docs/queues.md");
    const mailer = join(home, "mailer");
    const type = (text: string, cwd: string, more = {}): string => {
      const env = { ...process.env, npm_config_offline: "true", ...more };
      return execFileSync("sh", ["-ec", text], { cwd, env, encoding: "utf8", stdio: "pipe" });
    };
    const install = pageOf("docs/install.md");
    mkdirSync(mailer);
    type(install.inline("npm init"), mailer);
    type(install.block("npm pack --ignore-scripts").replaceAll("../app", mailer), ROOT);
    const { text, answer } =
      snippetsOf("docs/queues.md").find(({ language }) => language === "js") ?? assert.fail();
    await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
      const program = text.replace(/(?<=endpoints: )\[.*\]/u, JSON.stringify(cluster.endpoints));
      writeFileSync(join(mailer, "worker.mjs"), program);
      const worker = spawn(process.execPath, ["worker.mjs"], {
        cwd: mailer,
        stdio: ["ignore", "pipe", "inherit"],
      });
      t.after(() => worker.kill("SIGKILL"));
      let printed = "";
      worker.stdout.on("data", (chunk) => {
        printed += chunk;
      });
      const sent = { what: "the mail is sent", limitMs: PATIENCE_MS };
      await until(sent, async () => printed.includes("sent") || undefined);
      const ended = once(worker, "close", { signal: AbortSignal.timeout(PATIENCE_MS) });
      worker.kill("SIGINT");
      assert.deepEqual([await ended, printed], [[0, null], answer]);

      const kv = clientOf(cluster);
      const mails = kv.queue("mails", { maxDeliveries: 1 });
      await mails.add({ to: "bob" });
      await (await mails.work(() => Promise.reject(new Error("no such user")))).stop();
      const redrive = block("--redrive").replaceAll("raft-kv", install.inline(".bin/"));
      const shown = type(redrive, mailer, { RAFT_KV_ENDPOINTS: cluster.urlOf(1) });
      assert.match(shown, /no such user.*"bob".*\nmoved\t1\n$/u);
      await kv.close();
    });
  });

  test("all that docs/embedding.md and examples/ show does what it says", () => {
    const programs = join(home, "programs");
    mkdirSync(programs);
    // A program that adds a node to its web application has Hono installed.
    symlinkSync(join(ROOT, "node_modules", "hono"), join(home, "node_modules", "hono"));
    const run = (text: string): string => {
      rmSync(join(home, "data"), { recursive: true, force: true });
      writeFileSync(join(programs, "program.js"), text);
      return node(join("programs", "program.js"));
    };
    const snippets = snippetsOf("docs/embedding.md").filter(({ language }) => language === "ts");
    assert(snippets.length > 0);
    for (const { text, answer } of snippets) assert.equal(run(withoutTypes(text)), answer, text);
    const examples = readdirSync(join(ROOT, "examples")).filter((name) => name.endsWith(".js"));
    assert(examples.length > 0);
    for (const name of examples) {
      const text = readFileSync(join(ROOT, "examples", name), "utf8");
      const [, printed] = /^\/\* Prints:\n(.*)\*\/\n$/msu.exec(text) ?? [];
      assert.equal(run(text), printed, name);
    }
  });

  test("a node in a program knows its version, and brings the pages of one by itself", () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
    const program = `
      import { createNode } from "raft-kv/node";
      const settings = { peerListen: "127.0.0.1:0" };
      const node = createNode({ id: 1, data: "data/pages", settings });
      const page = await node.fetch(new Request("http://node/docs"));
      console.log((await node.kv.status()).version, page.status);
      await node.close();`;
    writeFileSync(join(home, "pages.js"), program);
    assert.equal(node("pages.js"), `${version} 200\n`);
  });

  test("`require` loads four entries, and errors match their classes in both formats", () => {
    const program = `
      const assert = require("node:assert/strict");
      const { isModuleNamespaceObject } = require("node:util/types");
      (async () => {
        for (const entry of ["", "/client", "/tls", "/memory", "/node"]) {
          const required = require("raft-kv" + entry);
          assert.ok(!isModuleNamespaceObject(required), entry);
          const imported = await import("raft-kv" + entry);
          assert.deepEqual(new Set(Object.keys(required)), new Set(Object.keys(imported)));
        }
        const formats = [require("raft-kv"), await import("raft-kv")];
        assert.ok(require("raft-kv/memory").openKv(":memory:") instanceof formats[0].KvClient);
        const names = Object.keys(formats[0]).filter((name) => name.endsWith("Error"));
        for (const [own, other] of [formats, formats.toReversed()]) {
          for (const thrown of names) {
            const error = new own[thrown]("1s", {}, {});
            for (const caught of names) {
              const matches = own[caught].prototype.isPrototypeOf(error);
              assert.equal(error instanceof other[caught], matches, thrown + " as " + caught);
            }
            class Derived extends own[thrown] {}
            assert.ok(new Derived("1s", {}, {}) instanceof Derived);
            assert.ok(!(error instanceof Derived) && !(null instanceof own[thrown]));
          }
        }
        console.log(names.includes("RefusedError"));
      })();`;
    writeFileSync(join(home, "formats.cjs"), program);
    const requiresModules = node("-p", "process.features.require_module").includes("true");
    const flags = requiresModules ? ["--no-experimental-require-module"] : [];
    assert.equal(node(...flags, "formats.cjs"), "true\n");
    const same =
      'import("raft-kv").then((m) => console.log(m.KvClient === require("raft-kv").KvClient))';
    writeFileSync(join(home, "same.cjs"), same);
    assert.equal(node("same.cjs"), `${requiresModules}\n`, "one class, where Node.js allows it");
  });

  test("a worker of one format obeys the errors of the other", () => {
    const program = `
      (async () => {
        const { DelayedError, UnrecoverableError } = require("raft-kv/client");
        const kv = (await import("raft-kv/memory")).openKv(":memory:");
        const errors = [new DelayedError("1h"), new UnrecoverableError("gone")];
        await kv.queue("q").addMany([0, 1]);
        await kv.queue("q").work(({ value }) => Promise.reject(errors[value]));
        await kv.advance(60_000);
        const { delayed, dead } = await kv.queue("q").counts();
        console.log(delayed, dead, (await kv.queue("q").list("delayed"))[0].deliveries);
        await kv.close();
      })();`;
    writeFileSync(join(home, "handler.cjs"), program);
    const requiresModules = node("-p", "process.features.require_module").includes("true");
    const flags = requiresModules ? ["--no-experimental-require-module"] : [];
    assert.equal(node(...flags, "handler.cjs"), "1 1 0\n");
  });

  test("`require` loads each entry while an import of it is under way", () => {
    for (const entry of ["client", "tls", "memory", "node"]) {
      const program = `
        const importing = import("./importing.mjs");
        const [required, imported] = await Promise.all([import("./requiring.cjs"), importing]);
        const { openKv } = await import("raft-kv/memory");
        await openKv(":memory:").put("a", "b");
        console.log(Object.keys(required.default).sort().join() === Object.keys(imported).join());`;
      writeFileSync(join(home, "importing.mjs"), `export * from "raft-kv/${entry}";`);
      writeFileSync(join(home, "requiring.cjs"), `module.exports = require("raft-kv/${entry}");`);
      writeFileSync(join(home, "racing.mjs"), program);
      assert.equal(node("racing.mjs"), "true\n", entry);
    }
  });

  test("no entry and no running node cuts a program's handler of a signal short", () => {
    const program = `
      import { createRequire } from "node:module";
      process.once("SIGTERM", () => setImmediate(async () => {
        await node.kv.put("stopped", "gracefully");
        console.log(process.eventNames().filter((name) => /^SIG(?!WINCH)/.test(String(name))));
        process.exit(0);
      }));
      for (const entry of ["memory", "node"]) createRequire(import.meta.url)("raft-kv/" + entry);
      for (const entry of ["memory", "replica", "peer"]) await import("raft-kv/" + entry);
      const { createNode } = await import("raft-kv/node");
      const settings = { peerListen: "127.0.0.1:0" };
      const node = createNode({ id: 1, data: "data/signals", settings });
      await node.ready();
      process.kill(process.pid, "SIGTERM");`;
    writeFileSync(join(home, "signals.js"), program);
    assert.equal(node("signals.js"), "[]\n");
    assert.ok(!readdirSync(join(home, "data/signals")).includes("lock"), "the exit frees the lock");
  });

  test("a program's bundle has a store and a node with scripts, in both formats", async () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
    const contents = `
      import { openKv } from "raft-kv/memory";
      import { createNode } from "raft-kv/node";
      (async () => {
        const settings = { peerListen: "127.0.0.1:0" };
        const node = createNode({ id: 1, data: process.argv[2], settings });
        const memory = openKv(":memory:");
        await node.ready();
        for (const [{ fetch }, kv] of [[memory, memory], [node, node.kv]]) {
          const body = JSON.stringify(["EVAL", "return redis.call('SET', 'a', 6 * 7)", 0]);
          await fetch(new Request("http://kv/v1/redis", { method: "POST", body }));
          console.log((await kv.get("a"))?.value, (await kv.status()).version);
        }
        await node.close();
      })();`;
    const stdin = { contents, resolveDir: home };
    for (const [format, name] of [["cjs", "a.cjs"] as const, ["esm", "a.mjs"] as const]) {
      // Two folders above the bundle is a package.json without a version.
      const outfile = join(home, "out", format, name);
      await build({ stdin, bundle: true, platform: "node", format, outfile });
      assert.equal(node(outfile, `data/${format}`), `42 ${version}\n`.repeat(2), format);
    }
  });

  test("a client has the same type in CommonJS and in ES modules", () => {
    const required = `
      import { openKv } from "raft-kv/memory";
      export { createNode } from "raft-kv/node";
      export { tlsFetch } from "raft-kv/tls";
      export const kv = openKv(":memory:");
      // @ts-expect-error
      kv.missing();`;
    const imported = `
      import type { KvClient } from "raft-kv";
      import { kv } from "./required.cjs";
      export const client: KvClient = kv;`;
    writeFileSync(join(home, "required.cts"), required);
    writeFileSync(join(home, "imported.mts"), imported);
    const options = "--noEmit --strict --module node16 --target es2022 --types";
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    node(compiler, ...options.split(" "), "", "imported.mts");
  });

  test("keeps what publint asks of packages", async () => {
    const { messages, pkg } = await publint({ pkgDir: installed, strict: true, pack: false });
    assert.deepEqual(
      messages.map((message) => formatMessage(message, pkg)),
      [],
    );
  });

  test("has types for all that it gives", () => {
    const program = `
      import { Hono } from "hono";
      import { type KvClient } from "raft-kv";
      import { openKv } from "raft-kv/memory";
      import { createNode } from "raft-kv/node";
      import { encodeEntries } from "raft-kv/peer";
      import { type Entry, RaftNode } from "raft-kv/raft";
      import { createReplica } from "raft-kv/replica";
      const kv: KvClient = openKv(":memory:");
      const entry = await kv.get<{ name: string }>("user");
      export const name: string | undefined = entry?.type === "json" ? entry.value.name : undefined;
      new Hono().route("/kv", createNode({ id: 1 }).app);
      const load = (_saved: number) => {};
      const machine = { apply: (by: number) => by + 1, save: () => 0, load };
      export const sum: Promise<number> = createReplica({ id: 1, machine }).call(1);
      export const entries: readonly Entry[] = encodeEntries([]);
      export const term = (node: RaftNode): number => node.term;`;
    writeFileSync(join(home, "programs", "typed.ts"), program);
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    const common = "--noEmit --strict --target es2022 --lib es2022,dom,dom.iterable --types";
    for (const resolution of ["--module nodenext", "--module esnext --moduleResolution bundler"]) {
      const options = `${resolution} ${common}`.split(" ");
      node(compiler, ...options, "", join("programs", "typed.ts"));
    }
  });

  test("its client works in a page", async () => {
    const whole = await build({
      stdin: { contents: 'export { KvClient } from "raft-kv/client";', resolveDir: home },
      bundle: true,
      minify: true,
      write: false,
      platform: "browser",
      format: "iife",
      globalName: "raftKv",
    });
    const script = whole.outputFiles.map(({ text }) => text).join();
    await withCluster({ nodes: 1, flags: [] }, async ({ endpoints }) => {
      const page = createContext({ ...PAGE_GLOBALS, endpoints });
      runInContext(script, page);
      const value = await runInContext(
        `(async () => {
          const kv = new raftKv.KvClient({ endpoints });
          await kv.put("a", "from a page");
          const { value } = await kv.get("a");
          await kv.close();
          return value;
        })()`,
        page,
      );
      assert.equal(value, "from a page");
    });
  });

  test("its types need nothing but the language and the web's", () => {
    mkdirSync(join(home, "typed"));
    const program = `
      import { KvClient } from "raft-kv/client";
      const kv = new KvClient({ endpoints: "127.0.0.1:8001" });
      const { revision } = await kv.put("a", "b");
      const swap = await kv.put("a", "c", { ifRevision: revision });
      if (!swap.ok) console.log(swap.omitted ?? swap.current?.value);
      export {};`;
    writeFileSync(join(home, "typed", "program.ts"), program);
    const options = "--noEmit --strict --module nodenext --target es2022 --lib es2022,dom --types";
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    node(compiler, ...options.split(" "), "", join("typed", "program.ts"));
  });
});

function byName(a: string, b: string): number {
  return a < b ? -1 : 1;
}
