/** Links and commands in the documents of this project lead to something that exists. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { ROOT } from "./planted/source-tree.ts";

const LINK = /\]\((?!https?:|mailto:)([^)\s]*)\)/gu;
const FENCE = /^```.*?^```/gmsu;

function textOf(path: string): string {
  return readFileSync(path, "utf8").replace(FENCE, "");
}

/**
 * Returns the heading to which each anchor of a document leads. A heading has the anchor that
 * GitHub gives it, and those of the `<a id>` elements before it.
 */
function anchorsOf(path: string): ReadonlyMap<string, string> {
  const headings = textOf(path).matchAll(/^(?:(<a id=.+)\n\n)?#+ (.+)$/gmu);
  return new Map(
    [...headings].flatMap(([, elements = "", heading = ""]) => {
      const own = heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-");
      const more = elements.match(/(?<=<a id=")[^"]+/gu) ?? [];
      return [own, ...more].map((anchor) => [anchor, heading] as const);
    }),
  );
}

function isDead(from: string, link: string): boolean {
  const [file = "", anchor = ""] = link.split("#");
  const path = file === "" ? from : join(dirname(from), file);
  if (!existsSync(path)) return true;
  return anchor !== "" && statSync(path).isFile() && !anchorsOf(path).has(anchor);
}

/** The commands that run tests, with the parts of paths that they name. */
const TEST_COMMAND = /(?:npm test|test\/run\.mjs)((?: [\w./-]+)+)`/gu;

test("commands that run some tests name tests that exist", () => {
  const files = execFileSync("git", ["ls-files", "*.test.ts"], { cwd: ROOT, encoding: "utf8" });
  for (const page of ["README.md", "CONTRIBUTING.md", "test/README.md"]) {
    const commands = [...readFileSync(join(ROOT, page), "utf8").matchAll(TEST_COMMAND)];
    assert.ok(commands.length > 0, page);
    for (const [, parts = ""] of commands) {
      for (const part of parts.trim().split(" ")) {
        assert.ok(part.startsWith("--") || files.includes(part), `${page}: ${part}`);
      }
    }
  }
});

test("links between documents lead to existing files and headings", () => {
  const files = execFileSync("git", ["ls-files", "*.md"], { cwd: ROOT, encoding: "utf8" });
  const paths = files.trim().split("\n");
  const dead = paths.flatMap((name) => {
    const path = join(ROOT, name);
    const links = Array.from(textOf(path).matchAll(LINK), ([, link = ""]) => link);
    return links.filter((link) => isDead(path, link)).map((link) => `${name}: ${link}`);
  });
  assert.deepEqual(dead, []);
});

// The site has only pages and their images. It sends links that leave docs/ to the source.
test("A page of the site links to any other kind of file by a path that leaves docs/", () => {
  const files = execFileSync("git", ["ls-files", "docs/*.md"], { cwd: ROOT, encoding: "utf8" });
  const pages = files.trim().split("\n");
  const lacking = pages.flatMap((page) => {
    const out = "../".repeat(page.split("/").length - 1);
    const text = textOf(join(ROOT, page)).replaceAll(/!\[[^\]]*\]\([^)]*\)/gu, "");
    return Array.from(text.matchAll(LINK), ([, link = ""]) => link)
      .filter((link) => !link.startsWith(out) && !/^(?:[^#]*\.md)?(?:#|$)/u.test(link))
      .map((link) => `${page}: ${link}`);
  });
  assert.deepEqual(lacking, []);
});

/** The pages that released messages, charts and configuration files name. Never remove one. */
const RELEASED_PAGES =
  "design/disk kubernetes limits operations proxies settings troubleshooting".split(" ");

/** The alerts, findings and advice that releases report. Remove one only with its report. */
const RELEASED_ENTRIES = `
  RaftKvNoLeader RaftKvNoWrites RaftKvAllDown RaftKvNodeDown RaftKvMemberMissing RaftKvNotReady
  RaftKvNodeLags RaftKvNeedsAttention RaftKvManyElections RaftKvSlowDisk RaftKvSaturated
  RaftKvStalls RaftKvFollowerBehind RaftKvClock RaftKvDiskFull RaftKvStateFull
  RaftKvLimitReached RaftKvHistory RaftKvQuota RaftKvQueueStuck RaftKvDeadLetters RaftKvBackup
  RaftKvOpenFiles RaftKvClientsRefused RaftKvRequestsFail RaftKvSlowRequests RaftKvAuditLog
  RaftKvCertificate RaftKvCertificateExpires RaftKvAuthority no-quorum no-room no-leader
  not-begun not-heard late-report link state damaged program-gone slow-disk lagging behind
  clock certificate versions upgrade disk-runway disk state-limit open-files
  memory clients-refused admin-certificate sessions limit-reached quota cache-room history
  backup unreachable refused other-cluster slow-cpu saturated slow-leader dial-failed
  peer-address address-gone loopback-name certificate-refused authority client-authority
  limit-near lease-limit
`
  .trim()
  .split(/\s+/u);

test("The pages and entries that a release names still exist under those names", () => {
  const gone = RELEASED_PAGES.filter((page) => !existsSync(join(ROOT, `docs/${page}.md`)));
  assert.deepEqual(gone, []);
  const anchors = anchorsOf(join(ROOT, "docs/troubleshooting.md"));
  const leadsToEntry = (name: string): boolean =>
    anchors.get(name.toLowerCase())?.split(", ").includes(name) === true;
  assert.deepEqual(
    RELEASED_ENTRIES.filter((name) => !leadsToEntry(name)),
    [],
  );
});

/** A source file or a folder, with at least one folder before it. */
const SOURCE_PATH = /`(?:\.\.?\/)*((?:[\w-]+\/)+(?:[\w.-]+\.ts|[\w-]+\/))`/gu;

test("the pages about the code name files and folders that exist", () => {
  const files = execFileSync("git", ["ls-files"], { cwd: ROOT, encoding: "utf8" }).split("\n");
  const pages = files.filter((name) => /^(?:ARCHITECTURE|CONTRIBUTING|docs\/design\/)/u.test(name));
  const missing = pages.flatMap((page) =>
    Array.from(textOf(join(ROOT, page)).matchAll(SOURCE_PATH), ([, path = ""]) => path)
      .filter((path) => !files.some((file) => `/${file}`.includes(`/${path}`)))
      .map((path) => `${page}: ${path}`),
  );
  assert.deepEqual(missing, []);
});
