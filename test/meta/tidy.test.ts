import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { unusedExports } from "./tidy/exports.ts";
import {
  browserViolations,
  deadFiles,
  ENTRIES,
  importViolations,
  type SourceFile,
  type Violation,
} from "./tidy/layout.ts";
import { levelComparisons } from "./tidy/levels.ts";
import { packedLines } from "./tidy/packed.ts";
import { codeOf, functionsOf, importsOf } from "./tidy/scan.ts";
import { crowdedFolders, folderCircles, largeCircles, upwardImports } from "./tidy/structure.ts";
import { markdownViolations, styleViolations } from "./tidy/style.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SKIPPED = new Set(["node_modules", "dist", "data", "coverage", ".git"]);

function read(suffix: string, directory = ""): readonly SourceFile[] {
  return readdirSync(join(ROOT, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(directory, entry.name);
    if (entry.isDirectory()) return SKIPPED.has(entry.name) ? [] : read(suffix, path);
    if (!entry.name.endsWith(suffix)) return [];
    return [{ path, text: readFileSync(join(ROOT, path), "utf8") }];
  });
}

function report(violations: readonly Violation[]): string {
  return violations.map(({ path, line, message }) => `${path}:${line}: ${message}`).join("\n");
}

const sources = read(".ts");

/** Reports the whole list, because an equality assertion would truncate it. */
function assertNone(violations: readonly Violation[]): void {
  if (violations.length > 0) assert.fail(`${violations.length} violations\n${report(violations)}`);
}

describe("this project", () => {
  test("every folder imports only what the table of folders allows", () => {
    assertNone(importViolations(sources));
  });

  test("no layer of server/kv imports a higher one", () => {
    assertNone(upwardImports(sources));
  });

  test("import circles and the folders of server/ stay small", () => {
    assertNone([...largeCircles(sources), ...folderCircles(sources), ...crowdedFolders(sources)]);
  });

  test("no line is packed against the formatter", () => {
    assertNone(packedLines(sources));
  });

  test("only the table of features compares a feature level with a number", () => {
    assertNone(levelComparisons(sources));
  });

  test("every production file is reached from an entry, and test support from a test", () => {
    assertNone(deadFiles(sources, ENTRIES));
  });

  test("the client library leads to nothing that needs Node", () => {
    assertNone(browserViolations(sources));
  });

  test("every export is used by somebody", () => {
    assertNone(unusedExports(sources));
  });

  test("lines and the functions of tests keep their bounds, and contain nothing banned", () => {
    assertNone(styleViolations(sources));
  });

  test("every document has one title", () => {
    assertNone(markdownViolations(read(".md")));
  });

  test("raft/ compiles without any ambient type: no process, no timers, no Buffer", () => {
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    const args = [compiler, "-p", join(ROOT, "raft", "tsconfig.json"), "--pretty", "false"];
    try {
      execFileSync(process.execPath, args, { encoding: "utf8", stdio: "pipe" });
    } catch (error) {
      assert.fail(
        error instanceof Error && "stdout" in error ? String(error.stdout) : "tsc failed",
      );
    }
  });
});

function imports(path: string, ...lines: readonly string[]): string {
  return report(importViolations([{ path, text: lines.join("\n") }]));
}

