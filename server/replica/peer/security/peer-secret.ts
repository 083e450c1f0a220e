/**
 * Reads the file with the secret by which the members authenticate each other. It has one line, or
 * two while the secret is replaced. On a single machine, the first node creates it. On several
 * machines, a person must create it and copy it to all members.
 */
import { randomBytes } from "node:crypto";
import { linkSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { errnoOf, NodeFileSystem } from "../../../../storage/index.ts";

/** Shorter secrets may be words, which can be guessed from a recorded call. */
const SECRET_CHARACTERS_MIN = 24;
const SECRETS_MAX = 2;

/** The command that creates the file. */
export const MAKE_SECRET = "(umask 077; head -c 32 /dev/urandom | base64 > peer-secret)";

/** The file is missing or contains no secret. `message` contains everything a person needs. */
export class PeerSecretError extends Error {
  override readonly name = "PeerSecretError";
  readonly code = "PEER_SECRET";
}

export interface PeerSecretSettings {
  readonly peerSecretFile: string;
  /** Whether all members are on this machine. */
  readonly makesPeerSecret: boolean;
}

export function loadPeerSecrets(settings: PeerSecretSettings): readonly string[] {
  const { peerSecretFile: path, makesPeerSecret } = settings;
  const content = readOrUndefined(path) ?? (makesPeerSecret ? made(path) : undefined);
  if (content === undefined) {
    throw new PeerSecretError(
      `there is no peer secret at ${path}; create one and copy it to every member: ${MAKE_SECRET}`,
    );
  }
  const secrets = content
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  if (secrets.length === 0 || secrets.length > SECRETS_MAX) {
    throw new PeerSecretError(
      `${path} has ${secrets.length} lines: it must have one secret, or two while the secret is replaced`,
    );
  }
  if (secrets.some(({ length }) => length < SECRET_CHARACTERS_MIN)) {
    throw new PeerSecretError(
      `a secret in ${path} is shorter than ${SECRET_CHARACTERS_MIN} characters: ${MAKE_SECRET}`,
    );
  }
  return secrets;
}

function made(path: string): string {
  try {
    return makeSecret(path);
  } catch (cause) {
    if (!["EACCES", "EPERM", "EROFS"].some((code) => isCode(cause, code))) throw cause;
    const message = `the file ${path} cannot be created: name another one with --peer-secret-file`;
    throw new PeerSecretError(message, { cause });
  }
}

/**
 * The file is completely written and flushed under another name, and then linked. So other
 * processes, and a start after a power failure, find either no file or a complete one, and all use
 * the first one.
 */
function makeSecret(path: string): string {
  const fileSystem = new NodeFileSystem();
  fileSystem.makeDirectorySync(dirname(path));
  const draft = `${path}.${process.pid}-${randomBytes(4).toString("hex")}`;
  const secret = randomBytes(32).toString("base64url");
  writeFileSync(draft, `${secret}\n`, { mode: 0o600, flag: "wx", flush: true });
  try {
    linkSync(draft, path);
  } catch (error) {
    if (!isCode(error, "EEXIST")) throw error;
  } finally {
    rmSync(draft);
  }
  fileSystem.syncDirectorySync(dirname(path));
  return readFileSync(path, "utf8");
}

function readOrUndefined(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (isCode(error, "ENOENT")) return undefined;
    throw error;
  }
}

function isCode(error: unknown, code: string): boolean {
  return errnoOf(error) === code;
}
