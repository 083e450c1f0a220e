/**
 * Copies of the sources in a temporary directory: a clean one, and one for each search. The clean
 * copy is made only once, so that a whole run uses the same sources even if somebody edits them.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Edit } from "./planted-bug.ts";

export const ROOT = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))));
const COPIED = ["raft", "storage", "server", "clients", "test", "package.json", "tsconfig.json"];

/** The text of an edit does not occur exactly once in the sources. */
export class EditError extends Error {
  override readonly name = "EditError";
}

export class SourceTrees {
  readonly #directory = mkdtempSync(join(tmpdir(), "raft-kv-planted-"));
  /** The copy without any bug, in which no finder may find one. */
  readonly clean = join(this.#directory, "clean");
  /** Copies are used again, because making one takes longer than undoing the edits. */
  readonly #idle: string[] = [];
  #copies = 0;

  constructor() {
    copy(ROOT, this.clean);
  }

  /** Lends a copy with these edits, until `use` has finished. */
  async withEdits<T>(edits: readonly Edit[], use: (root: string) => Promise<T>): Promise<T> {
    const root = this.#idle.pop() ?? this.#newCopy();
    try {
      for (const edit of edits) applyEdit(root, edit);
      return await use(root);
    } finally {
      for (const { file } of edits) cpSync(join(this.clean, file), join(root, file));
      this.#idle.push(root);
    }
  }

  #newCopy(): string {
    this.#copies += 1;
    const root = join(this.#directory, `${this.#copies}`);
    copy(this.clean, root);
    return root;
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

export function applyEdit(root: string, edit: Edit): void {
  const path = join(root, edit.file);
  writeFileSync(path, edited(readFileSync(path, "utf8"), edit));
}

export function edited(text: string, { file, find, replace }: Edit): string {
  const parts = text.split(find);
  if (parts.length !== 2) {
    throw new EditError(`${file} holds ${parts.length - 1} times, not once: ${find}`);
  }
  return parts.join(replace);
}

/** Hundreds of megabytes, which no finder needs. */
const INSTALLED = /[/\\](?:node_modules|dist)$/u;

function copy(from: string, to: string): void {
  const filter = (path: string): boolean => !INSTALLED.test(path);
  for (const name of COPIED) cpSync(join(from, name), join(to, name), { recursive: true, filter });
  symlinkSync(join(ROOT, "node_modules"), join(to, "node_modules"));
}