describe("the layout rule", () => {
  const planted: readonly (readonly [string, string, string])[] = [
    ["raft/a.ts", "node:fs", "raft/ may not import node:fs"],
    ["raft/a.ts", "zod", "raft/ may not import the package zod"],
    ["raft/a.ts", "../storage/index.ts", "raft/ may not reach into storage/index.ts"],
    ["storage/a.ts", "../raft/log.ts", "storage/ may not reach into raft/log.ts"],
    ["storage/a.ts", "node:http", "storage/ may not import node:http"],
    ["storage/a.ts", "hono", "storage/ may not import the package hono"],
    ["server/kv/a.ts", "../../raft/node.ts", "server/kv/ may not reach into raft/node.ts"],
    [
      "server/api/a.ts",
      "../../clients/index.ts",
      "server/api/ may not reach into clients/index.ts",
    ],
    ["server/api/a.ts", "autocannon", "server/api/ may not import the package autocannon"],
    ["server/kv/a.ts", "hono", "server/kv/ may not import the package hono"],
    [
      "server/kv/a.ts",
      "../api/b.ts",
      "server/kv/ may not import server/api/b.ts, which stands above it",
    ],
    ["server/api/a.ts", "../kv/b.ts", "server/api/ may not reach into server/kv/b.ts"],
    ["server/replica/a.ts", "../kv/b.ts", "server/replica/ may not reach into server/kv/b.ts"],
    ["server/api/a.ts", "../replica/b.ts", "server/api/ may not reach into server/replica/b.ts"],
    ["server/a.ts", "zod", "server/a.ts/ is not in the table of folders"],
    ["clients/a.ts", "../raft/index.ts", "clients/ may not reach into raft/index.ts"],
    ["clients/a.ts", "node:util", "clients/ may not import node:util"],
    ["loadtest/a.ts", "../server/config.ts", "loadtest/ may not reach into server/config.ts"],
    ["raft/a.ts", "./testing/b.ts", "production code loads the test support raft/testing/b.ts"],
    ["raft/a.ts", "./b.test.ts", "production code loads the test support raft/b.test.ts"],
    ["raft/testing/a.ts", "../../storage/index.ts", "raft/ may not reach into storage/index.ts"],
    ["clients/index.ts", "node:util", "clients/ may not import node:util"],
    ["misc/a.ts", "node:fs", "misc/ is not in the table of folders"],
  ];

  for (const [path, specifier, expected] of planted) {
    test(`${path} is refused ${specifier}`, () => {
      assert.equal(imports(path, `import { x } from "${specifier}";`), `${path}:1: ${expected}`);
    });
  }

  test("every way of loading a file is seen, on whichever line it stands", () => {
    const text = [
      'import "node:fs";',
      "import {",
      "  a,",
      '} from "node:os";',
      'export type { b } from "node:net";',
      'const c = await import("node:dns");',
      'const d: import("node:tls").Socket = e;',
      'export * from "node:vm";',
    ];
    const found = importViolations([{ path: "raft/a.ts", text: text.join("\n") }]);
    assert.deepEqual(
      found.map(({ line }) => line),
      [1, 4, 5, 6, 7, 8],
    );
  });

  test("what only looks like an import is left alone", () => {
    const text = [
      '// import { a } from "node:fs";',
      "const b = 'import \"node:fs\"';",
      'const c = `from "node:os"`;',
      'const d = /from "node:os"/u;',
    ];
    assert.equal(imports("raft/a.ts", ...text), "");
  });

  test("what the table allows is allowed", () => {
    const allowed: readonly (readonly [string, string])[] = [
      ["raft/a.ts", "./log.ts"],
      ["raft/a.test.ts", "node:test"],
      ["storage/a.ts", "../raft/index.ts"],
      ["storage/a.ts", "node:zlib"],
      ["server/api/http/a.ts", "hono/http-exception"],
      ["server/api/http/a.ts", "../../../clients/contract.ts"],
      ["server/api/http/a.ts", "../../kv/index.ts"],
      ["server/api/a.ts", "../platform/clock.ts"],
      ["server/node/a.ts", "../kv/5-machine/snapshot/archive.ts"],
      ["server/kv/testing/a.ts", "../../../storage/testing/memory-file-system.ts"],
      ["server/node/main.ts", "../../clients/index.ts"],
      ["loadtest/a.ts", "../clients/index.ts"],
      ["test/a.ts", "../raft/node.ts"],
    ];
    for (const [path, specifier] of allowed) {
      assert.equal(imports(path, `import { x } from "${specifier}";`), "");
    }
  });
});

