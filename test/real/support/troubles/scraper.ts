/** A cluster with tokens, and the token that the documents give to Prometheus. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { newToken } from "../../../../server/api/access/token.ts";
import { type Cluster, serverScript, withCluster } from "../cluster-process.ts";
import { pageOf } from "../snippets.ts";
import { scrapeAll } from "./causes.ts";

export interface Scraped {
  readonly cluster: Cluster;
  /** An admin's token. */
  readonly token: string;
  readonly scrape: () => ReturnType<typeof scrapeAll>;
}

function documentedCommand(page: string): string {
  const block = pageOf(page).block("token create prometheus");
  return /token create prometheus [^>]*(?= >)/u.exec(block)?.[0] ?? "";
}

export async function withScraper(
  nodes: number,
  use: (scraped: Scraped) => Promise<void>,
): Promise<void> {
  const command = documentedCommand("docs/three-machines.md");
  assert.equal(documentedCommand("docs/kubernetes.md"), command);
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-scraper-"));
  const file = join(directory, "token");
  const token = newToken();
  writeFileSync(file, token, { mode: 0o600 });
  try {
    await withCluster({ nodes, flags: ["--admin-token-file", file], token }, async (cluster) => {
      const place = ["--token-file", file, "-e", cluster.endpoints.join()];
      const words = [serverScript(), ...command.split(" "), ...place];
      const { stdout } = await promisify(execFile)(process.execPath, words);
      await use({ cluster, token, scrape: () => scrapeAll(cluster, stdout.trim()) });
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
