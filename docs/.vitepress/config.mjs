/**
 * The documents as a site: `npm ci && npm run dev` in docs/. Its packages stand apart from the store's,
 * which needs none of them.
 *
 * A link that leads out of docs/ is one into the source. The site shows it as text, unless
 * SOURCE_URL says where people can read the source.
 */
import { readdirSync, readFileSync } from "node:fs";
import { withMermaid } from "vitepress-plugin-mermaid";

const docs = new URL("../", import.meta.url);
const sourceUrl = process.env.SOURCE_URL;

/** The parts of the manual, in the order of the sidebar. */
const PARTS = {
  Start: ["index", "install"],
  Use: [
    "client",
    "indexes",
    "recipes",
    "queues",
    "cache",
    "embedding",
    "http",
    "redis",
    "redis-libraries",
    "redis-queues",
    "etcd",
    "coming-from",
    "moving",
  ],
  Run: [
    "three-machines",
    "kubernetes",
    "operations",
    "backup",
    "upgrading",
    "monitoring",
    "dashboard",
    "access",
    "proxies",
    "sizing",
    "production",
  ],
  Troubleshooting: ["troubleshooting"],
  Reference: [
    "guarantees",
    "limits",
    "client-reference",
    "queues-reference",
    "http-reference",
    "redis-reference",
    "cli",
    "settings",
    "engines",
    "stability",
  ],
};
const BACKGROUND = ["internals", "reliability", "performance"];

// biome-ignore lint/style/noDefaultExport: this is where VitePress looks for it.
export default withMermaid({
  title: "raft-kv",
  description: "A replicated key-value store: Raft, linearizable, durable, spoken to with curl",
  cleanUrls: true,
  themeConfig: {
    search: { provider: "local" },
    nav: [{ text: "Playground", link: "/play/", target: "_self" }, versionMenu()],
    sidebar: sidebar(),
  },
  // Without it `npm run dev` serves the parts of mermaid one by one, and some are no modules.
  vite: { optimizeDeps: { include: ["mermaid"] } },
  markdown: {
    anchor: { slugify: anchorOnGitHub },
    config: (markdown) => markdown.core.ruler.push("source-links", linkSource),
  },
});

/** The pages link to the anchors of GitHub, which drops punctuation where VitePress puts a dash. */
function anchorOnGitHub(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

/** Lists every page under its title. The build fails for a page that is in no part. */
function sidebar() {
  const named = [...Object.values(PARTS).flat(), ...BACKGROUND];
  const unnamed = pagesIn("").filter((page) => !named.includes(page));
  if (unnamed.length > 0) throw new Error(`Add these pages to a part: ${unnamed.join(", ")}`);
  const design = { text: "Design", collapsed: true, items: pagesIn("design/").map(itemOf) };
  return [
    ...Object.entries(PARTS).map(([text, pages]) => ({ text, items: pages.map(itemOf) })),
    { text: "Background", collapsed: true, items: [...BACKGROUND.map(itemOf), design] },
  ];
}

function pagesIn(folder) {
  return readdirSync(new URL(folder || ".", docs))
    .filter((name) => name.endsWith(".md"))
    .map((name) => folder + name.slice(0, -".md".length))
    .sort();
}

function itemOf(page) {
  const [, text] = /^# (.+)$/mu.exec(readFileSync(new URL(`${page}.md`, docs), "utf8"));
  return { text, link: page === "index" ? "/" : `/${page}` };
}

/** Which version the pages speak of, and the way to the others: site.mjs says which there are. */
function versionMenu() {
  const { DOCS_VERSION: own = "unreleased", DOCS_VERSIONS: all = "" } = process.env;
  const versions = all.split(",").filter((version) => version !== "");
  const [newest] = versions;
  // From a page at the top, and from one below its version. They are other sites to the router.
  const up = own === newest || newest === undefined ? "./" : "../";
  const items = versions.map((version) => {
    const link = version === newest ? up : `${up}${version}/`;
    return { text: version, link, target: "_self" };
  });
  return items.length < 2 ? { text: own, link: "/" } : { text: own, items };
}

function linkSource({ tokens, env }) {
  // From a page in design/, one step up is still within docs/.
  const out = "../".repeat((env.relativePath ?? "").split("/").length);
  for (const { children } of tokens) {
    for (const [at, token] of (children ?? []).entries()) {
      if (token.type !== "link_open" || !token.attrGet("href")?.startsWith(out)) continue;
      if (sourceUrl !== undefined) {
        token.attrSet("href", new URL(token.attrGet("href").slice(out.length), sourceUrl).href);
        continue;
      }
      const end = children.findIndex((other, index) => index > at && other.type === "link_close");
      Object.assign(token, { type: "strong_open", tag: "strong", attrs: null });
      Object.assign(children[end], { type: "strong_close", tag: "strong" });
    }
  }
}