describe("the rules of structure", () => {
  const upward = (path: string, text: string) => report(upwardImports([{ path, text }]));

  test("a layer of server/kv imports neither values nor types from above", () => {
    const path = "server/kv/2-commands/a.ts";
    assert.match(upward(path, 'import { b } from "../3-execution/b.ts";'), /higher layer/u);
    assert.match(upward(path, 'import type { B } from "../5-machine/c/b.ts";'), /higher layer/u);
    assert.match(upward(path, 'import type { B } from "../index.ts";'), /higher layer/u);
    assert.equal(upward(path, 'import { b } from "../1-store/b.ts";'), "");
    assert.equal(upward(path, 'import { b } from "./c/b.ts";'), "");
  });

  test("a file of server/kv must be in a layer", () => {
    assert.match(upward("server/kv/a.ts", ""), /in no layer/u);
    assert.match(upward("server/kv/other/a.ts", ""), /in no layer/u);
  });

  const ring = (size: number): readonly SourceFile[] =>
    Array.from({ length: size }, (_, at) => ({
      path: `server/api/${at}.ts`,
      text: `import type { A } from "./${(at + 1) % size}.ts";`,
    }));

  test("an import circle may have 12 files", () => {
    assert.equal(report(largeCircles(ring(12))), "");
    assert.match(report(largeCircles(ring(13))), /an import circle of 13 files/u);
    assert.equal(report(largeCircles(ring(30).slice(1))), "");
  });

  test("an import circle may have 3 folders, even if no file is in a circle", () => {
    const folders = (size: number): readonly SourceFile[] =>
      Array.from({ length: size }, (_, at) => ({
        path: `server/kv/3-execution/${at}/a.ts`,
        text: `import type { B } from "../${(at + 1) % size}/b.ts";`,
      }));
    assert.equal(report(folderCircles(folders(3))), "");
    assert.match(report(folderCircles(folders(4))), /more than 3 folders/u);
  });

  test("a folder of server/ may have 40 source files besides its tests", () => {
    const tests = { path: "server/api/a.test.ts", text: "" };
    assert.equal(report(crowdedFolders([...ring(40), tests])), "");
    assert.match(report(crowdedFolders(ring(41))), /^server\/api:0: 41 loose source files/u);
  });
});

describe("the search for packed lines", () => {
  const packed = (text: string) => report(packedLines([{ path: "a.ts", text }]));

  test("a literal that is only spread or destructured is found", () => {
    for (const text of [
      "const o = { ...{ a, b }, c };",
      "const o = {\n  c,\n  ...{ a: f(1), b: [2] },\n};",
      'f(...["-a", b]);',
      'const l = [...(["a", "b"] as const)];',
      "const [a, b] = [x, y];",
      "let [a, { b }] = [\n  x[0],\n  y,\n];",
      "const [a, b]: [number[], string] = [[], y];",
      "const [a, b] = [x, y] as const;",
      "for (let [a, b] = [0, 1]; a < b; a += 1) f();",
    ]) {
      assert.match(packed(text), /a literal is/u, text);
    }
  });

  test("spreads and destructurings that compute something are left alone", () => {
    for (const text of [
      "const l = [...[a, b].map(f), ...c];",
      "const o = { ...(isSet ? { a } : {}), ...(isSet && { b }) };",
      "const [a, b] = [x, y].map(f);",
      "const [a] = f();\nconst b = [c];",
      "[a, b] = [b, a];",
      "const [file, ...words] = [...command, ...ports];",
      "const l = [...([a, b] as const).map(f)];",
      "for (const [a, b] of [x, y]) c[a] = [b];",
      'const text = "...{ a, b }";',
    ]) {
      assert.equal(packed(text), "", text);
    }
  });
});

describe("the search for comparisons with a level", () => {
  const NEGOTIATING = "server/replica/members/feature-levels.ts";
  const compared = (text: string, path = "server/api/a.ts") =>
    report(levelComparisons([{ path, text }]));

  test("a comparison with a number or a constant is found in every file but the table", () => {
    for (const text of [
      "if (reader.featureLevel >= 8) f();",
      "const a = 8 <= this.#state.featureLevel;",
      "const a = level < LONG_KEYS;",
      "const a = LEVEL_8 > b;",
      "const a = b.featureLevel === 7;",
      "const a = (b?.featureLevel ?? 0) >= 8;",
      "const a = this.#featureLevel() !== 7;",
      "const a =\n  clusterLevel >\n  7;",
      "const a = featureLevel - 7 > 0;",
      "switch (reader.featureLevel) {}",
      "const a = [7, 8].includes(reader.featureLevel);",
      "const a = LIMITS[reader.featureLevel];",
    ]) {
      assert.match(compared(text), /a level is compared/u, text);
      assert.match(compared(text, NEGOTIATING), /a level is compared/u, text);
      assert.equal(compared(text, "server/platform/features.ts"), "", text);
      assert.equal(compared(text, "server/api/a.test.ts"), "", text);
    }
  });

  test("only the files that negotiate may compare two levels, or a level with 0", () => {
    for (const text of [
      "if (common > machine.featureLevel) f();",
      "if (level <= known) f();",
      "const a = machine.featureLevel === 0;",
      "const a = Math.min(own, peer.featureLevel);",
    ]) {
      assert.match(compared(text), /a level is compared/u, text);
      assert.equal(compared(text, NEGOTIATING), "", text);
    }
  });

  test("a level cannot escape under another name", () => {
    for (const text of [
      "const at = gateway.reader.featureLevel;",
      "this.#version = summary?.featureLevel ?? 0;",
      "const { revision, featureLevel: at } = reader;",
      "function f({ featureLevel: at }: Reader) {}",
    ]) {
      assert.match(compared(text), /a level gets a name/u, text);
    }
  });

  test("features, levels that are passed on, and the levels of log lines are left alone", () => {
    for (const text of [
      "if (featuresAt(reader.featureLevel).hasLongKeys && a < 8) f();",
      "const level = reader.featureLevel;",
      "const a = { featureLevel: own, b };",
      "const a = (level: number) => level;",
      'const a = line.level === "info" || "warn" !== level;',
      "const a = now - this.#levelMs > 5;",
      "// featureLevel >= 8",
    ]) {
      assert.equal(compared(text), "", text);
    }
  });
});

