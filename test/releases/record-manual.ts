/**
 * Copies the programs of the manual into `interface/manual.md`, each with the output that its page
 * shows. Run this at the commit of a release:
 *
 *     npx tsx test/releases/record-manual.ts
 */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../real/support/cluster-process.ts";
import { snippetsOf } from "../real/support/snippets.ts";
import { MANUAL } from "./programs.ts";

const fenced = (language: string, text: string): string => `\`\`\`${language}\n${text}\`\`\`\n`;

const pages = readdirSync(join(ROOT, "docs")).filter((name) => name.endsWith(".md"));
const parts = ["README.md", ...pages.map((name) => `docs/${name}`)].flatMap((page) => {
  const blocks = snippetsOf(page)
    .filter(
      ({ language, text }) => language === "ts" || (language === "js" && /"raft-kv/u.test(text)),
    )
    .flatMap(({ language, text, answer }) => [
      fenced(language, text),
      ...(answer === undefined ? [] : [fenced("text", answer)]),
    ]);
  return blocks.length === 0 ? [] : [`## ${page}\n`, ...blocks];
});
const title = "# The programs of the last release's manual\n";
writeFileSync(join(ROOT, MANUAL), [title, ...parts].join("\n"));
