/** Each example is an entry point of two small packages, which the compiler reads once. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { before, test } from "node:test";
import { changesBetween } from "./compare.ts";
import { readPackage } from "./read-package.ts";
import type { Declarations } from "./shapes.ts";

type Example = readonly [before: string, after: string, ...changes: readonly string[]];

const fn = (signature: string): string => `export declare function f${signature};`;
const type = (text: string): string => `export type T = ${text};`;
const klass = (body: string): string => `export declare class C { ${body} }`;
/** `export {}` keeps the other declarations of a file from being exported. */
const hidden = (text: string): string => `${text} export {};`;

const OTHER_FILE = "export interface Moved { a: string } export declare class K { a: string }";

const EXAMPLES: Readonly<Record<string, Example>> = {
  "A comment is no change": [fn("(): void"), `/** New. */ ${fn("(): void")}`],
  "A move to another file is no change": [
    "export interface Moved { a: string }",
    'export type { Moved } from "./other.js";',
  ],
  "A new name of a parameter or an internal type is no change": [
    hidden(`interface A { next?: A } ${fn("(a: A): void")}`),
    hidden(`interface B { next?: B } ${fn("(b: B): void")}`),
  ],
  "Another way to write a type is no change": [
    type("{ readonly a: 1 | 2; b: string }"),
    type('{ b: string } & Readonly<Omit<{ a: 2 | 1; c: 3 }, "c">>'),
  ],
  "A new export is no change": [type("1"), `${type("1")} ${fn("(): void")}`],
  "A new optional parameter is no change": [fn("(): void"), fn("(a?: string): void")],
  "A new optional field is no change": [type("{ a: 1 }"), type("{ a: 1; b?: 2 }")],
  "A new optional field in a member of a union is no change": [
    type('{ kind: "a"; n: 1 } | { kind: "b"; n: 1 }'),
    type('{ kind: "b"; n: 1; m?: 2 } | { kind: "a"; n: 1 }'),
  ],
  "A new optional parameter of a function that a callback gets is no change": [
    fn("(run: (done: () => void) => void): void"),
    fn("(run: (done: (error?: Error) => void) => void): void"),
  ],
  "A new type parameter with a default is no change": [fn("(): void"), fn("<A = 1>(): void")],
  "A new method of a class with private members is no change": [
    klass("#private; private a; b(): void"),
    klass("#private; b(): void; c(): void; static d(): void"),
  ],
  "A removed export is a change": [fn("(): void"), type("1"), "f: the value is no longer exported"],
  "A class that becomes a type is a change": [
    'export { K } from "./other.js";',
    'export type { K } from "./other.js";',
    "K: the value is no longer exported",
  ],
  "A new required parameter is a change": [
    fn("(): void"),
    fn("(a: 1): void"),
    "f: new parameter a",
  ],
  "A removed parameter is a change": [fn("(a?: 1): void"), fn("(): void"), "f: lost parameter a"],
  "A parameter that becomes required is a change": [
    fn("(a?: 1): void"),
    fn("(a: 1): void"),
    "f(a): a became required",
  ],
  "A new argument of a callback is a change": [
    fn("(run: (a: 1) => void): void"),
    fn("(run: (a: 1, b: 2) => void): void"),
    "f(run): new parameter b",
  ],
  "A new optional argument of a callback in the options is a change": [
    fn("(options: { on?(): void }): void"),
    fn("(options: { on?(a?: 1): void }): void"),
    "f(options).on: new parameter a of a callback",
  ],
  "A new optional argument of an exported function type is a change": [
    type("() => void"),
    type("(a?: 1) => void"),
    "T: new parameter a of a callback",
  ],
  "A new member of a union is a change": [type("1 | 2"), type("1 | 2 | 3"), "T: new member 3"],
  "A removed member of a union is a change": [
    type('{ kind: "a" } | { kind: "b" } | null'),
    type('{ kind: "b" } | null'),
    'T: lost member { kind: "a" }',
  ],
  "A new required field is a change": [type("{}"), type("{ a: 1 }"), "T: new required field a"],
  "A removed field is a change": [type("{ a?: 1; b: 2 }"), type("{ b: 2 }"), "T: lost field a"],
  "A field that becomes readonly is a change": [
    type("{ a: 1 }"),
    type("{ readonly a: 1 }"),
    'T.a: a has the modifier "readonly", not ""',
  ],
  "Each field with another type is a change": [
    type("{ a: string; b: string; [key: number]: string }"),
    type("{ a: number; b: number; [key: number]: number }"),
    "T.a: string became number",
    "T.b: string became number",
    "T.[number]: string became number",
  ],
  "A change deep within an internal generic type is a change": [
    hidden(`interface Box<A> { all: Box<A[]>; n: 1 } ${fn("(): Promise<[Box<1>]>")}`),
    hidden(`interface Box<A> { all: Box<A[]>; n: 2 } ${fn("(): Promise<[Box<1>]>")}`),
    "f().n: 1 became 2",
  ],
  "Another type argument is a change": [
    fn("(): Map<string, 1>"),
    fn("(): Map<string, 2>"),
    "f(): 1 became 2",
  ],
  "A change within a conditional or mapped type is a change": [
    "export type T<A> = A extends object ? { [K in keyof A]: 2 } : 3;",
    "export type T<A> = A extends object ? { [K in keyof A]: 4 } : 3;",
    "T: 2 became 4",
  ],
  "Another constraint is a change": [
    fn("<A>(a: A): void"),
    fn("<A extends string>(a: A): void"),
    "f<A>: unknown became string",
  ],
  "A new overload is a change": [fn("(): 1"), fn("(): 1") + fn("(a: 2): 2"), "f: other overloads"],
  "A new parameter of a constructor is a change": [
    klass("constructor()"),
    klass("constructor(a: 1)"),
    "C: new parameter a",
  ],
  "A lost base class is a change": [
    "export declare class C extends Error { #private }",
    klass("#private; constructor(message?: string); constructor(a?: string, b?: ErrorOptions)"),
    "C: lost field extends Error",
  ],
};

function read(side: 0 | 1): Declarations {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-examples-"));
  try {
    const entries = Object.values(EXAMPLES).map((example, index) => {
      writeFileSync(join(folder, `${index}.d.ts`), example[side]);
      return [`./${index}`, { types: `./${index}.d.ts` }];
    });
    writeFileSync(join(folder, "other.d.ts"), OTHER_FILE);
    const manifest = { name: "example", type: "module", exports: Object.fromEntries(entries) };
    writeFileSync(join(folder, "package.json"), JSON.stringify(manifest));
    return readPackage(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

let packages: readonly [Declarations, Declarations];
before(() => {
  packages = [read(0), read(1)];
});

for (const [index, [title, [, , ...expected]]] of Object.entries(EXAMPLES).entries()) {
  test(title, () => {
    const [old, now] = packages;
    const prefix = `example/${index} `;
    const exports = old.exports.filter(({ name }) => name.startsWith(prefix));
    assert.notEqual(exports.length, 0);
    const changes = changesBetween({ ...old, exports }, now);
    assert.deepEqual(
      changes,
      expected.map((change) => prefix + change),
    );
  });
}
