/**
 * Finds the key for S3 with the client's own providers. Those read `~/.aws` once and keep a key
 * without an expiry for ever, but agents renew keys in that folder while backups run.
 */
import { stat } from "node:fs/promises";
import { homedir } from "node:os";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";

type Provider = S3Client["config"]["credentials"];
type Credentials = Awaited<ReturnType<Provider>>;

const FILES = { AWS_SHARED_CREDENTIALS_FILE: "credentials", AWS_CONFIG_FILE: "config" } as const;
/** The first line repeats the command, which may contain a secret. */
const PROCESS_FAILURE = /Command failed: [^\n]*(.*)|(credential_process returned invalid .*)/su;

/** By profile and files. A schedule verifies each backup with a new client. */
const lastKeys = new Map<string, Credentials>();

/** A profile's `credential_process` has failed. */
export class CredentialProcessError extends Error {
  override readonly name = "CredentialProcessError";
}

/** Returns a provider that searches again whenever one of the files has changed. */
export function followCredentials(settings: S3ClientConfig): Provider {
  let current: { readonly stamp: string; readonly provider: Provider } | undefined;
  const source = JSON.stringify([process.env["AWS_PROFILE"], ...pathsOfFiles()]);
  const provider: Provider = async (properties) => {
    const stamp = await stampOfFiles();
    if (current?.stamp !== stamp) current = { stamp, provider: defaultProvider(settings) };
    try {
      const key = await current.provider(properties);
      lastKeys.set(source, key);
      return key;
    } catch (error) {
      // A file may be half written. The service knows whether the last key is still valid.
      const last = lastKeys.get(source);
      if (last === undefined || last.expiration !== undefined) throw error;
      if (error instanceof CredentialProcessError) throw error;
      return last;
    }
  };
  // Without this mark, the client would keep the first key that has no expiry.
  return withInvalidate(Object.assign(provider, { memoized: true }), () => current?.provider);
}

/** Through `invalidate`, the client drops a key that S3 calls expired, and tries again. */
function withInvalidate(outer: Provider, inner: () => Provider | undefined): Provider {
  return Object.defineProperty(outer, "invalidate", { get: () => Object(inner()).invalidate });
}

function pathsOfFiles(): readonly string[] {
  return Object.entries(FILES).map(([variable, name]) =>
    (process.env[variable] || `~/.aws/${name}`).replace(/^~(?=\/)/u, () => homedir()),
  );
}

async function stampOfFiles(): Promise<string> {
  const stamps = pathsOfFiles().map((path) =>
    stat(path).then(
      ({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`,
      () => "missing",
    ),
  );
  return (await Promise.all(stamps)).join();
}

/** The providers are tried in a row, and only their log has the errors of all but the last one. */
function defaultProvider(settings: S3ClientConfig): Provider {
  let failure: string | undefined;
  const ignore = (): void => undefined;
  const debug = (message: unknown): void => {
    const [found, output, complaint] = PROCESS_FAILURE.exec(String(message)) ?? [];
    if (found !== undefined) failure = (output ?? complaint)?.trim() || "it gave no reason";
  };
  const { warn, error } = console;
  const uncached = { ignoreCache: true, logger: { debug, info: ignore, warn, error } };
  const { credentials } = new S3Client({ ...settings, ...uncached }).config;
  const provider: Provider = async (properties) => {
    failure = undefined;
    try {
      return await credentials(properties);
    } catch (cause) {
      throw failure === undefined ? cause : new CredentialProcessError(failure, { cause });
    }
  };
  return withInvalidate(provider, () => credentials);
}
