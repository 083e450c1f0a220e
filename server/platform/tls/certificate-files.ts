/**
 * Reads and checks the files of a certificate. OpenSSL decides which files are usable, in the same
 * way as for a port, so that no port fails on files that have passed here.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { readPromptly } from "./read-promptly.ts";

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

/** The authority that expires first in the file of an option. */
export interface AuthorityEnd {
  readonly option: "tls-cert" | "tls-client-ca";
  readonly subject: string;
  /** Milliseconds since 1970. */
  readonly endsAt: number;
}

interface ClientAuthorities {
  readonly certificates: readonly X509Certificate[];
  /** Why the file admits fewer clients than it seems to. */
  readonly problem: string | undefined;
}

export interface LoadedCertificate {
  readonly context: SecureContextOptions;
  readonly parsed: X509Certificate;
  readonly subject: string;
  readonly expiresAtMs: number;
  readonly authorityEnds: readonly AuthorityEnd[];
  readonly clients: ClientAuthorities | undefined;
}

const BEFORE_CERTIFICATE = /^\uFEFF?(?=-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----)/mu;

/** Returns `before` if no file has changed. Throws a `CertificateError` for an unusable file. */
export function loadCertificate(
  { certificate: path, key: keyPath, clientAuthorities: caPath }: CertificateFiles,
  before?: LoadedCertificate,
): LoadedCertificate {
  const read = (file: string): string =>
    attempt(`cannot read ${file}`, () =>
      before === undefined ? readFileSync(file, "utf8") : readPromptly(file),
    );
  const cert = read(path);
  const key = read(keyPath);
  const ca = caPath === undefined ? undefined : read(caPath);
  if (cert === before?.context.cert && key === before.context.key && ca === before.context.ca) {
    return before;
  }
  const parsed = attempt(notPem(path), () => new X509Certificate(cert));
  if (!attempt(notPem(keyPath), () => parsed.checkPrivateKey(createPrivateKey(key)))) {
    throw new CertificateError(
      `the key in ${keyPath} does not belong to the certificate in ${path}`,
    );
  }
  const expiresAtMs = Date.parse(parsed.validTo);
  if (Number.isNaN(expiresAtMs)) throw new CertificateError(`${path} has an invalid date`);
  const clients =
    caPath === undefined || ca === undefined
      ? undefined
      : checkClients(caPath, ca, before?.clients);
  const context = { cert, key, ...(ca === undefined ? {} : { ca }) };
  attempt(`TLS cannot use the certificate or its chain in ${path}`, () =>
    createSecureContext(context),
  );
  const authorityEnds = [
    ...firstEnd("tls-cert", certificatesIn(cert).certificates.slice(1)),
    ...firstEnd("tls-client-ca", clients?.certificates ?? []),
  ];
  const subject = parsed.subjectAltName ?? parsed.subject;
  return { context, parsed, subject, expiresAtMs, authorityEnds, clients };
}

/**
 * Node.js silently uses the authorities up to the first damaged one. Such a file serves some
 * clients, so it is only refused if it would lock out clients that are served now.
 */
function checkClients(path: string, text: string, before?: ClientAuthorities): ClientAuthorities {
  const first = attempt(notPem(path), () => new X509Certificate(text));
  const { certificates, damage } = certificatesIn(text);
  if (damage !== undefined) {
    const problem = `${path} is damaged behind certificate ${certificates.length}: ${damage}`;
    const kept = new Set(certificates.map(({ fingerprint256 }) => fingerprint256));
    const losesOne = before?.certificates.some(({ fingerprint256 }) => !kept.has(fingerprint256));
    if (losesOne === true) throw new CertificateError(problem);
    return { certificates, problem };
  }
  // `openssl x509 -addtrust` lets an intermediate stand for a root.
  const hasRoot =
    text.includes("BEGIN TRUSTED") || certificates.some((one) => one.subject === one.issuer);
  const missing = inOneLine((certificates.at(-1) ?? first).issuer);
  const problem = `${path} has no root CA, so all clients are rejected: add the issuer ${missing}`;
  return { certificates, problem: hasRoot ? undefined : problem };
}

/** Returns the certificates up to the first damaged one. Other text between them is skipped. */
function certificatesIn(text: string): {
  readonly certificates: readonly X509Certificate[];
  readonly damage?: string;
} {
  const certificates: X509Certificate[] = [];
  for (const part of `\n${text}`.split(BEFORE_CERTIFICATE).slice(1)) {
    try {
      certificates.push(new X509Certificate(part));
    } catch (error) {
      return { certificates, damage: messageOf(error) };
    }
  }
  return { certificates };
}

/** A file may keep an authority's old certificate beside the renewed one, which then counts. */
function firstEnd(
  option: AuthorityEnd["option"],
  certificates: readonly X509Certificate[],
): readonly AuthorityEnd[] {
  const ends = certificates
    .map((one) => ({ option, subject: inOneLine(one.subject), endsAt: Date.parse(one.validTo) }))
    .filter(({ endsAt }) => !Number.isNaN(endsAt))
    .sort((one, other) => one.endsAt - other.endsAt);
  const latest = new Map(ends.map((end) => [end.subject, end]));
  return ends.filter((end) => latest.get(end.subject) === end).slice(0, 1);
}

/** Node.js returns undefined for an empty name, in spite of its types. */
function inOneLine(name = ""): string {
  return name.replaceAll("\n", ", ");
}

function notPem(path: string): string {
  return `${path} is incomplete, or not a PEM file`;
}

function attempt<Result>(problem: string, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    throw new CertificateError(`${problem}: ${messageOf(error)}`);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
