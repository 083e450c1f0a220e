/**
 * The rules for imports, as ARCHITECTURE.md states them under "Folders". Production code must not
 * import test support, and every production file must be reachable from an entry.
 */
import { posix } from "node:path";
import { codeOf, importsOf } from "./scan.ts";

export interface SourceFile {
  /** The path from the project's root, with `/`. */
  readonly path: string;
  readonly text: string;
}

export interface Violation {
  readonly path: string;
  /** 0 if the violation concerns the whole file. */
  readonly line: number;
  readonly message: string;
}

interface FolderRule {
  /** The files of other folders that may be imported. */
  readonly doors: readonly string[];
  readonly packages: readonly string[];
  /** The `node:` modules that may be imported, or "all". */
  readonly node: readonly string[] | "all";
}

interface Extra {
  readonly doors: readonly string[];
  readonly node: readonly string[];
}

/** The folders of server/ from the lowest layer up. Each may import those before it. */
const ROOMS: readonly (readonly [name: string, packages: readonly string[]])[] = [
  ["server/platform", ["pino", "zod"]],
  ["server/kv", ["lmdb", "sorted-btree", "zod"]],
  ["server/replica", ["@hono/node-server", "hono", "zod"]],
  ["server/api", ["@hono/node-server", "hono", "prom-client", "zod"]],
  ["server/node", ["@aws-sdk/client-s3", "hono", "zod"]],
];

/** The files of server/kv and server/replica that the layers above them may import. */
const ROOM_DOORS: readonly string[] = [
  "server/kv/index.ts",
  "server/kv/utf8.ts",
  // The bundle of `raft-kv/peer` needs these, and would get the whole store with index.ts.
  "server/kv/2-commands/results/result-codec.ts",
  "server/kv/1-store/bytes/format.ts",
  "server/replica/index.ts",
  "server/replica/outcome.ts",
  "server/replica/peer/index.ts",
];

function serverRules(): readonly (readonly [string, FolderRule])[] {
  const doors = [
    "raft/index.ts",
    "storage/index.ts",
    "clients/contract.ts",
    "clients/contract/access-contract.ts",
    "clients/contract/change-contract.ts",
    "clients/contract/client-contract.ts",
    "clients/contract/element-deadline.ts",
    "clients/contract/findings.ts",
    "clients/contract/index-contract.ts",
    "clients/contract/insight-contract.ts",
    "clients/contract/member-contract.ts",
    "clients/contract/queue-contract.ts",
  ];
  return ROOMS.map(([name, packages]) => [name, { doors, packages, node: "all" }]);
}

const FOLDERS: ReadonlyMap<string, FolderRule> = new Map<string, FolderRule>([
  ["raft", { doors: [], packages: [], node: [] }],
  [
    "storage",
    {
      doors: ["raft/index.ts"],
      packages: ["proper-lockfile"],
      node: [
        "node:fs",
        "node:path",
        "node:zlib",
        "node:net",
        "node:os",
        "node:crypto",
        "node:child_process",
        "node:worker_threads",
      ],
    },
  ],
  ...serverRules(),
  ["clients", { doors: [], packages: [], node: [] }],
  // Web pages, which run in a browser.
  ["ui", { doors: ["raft/index.ts", "clients/contract.ts"], packages: ["preact"], node: [] }],
  [
    "loadtest",
    {
      doors: ["clients/index.ts", "clients/contract.ts"],
      packages: ["autocannon", "ioredis", "hono", "@hono/node-server", "zod"],
      node: "all",
    },
  ],
]);

/** Returns additional imports that a few files may have. */
function extraFor(path: string): Extra {
  const doors = doorsBesides(path);
  if (path === "clients/tls.ts") {
    return { doors, node: ["node:http", "node:https", "node:stream/consumers", "node:tls"] };
  }
  // The client library runs in browsers, but its command line does not.
  const node = isClientCommandLine(path)
    ? [
        "node:crypto",
        "node:util",
        "node:readline",
        "node:fs",
        "node:fs/promises",
        "node:os",
        "node:path",
        "node:v8",
      ]
    : [];
  return { doors, node };
}