describe("the client library", () => {
  test("may not lead to the command line, however far round", () => {
    const files = [
      { path: "clients/index.ts", text: 'export { a } from "./a.ts";' },
      { path: "clients/a.ts", text: 'import type { B } from "./cli/b.ts";' },
      { path: "clients/cli/b.ts", text: "" },
    ];
    assert.match(report(browserViolations(files)), /^clients\/cli\/b\.ts:0: the client library/u);
  });
});

describe("the search for dead files", () => {
  test("follows imports, types and doors, and names what is left", () => {
    const files = [
      { path: "server/node/main.ts", text: 'import { a } from "./a.ts";' },
      { path: "server/node/a.ts", text: 'export type * from "../../raft/index.ts";' },
      { path: "raft/index.ts", text: "" },
      { path: "raft/dead.ts", text: 'import "./only-by-the-dead.ts";' },
      { path: "raft/only-by-the-dead.ts", text: "" },
      { path: "raft/testing/used.ts", text: "" },
      { path: "raft/testing/unused.ts", text: "" },
      { path: "raft/a.test.ts", text: 'import "./testing/used.ts";' },
    ];
    assert.deepEqual(
      deadFiles(files, ["server/node/main.ts", "clients/index.ts"]).map(({ path }) => path),
      ["clients/index.ts", "raft/dead.ts", "raft/only-by-the-dead.ts", "raft/testing/unused.ts"],
    );
  });
});

describe("the search for unused exports", () => {
  test("names what no other file names, and types that serve nothing in their own", () => {
    const files = [
      { path: "raft/a.ts", text: "export const used = 1;\nexport const alone = used;" },
      { path: "raft/b.ts", text: "export type Own = 1;\nexport function f(own: Own) {}" },
      { path: "raft/c.ts", text: 'import { used } from "./a.ts"; // alone\nexport type Idle = 1;' },
      { path: "raft/index.ts", text: 'export { f } from "./b.ts";' },
      { path: "raft/a.test.ts", text: "export const inTests = 1;" },
    ];
    assert.deepEqual(
      unusedExports(files).map(({ path, message }) => `${path} ${message.split(" ").at(-1)}`),
      ["raft/a.ts alone", "raft/b.ts f", "raft/c.ts Idle"],
    );
  });
});

function style(path: string, ...lines: readonly string[]): string {
  const text = ["/** A file. */", ...lines, ""].join("\n");
  return report(styleViolations([{ path, text }]));
}

