/** The certificates of the command line: its own, and the authority of those of the nodes. */
import { readFileSync } from "node:fs";
import type { Fetch } from "../transport/http-try.ts";
import { UsageError, type Values } from "./arguments.ts";
import type { ClientIo } from "./context.ts";

/** Returns undefined if no file is named. RAFT_KV_TLS_CERT and its like are those of a node. */
export async function fetchWithCertificates(
  values: Values,
  env: ClientIo["env"],
): Promise<Fetch | undefined> {
  const files = [
    values["tls-cert"] ?? env["RAFT_KV_CLIENT_CERT"],
    values["tls-key"] ?? env["RAFT_KV_CLIENT_KEY"],
    values["tls-ca"] ?? env["RAFT_KV_CLIENT_CA"],
  ];
  if (!files.some(Boolean)) return undefined;
  if (Boolean(files[0]) !== Boolean(files[1])) {
    throw new UsageError("--tls-cert and --tls-key must be used together");
  }
  const { tlsFetch } = await import("../tls.ts");
  try {
    const [cert, key, ca] = files.map((file) => (file ? readFileSync(file, "utf8") : undefined));
    return tlsFetch({ cert, key, ca });
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new UsageError(`cannot use ${files.filter(Boolean).join(", ")}: ${why}`);
  }
}
