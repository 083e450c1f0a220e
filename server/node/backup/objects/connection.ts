/**
 * Configures the S3 client for backups. Keys, region and endpoint come from the usual places:
 * environment variables, `~/.aws`, or the role of a machine, container or pod.
 */
import http from "node:http";
import https from "node:https";
import { S3Client, type S3ClientConfig } from "@aws-sdk/client-s3";
import { followCredentials } from "./credentials.ts";
import { followRedirects } from "./redirects.ts";
import { type RetryClock, retryUntilDeadline } from "./retries.ts";

/** The default region. The client follows the service's redirect to a bucket in another region. */
const REGION = "us-east-1";
const TRIES_MIN = 8;
const CONNECT_MS = 10_000;
/** How long a connection may transfer nothing. */
const SILENCE_MS = 30_000;
const NO_WARNING = "AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED";

export function connect(settings: S3ClientConfig, clock: RetryClock): S3Client {
  let region: Promise<string> | undefined;
  const common: S3ClientConfig = {
    region: () => {
      region ??= configuredRegion();
      return region;
    },
    requestHandler: { connectionTimeout: CONNECT_MS, socketTimeout: SILENCE_MS, ...proxyAgents() },
  };
  const client = quietly(
    () =>
      new S3Client({
        ...common,
        credentials: followCredentials(common),
        retryStrategy: retryUntilDeadline(clock, TRIES_MIN),
        followRegionRedirects: true,
        // Other services support few of Amazon's checksums. All support the one in uploads.
        requestChecksumCalculation: "WHEN_REQUIRED",
        responseChecksumValidation: "WHEN_REQUIRED",
        ...settings,
      }),
  );
  const { config } = client;
  const { endpointProvider } = config;
  // Other services rarely have a host name for each bucket.
  const allowsPaths = process.env["AWS_S3_FORCE_PATH_STYLE"] !== "false";
  config.endpointProvider = (parameters, context) => {
    const ForcePathStyle = allowsPaths && parameters.Endpoint !== undefined;
    return endpointProvider({ ...parameters, ForcePathStyle }, context);
  };
  client.middlewareStack.addRelativeTo(followRedirects, {
    relation: "before",
    toMiddleware: "httpSigningMiddleware",
    name: "followRedirects",
  });
  return client;
}

/**
 * Node.js gives its global agent `proxyEnv` if it can and shall use a proxy. The client needs whole
 * agents, since it ignores the options for its own ones in a large upload.
 */
function proxyAgents(): Readonly<Record<string, http.Agent>> {
  const proxyEnv: unknown = Object(https.globalAgent.options).proxyEnv;
  if (proxyEnv === undefined) return {};
  // The client's timeouts leave an unanswered tunnel open, which keeps the process alive.
  const options = { keepAlive: true, proxyEnv, timeout: CONNECT_MS };
  return { httpAgent: new http.Agent(options), httpsAgent: new https.Agent(options) };
}

/** The client requires a region, although other services ignore it. */
async function configuredRegion(): Promise<string> {
  const named = process.env["AWS_REGION"] || process.env["AWS_DEFAULT_REGION"];
  if (named) return named;
  return await new S3Client({}).config.region().catch(() => REGION);
}

/** Hides the client's warning about Node.js versions that it will no longer support one day. */
function quietly<Made>(make: () => Made): Made {
  const before = process.env[NO_WARNING];
  process.env[NO_WARNING] = "true";
  try {
    return make();
  } finally {
    if (before === undefined) delete process.env[NO_WARNING];
    else process.env[NO_WARNING] = before;
  }
}
