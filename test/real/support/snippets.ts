/** Finds the commands and programs in a document for users. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { ROOT } from "./cluster-process.ts";

interface Snippet {
  readonly language: string;
  readonly text: string;
  /** The output that the document shows directly after it. */
  readonly answer: string | undefined;
}

export function snippetsOf(document: string): readonly Snippet[] {
  const markdown = readFileSync(join(ROOT, document), "utf8");
  const block = /^```(\w+)\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?/gmsu;
  return Array.from(markdown.matchAll(block), ([, language = "", text = "", answer]) => {
    return { language, text, answer };
  });
}

/**
 * `block` returns the only block with these words, and `inline` the only such code within a
 * sentence. `untyped` lists the blocks never asked for.
 */
export function pageOf(document: string) {
  const blocks = snippetsOf(document).map(({ text }) => text);
  const left = new Set(blocks);
  const block = (words: string): string => {
    const [found, ...more] = blocks.filter((text) => text.includes(words));
    assert.ok(found !== undefined && more.length === 0, `one block of ${document} has ${words}`);
    left.delete(found);
    return found;
  };
  const inline = (words: string): string => {
    const spans = readFileSync(join(ROOT, document), "utf8").match(/`[^`\n]+`/gu);
    const [found, ...more] = new Set(spans?.filter((text) => text.includes(words)));
    assert.ok(found !== undefined && more.length === 0, `one command of ${document} has ${words}`);
    return found.slice(1, -1);
  };
  return { block, inline, untyped: (): readonly string[] => [...left] };
}

/** Removes the types from a TypeScript example, so that Node.js 20 can run it. */
export function withoutTypes(example: string): string {
  return transformSync(example, { loader: "ts" }).code;
}