function doorsBesides(path: string): readonly string[] {
  // The server's command line starts the client's commands.
  if (path === "server/node/main.ts") return ["clients/index.ts", "clients/cli/cli.ts"];
  // Misspelled options get the same suggestions as those of the command line.
  if (path === "loadtest/options.ts" || path === "server/node/settings/options.ts") {
    return ["clients/encoding/nearest.ts"];
  }
  // The dashboard reads and shows JSON, bytes and events exactly as the command line does.
  if (path === "ui/dashboard/api.ts") return ["clients/encoding/json-text.ts"];
  if (path === "ui/dashboard/bytes.ts") {
    return ["clients/encoding/bytes.ts", "clients/encoding/escapes.ts"];
  }
  if (path === "ui/dashboard/watch.ts") return ["clients/encoding/server-events.ts"];
  // RESTORE reads the same format as an import.
  if (path.startsWith("server/api/resp/dump/")) return ["clients/rdb/index.ts"];
  // Programs use an embedded store through the client, and get its checks of what they give.
  if (!path.startsWith("server/node/embed/")) return [];
  const checks = ["option-check.ts", "json-value.ts", "any-value.ts"];
  return ["clients/index.ts", ...checks.map((name) => `clients/encoding/${name}`)];
}

function isClientCommandLine(path: string): boolean {
  return path.startsWith("clients/cli/");
}

/** The files that users of the package import. Their exports need no use in this project. */
export const LIBRARY: readonly string[] = [
  "clients/index.ts",
  "clients/tls.ts",
  "server/node/embed/memory/memory.ts",
  "server/node/embed/node/create-node.ts",
  "server/node/embed/peer/open-peer.ts",
  "server/node/embed/replica/create-replica.ts",
];

export const ENTRIES: readonly string[] = [
  "server/node/main.ts",
  // scripts/build.mjs generates a file from this one.
  "server/api/http/openapi/document.ts",
  "ui/api/page.ts",
  "ui/dashboard/page.ts",
  "ui/playground/page.ts",
  ...LIBRARY,
  "server/kv/1-store/engines/index.ts",
  "loadtest/main.ts",
  "loadtest/probes/loop-probe.ts",
  "loadtest/probes/slow-disk.ts",
];

export function topFolder(path: string): string {
  return path.split("/")[0] ?? "";
}

/** Returns the folder whose rule applies, which is a subfolder in server/. */
function folderOf(path: string): string {
  const [top = "", room] = path.split("/");
  return top === "server" ? `${top}/${room}` : top;
}

export function isTestSupport(path: string): boolean {
  return path.startsWith("test/") || path.includes("/testing/") || path.endsWith(".test.ts");
}

export function importViolations(files: readonly SourceFile[]): readonly Violation[] {
  return files.flatMap((file) => {
    if (topFolder(file.path) === "test") return [];
    return importsOf(file.text, codeOf(file.text)).flatMap(({ specifier, line, isFileName }) => {
      const problem = isFileName
        ? fileNameProblem(file.path, specifier)
        : importProblem(file.path, specifier);
      return problem === undefined ? [] : [{ path: file.path, line, message: problem }];
    });
  });
}

function fileNameProblem(path: string, name: string): string | undefined {
  const target = resolve(path, name);
  if (isTestSupport(path) || !isTestSupport(target)) return undefined;
  return `production code loads the test support ${target}`;
}

export function resolve(path: string, specifier: string): string {
  return posix.normalize(posix.join(posix.dirname(path), specifier));
}

function importProblem(path: string, specifier: string): string | undefined {
  const folder = folderOf(path);
  const rule = FOLDERS.get(folder);
  if (rule === undefined) return `${folder}/ is not in the table of folders`;
  if (specifier.startsWith(".")) return relativeProblem(path, specifier, rule);
  if (specifier.startsWith("node:")) return nodeProblem(path, specifier, rule);
  const name = specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");
  if (rule.packages.includes(name)) return undefined;
  if (isTestSupport(path) && (name === "zod" || name === "hono")) return undefined;
  return `${folder}/ may not import the package ${name}`;
}

