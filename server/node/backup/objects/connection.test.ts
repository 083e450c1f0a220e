import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { homedir, tmpdir } from "node:os";
import { join, relative } from "node:path";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { ObjectService } from "./object-service.ts";

interface Sent {
  readonly hostname: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

interface Bucket {
  /** Sends one request, and resolves with its address and its key. */
  readonly ask: () => Promise<string>;
  readonly reconnect: () => void;
  readonly write: (file: "credentials" | "config", text: string) => void;
}

/** Sets up a bucket that records requests instead of sending them, and a `~/.aws` of its own. */
function bucketFor(context: TestContext, variables: NodeJS.ProcessEnv = {}): Bucket {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-aws-"));
  const { env } = process;
  process.env = {
    PATH: env["PATH"],
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_SHARED_CREDENTIALS_FILE: join(folder, "credentials"),
    AWS_CONFIG_FILE: join(folder, "config"),
    AWS_ENDPOINT_URL: "http://s3.invalid",
    ...variables,
  };
  context.after(() => {
    process.env = env;
    rmSync(folder, { recursive: true });
  });
  let last = "";
  const handle = async ({ hostname, path, headers }: Sent): Promise<unknown> => {
    last = `${hostname}${path} ${/Credential=([^/]+)/u.exec(headers["authorization"] ?? "")?.[1]}`;
    if (last.endsWith(" expired")) {
      const body = Readable.from([Buffer.from("<Error><Code>ExpiredToken</Code></Error>")]);
      return { response: { statusCode: 400, headers: {}, body } };
    }
    return { response: { statusCode: 204, headers: {}, body: Readable.from([]) } };
  };
  const connect = (): ObjectService => new ObjectService("bucket", { requestHandler: { handle } });
  let service = connect();
  return {
    ask: () => service.remove("key").then(() => last),
    reconnect: () => {
      service = connect();
    },
    write: (file, text) => writeFileSync(join(folder, file), text),
  };
}

function profileWith(key: string): string {
  return `[default]\naws_access_key_id = ${key}\naws_secret_access_key = not-a-secret\n`;
}

test("a key that is renewed in the credentials file signs the next request", async (context) => {
  const { ask, write } = bucketFor(context);
  write("credentials", profileWith("old"));
  assert.equal(await ask(), "s3.invalid/bucket/key old");
  write("credentials", "[default]\naws_access_");
  assert.equal(await ask(), "s3.invalid/bucket/key old");
  write("credentials", profileWith("renewed"));
  assert.equal(await ask(), "s3.invalid/bucket/key renewed");
});

test("a new client, as for --verify, uses its profile's last key if the file has none", async (context) => {
  const { ask, reconnect, write } = bucketFor(context);
  write("credentials", profileWith("mine"));
  await ask();
  write("credentials", "");
  reconnect();
  assert.equal(await ask(), "s3.invalid/bucket/key mine");
  process.env["AWS_PROFILE"] = "other";
  reconnect();
  await assert.rejects(ask(), /no credentials/u);
});

test("a credential_process runs once while the files stay the same", async (context) => {
  const { ask, write } = bucketFor(context);
  const key = `{"Version":1,"AccessKeyId":"'$$'","SecretAccessKey":"not-a-secret"}`;
  write("config", `[default]\ncredential_process = echo '${key}'\n`);
  const first = await ask();
  assert.match(first, /key \d+$/u);
  assert.equal(await ask(), first);
});

test("a failed credential_process is reported with its reason, not its command", async (context) => {
  const { ask, write } = bucketFor(context);
  const reasons = {
    "echo the vault is sealed >&2 && false password": "the vault is sealed",
    "false password": "it gave no reason",
    "echo password": "credential_process returned invalid JSON.",
  };
  for (const [command, reason] of Object.entries(reasons)) {
    write("config", `[default]\ncredential_process = ${command}\n`);
    const failed = "cannot be accessed: the credential_process of the profile failed";
    await assert.rejects(ask(), { message: `s3://bucket/key ${failed}: ${reason}` });
  }
});

test("AWS_S3_FORCE_PATH_STYLE=false puts the bucket into the host name", async (context) => {
  const { ask, write } = bucketFor(context, { AWS_S3_FORCE_PATH_STYLE: "false" });
  write("credentials", profileWith("mine"));
  assert.equal(await ask(), "bucket.s3.invalid/key mine");
});

test("The region comes from either variable, else from the profile", async (context) => {
  const { ask, reconnect, write } = bucketFor(context, { AWS_ENDPOINT_URL: "" });
  write("credentials", profileWith("mine"));
  write("config", "[default]\nregion = eu-west-1\n");
  assert.equal(await ask(), "bucket.s3.eu-west-1.amazonaws.com/key mine");
  const regions = { AWS_DEFAULT_REGION: "eu-west-2", AWS_REGION: "eu-west-3" };
  for (const [variable, region] of Object.entries(regions)) {
    process.env[variable] = region;
    reconnect();
    assert.equal(await ask(), `bucket.s3.${region}.amazonaws.com/key mine`);
  }
});

test("A key that is renewed in a file named with ~ signs the next request", async (context) => {
  const { ask, reconnect, write } = bucketFor(context, { HOME: homedir() });
  const variable = "AWS_SHARED_CREDENTIALS_FILE";
  process.env[variable] = `~/${relative(homedir(), process.env[variable] ?? "")}`;
  reconnect();
  for (const key of ["old", "renewed"]) {
    write("credentials", profileWith(key));
    assert.equal(await ask(), `s3.invalid/bucket/key ${key}`);
  }
});

test("A role's key is replaced when S3 calls it expired, and not otherwise", async (context) => {
  const keys = ["expired", "new", "needless"];
  const rest = { SecretAccessKey: "not-a-secret", Token: "t", Expiration: "2999-01-01T00:00:00Z" };
  const agent = createServer((_request, response) =>
    response.end(JSON.stringify({ AccessKeyId: keys.shift(), ...rest })),
  );
  await once(agent.listen(0, "127.0.0.1"), "listening");
  context.after(() => agent.close());
  const address = `http://127.0.0.1:${(agent.address() as AddressInfo).port}`;
  const { ask } = bucketFor(context, { AWS_CONTAINER_CREDENTIALS_FULL_URI: address });
  assert.equal(await ask(), "s3.invalid/bucket/key new");
  assert.equal(await ask(), "s3.invalid/bucket/key new");
});

test("An expired key that nobody renews fails its request", async (context) => {
  const { ask, write } = bucketFor(context);
  write("credentials", profileWith("expired"));
  await assert.rejects(ask(), /expired/iu);
});
