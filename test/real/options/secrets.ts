/** The files with secrets that rows give to their nodes. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { newToken } from "../../../server/api/access/token.ts";
import type { Bench } from "./bench.ts";

export const ADMIN_TOKEN = newToken();

/** Each call makes another peer secret. */
export function writeSecret({ directory }: Bench): string {
  const file = join(directory, `peer-secret-${randomBytes(4).toString("hex")}`);
  writeFileSync(file, randomBytes(32).toString("base64"), { mode: 0o600 });
  return file;
}

export function writeAdminToken({ directory }: Bench): string {
  const file = join(directory, "admin-token");
  writeFileSync(file, `${ADMIN_TOKEN}\n`, { mode: 0o600 });
  return file;
}
