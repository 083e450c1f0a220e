/**
 * The certificate for clients, from files that are renewed externally.
 *
 * - The files are checked regularly. Usable files replace the old certificate for new connections.
 *   If one of them is not usable, nothing changes.
 */
import { isIP } from "node:net";
import type { SecureContextOptions } from "node:tls";
import type { Clock, Timer } from "../../../raft/index.ts";
import { wallTimeMs } from "../clock.ts";
import type { Logger } from "../logger.ts";
import {
  type AuthorityEnd,
  CertificateError,
  type CertificateFiles,
  type LoadedCertificate,
  loadCertificate,
} from "./certificate-files.ts";

const LOOK_EVERY_MS = 10_000;
const DAY_MS = 24 * 60 * 60 * 1_000;
const WARN_BEFORE_MS = 14 * DAY_MS;

/** The node's own certificate, or an authority in the file of an option. */
type Expiring = "own" | AuthorityEnd["option"];

/** What an operator should know about the files, besides the end of the certificate itself. */
export interface CertificateStatus {
  readonly authorities: readonly AuthorityEnd[];
  /** Why the files on the disk are ignored. */
  readonly refusal: string | undefined;
  /** Why the authorities in use admit fewer clients than they seem to. */
  readonly clientAuthorityProblem: string | undefined;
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
  #loaded: LoadedCertificate;
  #refusal: string | undefined;
  /** The days that were left at the last warning. */
  readonly #warnedForDay = new Map<Expiring, number>();
  readonly #timer: Timer;

  constructor(files: CertificateFiles, clock: Clock, log: Logger) {
    this.#files = files;
    this.#log = log;
    this.#loaded = loadCertificate(files);
    this.#warnOfClientAuthorities();
    this.#warnOfEnds();
    this.#timer = clock.every(LOOK_EVERY_MS, () => this.#look());
  }

  get context(): SecureContextOptions {
    return this.#loaded.context;
  }

  get expiresAtMs(): number {
    return this.#loaded.expiresAtMs;
  }

  get status(): CertificateStatus {
    const { authorityEnds: authorities, clients } = this.#loaded;
    return { authorities, refusal: this.#refusal, clientAuthorityProblem: clients?.problem };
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
    if (isIP(host) === 0) return parsed.checkHost(host) !== undefined;
    // `checkIP` throws for the zone of a link-local address.
    return parsed.checkIP(host.replace(/%.*/u, "")) !== undefined;
  }

  close(): void {
    this.#timer.cancel();
  }

  #look(): void {
    try {
      const found = loadCertificate(this.#files, this.#loaded);
      this.#refusal = undefined;
      if (found !== this.#loaded) this.#renew(found);
    } catch (error) {
      if (!(error instanceof CertificateError)) throw error;
      // Logs each reason once, because the files are checked every few seconds.
      if (error.message !== this.#refusal) {
        this.#log.error(
          { event: "certificate-refused", error: error.message },
          "keeping the old certificate",
        );
      }
      this.#refusal = error.message;
    }
    this.#warnOfEnds();
  }

  #renew(found: LoadedCertificate): void {
    this.#loaded = found;
    const until = new Date(found.expiresAtMs).toISOString();
    this.#log.info(
      { event: "certificate-new", subject: found.subject, until },
      "using a new certificate",
    );
    this.#warnOfClientAuthorities();
    for (const listener of this.#listeners) listener(found.context);
  }

  #warnOfClientAuthorities(): void {
    const problem = this.#loaded.clients?.problem;
    if (problem !== undefined)
      this.#log.warn(
        { event: "client-authority", problem },
        "the file of --tls-client-ca is incomplete",
      );
  }

  #warnOfEnds(): void {
    const { expiresAtMs, subject, authorityEnds } = this.#loaded;
    this.#warnOfEnd("own", subject, expiresAtMs);
    for (const end of authorityEnds) this.#warnOfEnd(end.option, end.subject, end.endsAt);
  }

  /** Warns once a day. */
  #warnOfEnd(kind: Expiring, subject: string, endsAt: number): void {
    const leftMs = endsAt - wallTimeMs();
    const day = Math.floor(leftMs / DAY_MS);
    if (leftMs > WARN_BEFORE_MS || day === this.#warnedForDay.get(kind)) return;
    this.#warnedForDay.set(kind, day);
    const until = new Date(endsAt).toISOString();
    const file = this.#files[kind === "tls-client-ca" ? "clientAuthorities" : "certificate"];
    const soon = kind === "own" ? "the certificate expires soon" : "a CA expires soon";
    const over = kind === "own" ? "the certificate has expired" : "a CA has expired";
    const event = kind === "own" ? "certificate-ends" : "authority-ends";
    this.#log.warn({ event, subject, until, file }, leftMs > 0 ? soon : over);
  }
}
