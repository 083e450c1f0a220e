/**
 * Stands in for a container engine. A container is a process with the pod's user and host name,
 * under a read-only root that has this machine's /usr and /etc, the image's files and the volumes.
 * Its mounts are in a namespace of its own, so nobody else sees them, and they end with it.
 */
import { type ChildProcess, spawn } from "node:child_process";
import {
  chmodSync,
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Pod } from "./api.ts";
import { resolverOf } from "./network.ts";

export interface Image {
  readonly files: string;
  readonly env: Readonly<Record<string, string>>;
}

export interface Sandbox {
  readonly pod: Pod;
  readonly address: string;
  readonly image: Image;
  /** The variables that come from Secrets. */
  readonly secrets: Readonly<Record<string, string>>;
  /** For the pod's own files. */
  readonly directory: string;
  /** The directory of each volume by its name. */
  readonly volumes: ReadonlyMap<string, string>;
}

const PATH = "/usr/local/sbin:/node:/usr/sbin:/usr/bin:/sbin:/bin";
/** For the command line, because all pods and Kubernetes share one machine. */
const PATIENT = { RAFT_KV_TIMEOUT_MS: "30s" };

/** Copies what the Dockerfile of a built checkout copies, and takes the variables that it sets. */
export function imageOf(checkout: string, files: string): Image {
  for (const path of ["package.json", "dist/bin"]) {
    cpSync(join(checkout, path), join(files, path), { recursive: true });
  }
  const [, line = ""] =
    /^ENV (.*)$/mu.exec(readFileSync(join(checkout, "Dockerfile"), "utf8")) ?? [];
  return { files, env: Object.fromEntries(line.split(" ").map((pair) => pair.split("="))) };
}

/** Also writes the script `exec` beside the log, which runs a command in the container. */
export function startContainer(sandbox: Sandbox): ChildProcess {
  const { pod, directory } = sandbox;
  const [{ command, args }] = pod.spec.containers;
  const env = environmentOf(sandbox);
  const { runAsUser, fsGroup } = pod.spec.securityContext;
  const root = join(directory, "root");
  mkdirSync(root, { recursive: true });
  writeFileSync(join(directory, "resolv.conf"), resolverOf(pod.metadata.namespace));
  const enter = quoted([
    "chroot",
    `--userspec=${runAsUser}:${fsGroup}`,
    root,
    "env",
    "-i",
    ...Object.entries(env).map((pair) => pair.join("=")),
  ]);
  const words = [...command, ...args].map((word) => expanded(word, env));
  const script = [
    ...mountsOf(sandbox, root),
    "touch ../entered",
    `exec ${enter} ${quoted(words)}`,
  ].join("\n");
  const log = openSync(join(directory, "log"), "a");
  const child = spawn("unshare", ["--mount", "--uts", "sh", "-ec", script], {
    stdio: ["ignore", log, log],
  });
  closeSync(log);
  const exec = `#!/bin/sh\nexec nsenter --target ${child.pid} --mount --uts ${enter} "$@"\n`;
  writeFileSync(join(directory, "exec"), exec);
  chmodSync(join(directory, "exec"), 0o755);
  return child;
}

/** Whether the mounts are complete, so that `exec` finds the container's files. */
export function hasEntered({ directory }: Sandbox): boolean {
  return existsSync(join(directory, "entered"));
}

function environmentOf({ pod, image, address, secrets }: Sandbox): Record<string, string> {
  const env: Record<string, string> = { PATH, HOSTNAME: pod.metadata.name, ...PATIENT };
  Object.assign(env, image.env, secrets);
  for (const { name, value, valueFrom } of pod.spec.containers[0].env) {
    env[name] = valueFrom === undefined ? expanded(value, env) : pod.metadata.name;
  }
  // All pods share one network namespace, so "any address" has to become the pod's own.
  const own = Object.entries(env).map(([name, value]) => [name, value.replace("0.0.0.0", address)]);
  return Object.fromEntries(own);
}

/** Kubernetes replaces $(NAME) if there is such a variable, and $$ by $. */
function expanded(text: string, env: Readonly<Record<string, string>>): string {
  return text.replaceAll(/\$\$|\$\((\w+)\)/gu, (whole, name: string | undefined) =>
    name === undefined ? "$" : (env[name] ?? whole),
  );
}

function mountsOf({ pod, image, volumes }: Sandbox, root: string): readonly string[] {
  const bind = (from: string, to: string, readOnly: boolean): string =>
    `mount --bind -o X-mount.mkdir,${readOnly ? "ro" : "rw"} ${quoted([from, root + to])}`;
  return [
    `hostname ${quoted([pod.metadata.name])}`,
    `mount -t tmpfs -o mode=755 root ${quoted([root])}`,
    `cd ${quoted([root])}`,
    "mkdir dev proc sys node && touch node/node",
    "for path in bin sbin lib lib64; do ln -s usr/$path $path; done",
    "for path in dev proc sys; do mount --rbind /$path $path; done",
    bind("/usr", "/usr", true),
    bind("/etc", "/etc", true),
    bind(image.files, "/raft-kv", true),
    `mount --bind ${quoted([process.execPath])} node/node`,
    "mount --bind ../resolv.conf etc/resolv.conf",
    ...pod.spec.containers[0].volumeMounts.flatMap(({ name, mountPath, readOnly }) => {
      const from = volumes.get(name);
      return from === undefined ? [] : [bind(from, mountPath, readOnly)];
    }),
    `mount -o remount,bind,ro ${quoted([root])}`,
  ];
}

function quoted(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}
