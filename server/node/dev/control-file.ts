/**
 * Reads and writes `dev.json` in the data directory, which contains the address of the supervisor
 * of a development cluster, and its nodes. It also contains a secret, so only its owner may read
 * it. A killed supervisor leaves the file behind; then its process no longer exists.
 *
 * Every client command reads the file, so this module must load quickly.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export interface ControlFile {
  readonly pid: number;
  readonly port: number;
  readonly secret: string;
  /** The client addresses of the nodes. */
  readonly endpoints: readonly string[];
}

export function writeControlFile(dataDirectory: string, content: ControlFile): void {
  const path = controlPath(dataDirectory);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  // An existing file would keep its access rights, so it is removed first.
  rmSync(path, { force: true });
  writeFileSync(path, `${JSON.stringify(content)}\n`, { mode: 0o600, flag: "wx" });
}

export function removeControlFile(dataDirectory: string): void {
  rmSync(controlPath(dataDirectory), { force: true });
}

/** Returns undefined if no supervisor runs there. */
export function readControlFile(dataDirectory: string): ControlFile | undefined {
  try {
    const content: unknown = JSON.parse(readFileSync(controlPath(dataDirectory), "utf8"));
    return isControlFile(content) && isAlive(content.pid) ? content : undefined;
  } catch {
    // The file is missing, incomplete, or belongs to another user.
    return undefined;
  }
}

function controlPath(dataDirectory: string): string {
  return join(dataDirectory, "dev.json");
}

function isControlFile(content: unknown): content is ControlFile {
  if (typeof content !== "object" || content === null) return false;
  const { pid, port, secret, endpoints }: Partial<Record<keyof ControlFile, unknown>> = content;
  const isReachable = typeof pid === "number" && typeof port === "number";
  const isOurs = typeof secret === "string" && Array.isArray(endpoints);
  return isReachable && isOurs && endpoints.every((endpoint) => typeof endpoint === "string");
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return Object(error).code === "EPERM";
  }
}