/** The playground shows the simulated cluster that tests of the core use. */
function isPlayed(path: string, target: string): boolean {
  return path.startsWith("ui/playground/") && target.startsWith("raft/testing/");
}

function relativeProblem(path: string, specifier: string, rule: FolderRule): string | undefined {
  const target = resolve(path, specifier);
  if (isPlayed(path, target)) return undefined;
  if (!isTestSupport(path) && isTestSupport(target)) {
    return `production code loads the test support ${target}`;
  }
  if (topFolder(target) === topFolder(path)) return roomProblem(path, target);
  const doors = [...rule.doors, ...extraFor(path).doors];
  if (doors.includes(target)) return undefined;
  const isSupportOfNeighbour =
    isTestSupport(path) &&
    target.includes("/testing/") &&
    rule.doors.some((door) => topFolder(door) === topFolder(target));
  if (isSupportOfNeighbour) return undefined;
  return `${folderOf(path)}/ may not reach into ${target}`;
}

function roomProblem(path: string, target: string): string | undefined {
  const heightOf = (file: string) => ROOMS.findIndex(([name]) => name === folderOf(file));
  const from = folderOf(path);
  const to = folderOf(target);
  if (isTestSupport(path) || from === to) return undefined;
  if (heightOf(target) > heightOf(path)) {
    return `${from}/ may not import ${target}, which stands above it`;
  }
  // server/node assembles the parts, and its small commands must not load whole folders.
  const isOpen = from === "server/node" || to === "server/platform" || ROOM_DOORS.includes(target);
  return isOpen ? undefined : `${from}/ may not reach into ${target}`;
}

function nodeProblem(path: string, specifier: string, rule: FolderRule): string | undefined {
  if (isTestSupport(path) || rule.node === "all" || rule.node.includes(specifier)) return undefined;
  if (extraFor(path).node.includes(specifier)) return undefined;
  return `${folderOf(path)}/ may not import ${specifier}`;
}

/** Checks that the client library only loads files that can run in a browser. */
export function browserViolations(files: readonly SourceFile[]): readonly Violation[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  return [...reachable(byPath, ["clients/index.ts"])].filter(isClientCommandLine).map((path) => ({
    path,
    line: 0,
    message: "the client library leads to the command line",
  }));
}

/** Finds production files that no entry imports, and test support that no test imports. */
export function deadFiles(
  files: readonly SourceFile[],
  entries: readonly string[],
): readonly Violation[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  const missing = entries.filter((entry) => !byPath.has(entry));
  const tests = files.map(({ path }) => path).filter((path) => path.endsWith(".test.ts"));
  const alive = reachable(byPath, entries);
  const inTests = reachable(byPath, tests);
  return [
    ...missing.map((path) => ({ path, line: 0, message: "the entry does not exist" })),
    ...files
      .filter(({ path }) => topFolder(path) !== "test" && !path.endsWith(".test.ts"))
      .filter(({ path }) => !(isTestSupport(path) ? inTests : alive).has(path))
      .filter(({ path, text }) => !(isTestSupport(path) && text.startsWith("#!")))
      .map(({ path }) => ({ path, line: 0, message: "nothing leads to this file" })),
  ];
}

function reachable(
  files: ReadonlyMap<string, SourceFile>,
  entries: readonly string[],
): ReadonlySet<string> {
  const seen = new Set<string>();
  const pending = [...entries];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    const file = files.get(path);
    if (file === undefined || seen.has(path)) continue;
    seen.add(path);
    for (const { specifier } of importsOf(file.text, codeOf(file.text))) {
      if (specifier.startsWith(".")) pending.push(resolve(path, specifier));
    }
  }
  return seen;
}
