/** Converts errors of the S3 client into messages for people. */
import { S3ServiceException } from "@aws-sdk/client-s3";
import { CredentialProcessError } from "./credentials.ts";

const NOT_FOUND = 404;
const NO_KEY =
  "there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, create a profile " +
  "in ~/.aws, or use a machine with a role";

export class ObjectError extends Error {
  override readonly name = "ObjectError";
  /** The code that a file system would use. */
  readonly code: "ENOENT" | "EIO";

  constructor(address: string, cause: unknown) {
    super(`${address} ${wordsOf(cause)}`, { cause });
    this.code = statusOf(cause) === NOT_FOUND ? "ENOENT" : "EIO";
  }
}

function statusOf(error: unknown): number | undefined {
  return error instanceof S3ServiceException ? error.$metadata.httpStatusCode : undefined;
}

function wordsOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  const status = statusOf(cause);
  if (status !== undefined) return `answered with status ${status}, ${saidBy(cause)}`;
  if (cause instanceof CredentialProcessError) {
    return `cannot be accessed: the credential_process of the profile failed: ${cause.message}`;
  }
  if (cause.name === "CredentialsProviderError") return `cannot be accessed: ${NO_KEY}`;
  // Node.js gives no message after it has tried several addresses of one name.
  const code = "code" in cause ? String(cause.code) : cause.name;
  return `cannot be reached: ${cause.message === "" ? code : cause.message}`;
}

function saidBy({ name, message }: Error): string {
  return message === "" || message === name ? name : `${name}: ${message}`;
}
