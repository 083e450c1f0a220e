/**
 * The certificate for clients, from files that are renewed externally.
 *
 * - The files are checked regularly. A complete and matching pair replaces the old certificate for
 *   new connections; an incomplete file, or a key that does not match, changes nothing.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { SecureContextOptions } from "node:tls";
import type { Clock, Timer } from "../../../raft/index.ts";
import { wallTimeMs } from "../clock.ts";
import type { Logger } from "../logger.ts";

export interface CertificateFiles {
  /** The certificate and its intermediate ones, as PEM. */
  readonly certificate: string;
  /** The key, as PEM. */
  readonly key: string;
  /** The authority of client certificates, as PEM; undefined if clients need none. */
  readonly clientAuthorities: string | undefined;
}

/** The message names the file and the problem. */
export class CertificateError extends Error {
  override readonly name = "CertificateError";
  readonly code = "CERTIFICATE";
}

const LOOK_EVERY_MS = 10_000;
const DAY_MS = 24 * 60 * 60 * 1_000;
const WARN_BEFORE_MS = 14 * DAY_MS;

interface Loaded {
  readonly context: SecureContextOptions;
  readonly parsed: X509Certificate;
  readonly subject: string;
  readonly expiresAtMs: number;
}

/** What a port needs of a certificate. */
export interface PortCertificate {
  readonly context: SecureContextOptions;
  readonly needsClientCertificate: boolean;
  /** Calls the listener with the certificate for new connections whenever it is renewed. */
  onRenewed(listener: (context: SecureContextOptions) => void): void;
}

export class Certificate implements PortCertificate {
  readonly #files: CertificateFiles;
  readonly #log: Logger;
  readonly #listeners = new Set<(context: SecureContextOptions) => void>();
  #loaded: Loaded;
  #refused = "";
  #warnedForDay: number | undefined;
  readonly #timer: Timer;

  constructor(files: CertificateFiles, clock: Clock, log: Logger) {
    this.#files = files;
    this.#log = log;
    this.#loaded = load(files);
    this.#warnOfEnd();
    this.#timer = clock.every(LOOK_EVERY_MS, () => this.#look());
  }

  get context(): SecureContextOptions {
    return this.#loaded.context;
  }

  get expiresAtMs(): number {
    return this.#loaded.expiresAtMs;
  }

  get needsClientCertificate(): boolean {
    return this.#files.clientAuthorities !== undefined;
  }

  onRenewed(listener: (context: SecureContextOptions) => void): void {
    this.#listeners.add(listener);
  }

  /** Whether a client that connects to this name or address accepts the certificate. */
  covers(host: string): boolean {
    const { parsed } = this.#loaded;
    return (isIP(host) === 0 ? parsed.checkHost(host) : parsed.checkIP(host)) !== undefined;
  }

  close(): void {
    this.#timer.cancel();
  }

  #look(): void {
    try {
      const found = load(this.#files);
      this.#refused = "";
      if (!isSame(found.context, this.#loaded.context)) this.#renew(found);
    } catch (error) {
      if (!(error instanceof CertificateError)) throw error;
      // Logs each reason once, because the files are checked every few seconds.
      if (error.message !== this.#refused) {
        this.#log.error({ error: error.message }, "keeping the old certificate");
      }
      this.#refused = error.message;
    }
    this.#warnOfEnd();
  }

  #renew(found: Loaded): void {
    this.#loaded = found;
    const until = new Date(found.expiresAtMs).toISOString();
    this.#log.info({ subject: found.subject, until }, "using a new certificate");
    for (const listener of this.#listeners) listener(found.context);
  }

  /** Warns once a day. */
  #warnOfEnd(): void {
    const { expiresAtMs, subject } = this.#loaded;
    const leftMs = expiresAtMs - wallTimeMs();
    const day = Math.floor(leftMs / DAY_MS);
    if (leftMs > WARN_BEFORE_MS || day === this.#warnedForDay) return;
    this.#warnedForDay = day;
    const until = new Date(expiresAtMs).toISOString();
    const what = leftMs > 0 ? "the certificate expires soon" : "the certificate has expired";
    this.#log.warn({ subject, until, file: this.#files.certificate }, what);
  }
}

function load({ certificate, key, clientAuthorities }: CertificateFiles): Loaded {
  const cert = read(certificate);
  const parsed = parse(certificate, () => new X509Certificate(cert));
  const privateKey = read(key);
  const parsedKey = parse(key, () => createPrivateKey(privateKey));
  if (!parsed.checkPrivateKey(parsedKey)) {
    throw new CertificateError(
      `the key in ${key} does not belong to the certificate in ${certificate}`,
    );
  }
  const ca = clientAuthorities === undefined ? undefined : read(clientAuthorities);
  if (clientAuthorities !== undefined && ca !== undefined) {
    parse(clientAuthorities, () => new X509Certificate(ca));
  }
  return {
    context: { cert, key: privateKey, ...(ca === undefined ? {} : { ca }) },
    parsed,
    subject: parsed.subjectAltName ?? parsed.subject,
    expiresAtMs: Date.parse(parsed.validTo),
  };
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new CertificateError(`cannot read ${path}: ${messageOf(error)}`);
  }
}

function parse<Parsed>(path: string, run: () => Parsed): Parsed {
  try {
    return run();
  } catch (error) {
    throw new CertificateError(`${path} is incomplete, or not a PEM file: ${messageOf(error)}`);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function isSame(a: SecureContextOptions, b: SecureContextOptions): boolean {
  return a.cert === b.cert && a.key === b.key && a.ca === b.ca;
}
