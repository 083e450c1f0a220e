/** Tests backups on a real S3 service: MinIO, if it is installed. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { CreateBucketCommand, S3Client } from "@aws-sdk/client-s3";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import {
  clientOf,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { skipWithoutProgram } from "../support/programs.ts";

const skip = skipWithoutProgram("minio");
const KEY = { accessKeyId: "operator", secretAccessKey: "not-a-secret" };
const BUCKET = "backups";
/** The values are large enough for an upload in several parts. */
const VALUES = 40;
const VALUE_BYTES = 1_000_000;

interface Service {
  readonly url: string;
  readonly process: ChildProcess;
}

async function startService(directory: string): Promise<Service> {
  const [port, console] = await freePorts(2);
  const address = `127.0.0.1:${port}`;
  const words = ["server", directory, "--address", address, "--console-address"];
  const env = {
    ...process.env,
    MINIO_ROOT_USER: KEY.accessKeyId,
    MINIO_ROOT_PASSWORD: KEY.secretAccessKey,
  };
  const service = spawn("minio", [...words, `127.0.0.1:${console}`], { env, stdio: "ignore" });
  const url = `http://${address}`;
  const client = new S3Client({
    credentials: KEY,
    region: "us-east-1",
    endpoint: url,
    forcePathStyle: true,
  });
  await until({ what: "the bucket is made", limitMs: PATIENCE_MS }, async () => {
    const command = new CreateBucketCommand({ Bucket: BUCKET });
    return await client.send(command).then(
      () => true as const,
      () => undefined,
    );
  });
  return { url, process: service };
}

async function withService(use: (environment: NodeJS.ProcessEnv) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-s3-"));
  const service = await startService(directory);
  try {
    await use({
      ...process.env,
      AWS_ACCESS_KEY_ID: KEY.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEY.secretAccessKey,
      AWS_ENDPOINT_URL: service.url,
    });
  } finally {
    service.process.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

interface Typed {
  readonly code: number;
  readonly output: string;
  readonly complaint: string;
}

function type(env: NodeJS.ProcessEnv, ...words: readonly string[]): Promise<Typed> {
  const settings = { env, timeout: PATIENCE_MS };
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [serverScript(), ...words, "-o", "json"],
      settings,
      (error, output, complaint) => {
        resolve({ code: error === null ? 0 : Number(error.code ?? -1), output, complaint });
      },
    );
  });
}

test("backups go to a service for S3 and come back from it", { skip }, async () => {
  await withService(async (environment) => {
    await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
      const kv = clientOf(cluster);
      await kv.put("small", "1");
      const env = { ...environment, RAFT_KV_ENDPOINTS: cluster.endpoints.join() };
      const place = `s3://${BUCKET}/of/raft-kv`;
      const made = [await type(env, "backup", "--to", place)];
      for (let key = 0; key < VALUES; key += 1) {
        await kv.put(`k/${key}`, `${key}`.padEnd(VALUE_BYTES, "x"));
      }
      await kv.close();
      for (let more = 0; more < 2; more += 1) {
        // The names of backups have a resolution of a second.
        await until({ what: "the next second", limitMs: PATIENCE_MS }, () => isNewSecond());
        made.push(await type(env, "backup", "--to", place, "--keep", "2"));
      }
      for (const { code, complaint } of made) assert.equal(code, 0, complaint);
      const answers = made.map(({ output }) => JSON.parse(output));
      assert.deepEqual(answers[2].removed, [answers[0].file]);
      const { file } = answers[2];
      const name =
        /^s3:\/\/backups\/of\/raft-kv\/raft-kv-[\da-f]{8}-\d{8}T\d{6}Z-[\da-f]{8}\.backup$/u;
      assert.match(file, name);
      const verified = await type(env, "verify", file);
      assert.equal(JSON.parse(verified.output).keys, VALUES + 1, verified.complaint);
      const gone = await type(env, "verify", answers[0].file);
      assert.match(gone.complaint, /answered with status 404, NoSuchKey/u);
      const stranger = { ...env, AWS_SECRET_ACCESS_KEY: "another" };
      const refused = await type(stranger, "backup", "--to", place);
      assert.equal(refused.code, 5);
      assert.match(refused.complaint, /answered with status 403, SignatureDoesNotMatch/u);
      await cluster.end(1, "SIGTERM");
      rmSync(cluster.node(1).directory, { recursive: true });
      await restoreFrom(file, environment, cluster.node(1).directory);
    });
  });
});

let secondBefore = "";
/** Uses the same clock as the names of backups. */
function isNewSecond(): true | undefined {
  const second = spawnSync("date", ["+%s"]).stdout.toString();
  const isNew = secondBefore !== "" && second !== secondBefore;
  secondBefore = second;
  return isNew ? true : undefined;
}

/** Starts a single node with its own ports. */
async function restoreFrom(file: string, env: NodeJS.ProcessEnv, directory: string): Promise<void> {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const ports = ["--listen", client ?? "", "--peer-listen", peer ?? ""];
  const words = ["server", "--id", "1", "--data", directory, "--restore", file, ...ports];
  const node = spawn(process.execPath, [serverScript(), ...words], { env, stdio: "ignore" });
  try {
    const what = "the restored node answers";
    const record = await until({ what, limitMs: PATIENCE_MS }, async () => {
      const answer = await fetch(`http://${client}/v1/kv/k%2F39`).catch(() => undefined);
      return answer?.ok === true ? JSON.parse(await answer.text()) : undefined;
    });
    assert.equal(record.value, "39".padEnd(VALUE_BYTES, "x"));
  } finally {
    node.kill("SIGKILL");
  }
}
