/**
 * Certificates for tests: two for a node and one for a client, which are valid for a hundred years.
 * foreign.pem has the client's key, but is signed by itself. root.pem and intermediate.pem are
 * two further authorities, which expire earlier. weak.pem has a key that is too short for TLS.
 */
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { CertificateFiles } from "../certificate-files.ts";

export function pem(name: string): string {
  return readFileSync(pathOf(name), "utf8");
}

/** A node's own copies of the files, which a test may change. */
export class OwnFiles implements CertificateFiles {
  readonly #directory = mkdtempSync(join(tmpdir(), "raft-kv-tls-"));
  readonly certificate = join(this.#directory, "node.pem");
  readonly key = join(this.#directory, "node-key.pem");
  readonly clientAuthorities: string | undefined;

  constructor(options: { readonly needsClientCertificate?: boolean } = {}) {
    this.use("first");
    this.clientAuthorities =
      options.needsClientCertificate === true ? pathOf("authority.pem") : undefined;
  }

  use(name: "first" | "second"): void {
    copyFileSync(pathOf(`${name}.pem`), this.certificate);
    copyFileSync(pathOf(`${name}-key.pem`), this.key);
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

function pathOf(name: string): string {
  return fileURLToPath(new URL(name, import.meta.url));
}