describe("the rules of style", () => {
  test("raft/ is synchronous", () => {
    for (const code of ["async function f() {}", "const a = await b;"]) {
      assert.match(style("raft/a.ts", code), /^raft\/a\.ts:2: /u, code);
      assert.equal(style("raft/a.test.ts", code), "", code);
    }
    assert.equal(style("raft/a.ts", "const a = entry.async; // await"), "");
  });

  test("a date may format a time, but tells the time in a few places only", () => {
    const code = "const at = new Date();";
    assert.match(style("storage/log/wal.ts", code), /Clock port/u);
    assert.equal(style("clients/a.ts", "const text = new Date(time).toISOString();"), "");
    for (const path of ["server/node/dev/a.ts", "loadtest/a.ts", "test/a.ts"]) {
      assert.equal(style(path, code), "");
    }
  });

  test("a Redis command declares no generator within a function", () => {
    const path = "server/api/resp/a.ts";
    assert.match(style(path, "  return function* answer() {};"), /new prototype/u);
    assert.match(style(path, "    *then(results) {},"), /new prototype/u);
    assert.equal(style(path, "export function* answer() {}", "  *method() {}"), "");
  });

  test("sloppy things are named: a sort without an order, unfinished work", () => {
    const mark = ["TO", "DO"].join("");
    assert.match(style("server/a.ts", "quorum.sort();"), /10 before 9/u);
    assert.match(style("server/a.ts", `// ${mark}: later`), /finish it/u);
  });

  test("lines have a bound", () => {
    assert.match(style("server/a.ts", `const ${"a".repeat(100)} = 1;`), /:2: wider than 100/u);
    assert.match(style("server/a.ts", `// ${"a".repeat(98)}`), /:2: wider than 100/u);
    assert.match(style("server/a.ts", `/** "${"a".repeat(98)}" */`), /:2: wider than 100/u);
    assert.equal(style("server/a.ts", `const sentence = "${"a b ".repeat(30)}";`), "");
  });

  test("a file opens by saying what it owns", () => {
    const files = [{ path: "server/a.ts", text: "const a = 1;\n" }];
    assert.match(report(styleViolations(files)), /opens by saying/u);
  });

  test("a document has one title, and code in it does not count", () => {
    const check = (text: string) => report(markdownViolations([{ path: "A.md", text }]));
    assert.equal(check("# A\n\n## B\n\n```sh\n# comment\n```\n"), "");
    assert.match(check("# A\n\n# B\n"), /2 titles/u);
    assert.match(check("no title\n"), /0 titles/u);
  });
});

describe("the measure of functions in tests", () => {
  const body = (count: number) => Array.from({ length: count }, () => "    a();");
  const forms: readonly (readonly [string, string])[] = [
    ["  function f(): void {", "  }"],
    ["  export async function f<A, B>(a: A): Promise<B> {", "  }"],
    ["  const f = (a: number): void => {", "  };"],
    ["  #step(message: Message): void {", "  }"],
    ["  async step(): Promise<{ readonly a: number }> {", "  }"],
    ["  static open(path: string): Wal {", "  }"],
    ["  constructor(a: number) {", "  }"],
    ["  get term(): number {", "  }"],
    ["  list.forEach((item) => {", "  });"],
    ["  step(\n    message: Message,\n  ): void {", "  }"],
  ];

  test("every form of a function is measured, signature and closing line included", () => {
    for (const [open, close] of forms) {
      const fits = style("test/a.ts", "class A {", open, ...body(66), close, "}");
      assert.equal(fits, "", open);
      const long = style("test/a.ts", "class A {", open, ...body(70), close, "}");
      assert.match(long, /^test\/a\.ts:3: a function of 7\d lines, more than 70$/u, open);
    }
  });

  test("classes, blocks, objects and long conditions are no functions", () => {
    for (const open of [
      "class A {",
      "interface B {",
      "  if (a) {",
      "  } else if (b(c)) {",
      "  for (const a of b()) {",
      "  switch (kind(a)) {",
      "  const table = {",
      "  if (\n    a &&\n    b\n  ) {",
      "  while (next()) {",
    ]) {
      assert.equal(style("test/a.ts", open, ...body(90), "  }", "}"), "", open);
    }
  });

  test("in a suite, only the lines outside its tests count", () => {
    const inner = ['  test("a", () => {', ...body(60), "  });"];
    const suite = ['describe("all", () => {', ...inner, ...inner, ...inner, "});"];
    assert.equal(style("server/a.test.ts", ...suite), "");
    const [outer] = functionsOf(suite.join("\n"));
    assert.deepEqual(outer, { firstLine: 1, lastLine: 188, ownLines: 2 });
  });
});

describe("the scanner", () => {
  test("blanks text and keeps code, line by line and column by column", () => {
    const text = [
      'const a = "say \\"hi\\" // no comment"; // a comment',
      "const b = `one $" + "{two + `three $" + "{four}`} five`;",
      "const c = /[/\"]'/u.test(d) / e;",
      "/* a",
      "   b */ const f = '\\\\';",
    ].join("\n");
    const code = codeOf(text);
    assert.equal(code.length, text.length);
    const words = code.match(/\w+/gu)?.join(" ");
    assert.equal(words, "const a const b two four const c u test d e const f");
  });

  test("reads what is imported from the text, not from the blanks", () => {
    const text =
      'import a from "./a.ts";\nexport { b } from "./b.ts";\nnew URL("c.mjs", import.meta.url);';
    assert.deepEqual(
      importsOf(text, codeOf(text)).map(({ specifier }) => specifier),
      ["./a.ts", "./b.ts", "./c.mjs"],
    );
  });
});
