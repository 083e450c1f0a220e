/**
 * The access control of a guarded cluster: TLS, a token, and a secret between members. Each is
 * renewed while clients work, as an operator would do it: the new one is added before the old one
 * is removed.
 *
 * This process must trust the certificate authority of the tests, so it needs NODE_EXTRA_CA_CERTS
 * when it starts.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import type { KvClient } from "../../../../clients/index.ts";
import { OwnFiles, pem } from "../../../../server/platform/tls/testing/files.ts";
import { PATIENCE_MS, until } from "../../support/cluster-process.ts";

const WORK = { name: "work", roles: [{ prefix: "", may: ["read", "write"] }] } as const;

export class Guard {
  readonly adminToken: string;
  readonly flags: readonly string[];
  readonly peerSecretFile: string;
  readonly #certificate = new OwnFiles();
  #work: { readonly id: number; readonly token: string } | undefined;

  constructor(script: string, directory: string) {
    const secrets = join(directory, "secrets");
    execFileSync(process.execPath, [script, "init", secrets]);
    const adminTokenFile = join(secrets, "admin-token");
    this.peerSecretFile = join(secrets, "peer-secret");
    this.adminToken = readFileSync(adminTokenFile, "utf8").trim();
    const { certificate, key } = this.#certificate;
    this.flags = [
      "--admin-token-file",
      adminTokenFile,
      "--tls-cert",
      certificate,
      "--tls-key",
      key,
    ];
  }

  /** The token of the programs under test. */
  get token(): string {
    if (this.#work === undefined) throw new Error("there is no token yet");
    return this.#work.token;
  }

  /** The certificate authority of the cluster. */
  get authority(): string {
    return pem("authority.pem");
  }

  /** Creates a new token. Returns a function that revokes the previous one. */
  async renewToken({ admin }: KvClient): Promise<() => Promise<void>> {
    const old = this.#work;
    this.#work = await admin.createToken(WORK);
    return async () => {
      if (old !== undefined) await admin.revokeToken(old.id);
    };
  }

  /** Resolves when new connections to all of these addresses get the new certificate. */
  async renewCertificate(addresses: readonly string[]): Promise<void> {
    this.#certificate.use("second");
    const patience = { what: "nodes show their new certificate", limitMs: PATIENCE_MS };
    await until(patience, async () => {
      const names = await Promise.all(addresses.map((address) => this.#nameAt(address)));
      return names.every((name) => name === "second") || undefined;
    });
  }

  #nameAt(address: string): Promise<string> {
    const [host = "", port] = address.split(":");
    return new Promise((resolve, reject) => {
      const socket = connect({ host, port: Number(port), ca: this.authority }, () => {
        const { subject } = socket.getPeerCertificate();
        socket.destroy();
        resolve(String(subject.CN));
      });
      socket.once("error", reject);
    });
  }

  /** Members use the first secret in the file to identify themselves, and accept all of them. */
  addPeerSecret(secret: string): void {
    const old = readFileSync(this.peerSecretFile, "utf8");
    writeFileSync(this.peerSecretFile, `${secret}\n${old}`);
  }

  forgetOldPeerSecrets(): void {
    const [newest = ""] = readFileSync(this.peerSecretFile, "utf8").split("\n");
    writeFileSync(this.peerSecretFile, `${newest}\n`);
  }

  remove(): void {
    this.#certificate.remove();
  }
}
