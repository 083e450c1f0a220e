/** Tells the command line which nodes a container has, since most run only one. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

const MARKS = ["/.dockerenv", "/run/.containerenv"];
const SOCKET_TABLES = ["/proc/net/tcp", "/proc/net/tcp6"];
/** The local port of a row whose state is LISTEN. */
const LISTENER = /^\s*\d+: [\dA-F]+:([\dA-F]{4}) \S+ 0A /gmu;

export interface Files {
  readonly exists: (path: string) => boolean;
  readonly read: (path: string) => string;
}

const REAL_FILES: Files = { exists: existsSync, read: (path) => readFileSync(path, "utf8") };

/** Returns the open ports of a container that runs a node, and none anywhere else. */
export function containerPorts(env: NodeJS.ProcessEnv, files = REAL_FILES): readonly number[] {
  const { RAFT_KV_DATA: data, KUBERNETES_SERVICE_HOST: inPod } = env;
  if (!data || !files.exists(join(data, "lock"))) return [];
  if (!inPod && !MARKS.some(files.exists)) return [];
  const rows = SOCKET_TABLES.filter(files.exists).map(files.read).join("\n");
  return [...rows.matchAll(LISTENER)].map(([, port = ""]) => Number.parseInt(port, 16));
}
