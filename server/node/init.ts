/**
 * `raft-kv init DIR`: creates the two files that all nodes of a new cluster share, the peer secret
 * and the admin's token. Existing files are never replaced, because they may be in use.
 */
import { randomBytes } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NodeFileSystem } from "../../storage/index.ts";
import { newToken } from "../api/access/token.ts";

const SECRET_BYTES = 32;

const HELP = `Usage: raft-kv init DIR

Creates the secrets of a new cluster, readable only for you: DIR/peer-secret, with which the members
authenticate each other, and DIR/admin-token, the token of the first admin. Copy both to every node,
and start each with --peer-secret-file and --admin-token-file. Existing files are kept.
`;

/** Returns the exit code. */
export function runInit(args: readonly string[], write: (text: string) => void): number {
  const [directory, ...rest] = args;
  const isHelp = directory === "--help" || directory === "-h";
  if (directory === undefined || isHelp || rest.length > 0 || directory.startsWith("-")) {
    write(HELP);
    return isHelp ? 0 : 2;
  }
  const fileSystem = new NodeFileSystem();
  fileSystem.makeDirectorySync(directory);
  const files = [
    ["peer-secret", randomBytes(SECRET_BYTES).toString("base64url")],
    ["admin-token", newToken()],
  ] as const;
  for (const [name, secret] of files) {
    const path = join(directory, name);
    const isThere = existsSync(path);
    if (!isThere) writeFileSync(path, `${secret}\n`, { mode: 0o600, flag: "wx", flush: true });
    write(`${path}${isThere ? " was there, and stays" : ""}\n`);
  }
  fileSystem.syncDirectorySync(directory);
  return 0;
}
