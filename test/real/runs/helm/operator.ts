/** A person with a shell, a clone and a kubeconfig, who types the manual's blocks on Kubernetes. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findProgram, outputOf } from "../../../../loadtest/processes/program.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { ROOT, serverScript } from "../../support/cluster-process.ts";
import { snippetsOf } from "../../support/snippets.ts";
import type { World } from "./world.ts";

const BLOCKS = snippetsOf("docs/kubernetes.md")
  .filter(({ language }) => language === "sh")
  .map(({ text }) => text);
const LIMIT_SECONDS = 120;

export class Operator {
  readonly world: World;
  readonly namespace: string;
  readonly typed = new Set<string>();
  readonly #home: string;

  constructor(world: World, namespace: string) {
    this.world = world;
    this.namespace = namespace;
    this.#home = join(world.directory, `operator-${namespace}`);
    mkdirSync(join(this.#home, "bin"), { recursive: true });
    symlinkSync(join(ROOT, "docs"), join(this.#home, "docs"));
    const view = ["--kubeconfig", world.kubeconfig, "config", "view", "--flatten"];
    writeFileSync(join(this.#home, "kubeconfig"), execFileSync("kubectl", view), { mode: 0o600 });
    const scripts = {
      "raft-kv": `exec '${process.execPath}' '${serverScript()}' "$@"`,
      // `kubectl exec [-i] POD -- COMMAND` would need the streams of a real kubelet.
      kubectl: `[ "$1" = exec ] || exec '${findProgram("kubectl")}' "$@"
        if [ "$2" = -i ]; then shift; else exec < /dev/null; fi
        pod=$2; shift 3
        exec '${join(world.pods, namespace)}'/$pod/exec "$@"`,
    };
    for (const [name, script] of Object.entries(scripts)) {
      writeFileSync(join(this.#home, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
  }

  /** Types the first block that contains `part`, with the user's own words for those of `own`. */
  type(part: string, own: Readonly<Record<string, string>> = {}): Promise<string> {
    const block = BLOCKS.find((text) => text.includes(part));
    assert.ok(block !== undefined, `the page has no "${part}"`);
    this.typed.add(block);
    return this.run(Object.entries(own).reduce((text, pair) => text.replace(...pair), block));
  }

  /** Resolves with both outputs, and rejects at the first command that fails. */
  run(lines: string): Promise<string> {
    const script = `export KUBECONFIG="$PWD/kubeconfig" PATH="$PWD/bin:$PATH"\n${lines}`;
    const args = ["-e", "-o", "pipefail", "-c", script];
    return outputOf({ file: "bash", args, directory: this.#home }, LIMIT_SECONDS).catch((cause) => {
      throw new Error(`in ${this.namespace}:\n${lines}`, { cause });
    });
  }

  read(file: string): string {
    return readFileSync(join(this.#home, file), "utf8").trim();
  }

  async until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const patience = { what, limitMs: LIMIT_SECONDS * 1_000, everyMs: 500 };
    await until(patience, async () => ((await holds()) ? true : undefined));
  }

  report(step: string, result: string): void {
    const seconds = (performance.now() / 1_000).toFixed(0).padStart(3);
    console.log(`${seconds} s  ${this.namespace.padEnd(7)}  ${step}: ${result}`);
  }

  /** What explains a failure: the objects, the warnings, and the end of each pod's log. */
  evidence(): Promise<string> {
    return this.run(`kubectl get pods,pvc,statefulsets,jobs --output wide
      kubectl events --types Warning | tail -n 10
      tail -v -n 8 '${join(this.world.pods, this.namespace)}'/*/log || true`);
  }
}

export function assertAllTyped(operators: readonly Operator[]): void {
  const left = BLOCKS.filter((block) => !operators.some(({ typed }) => typed.has(block)));
  assert.deepEqual(left, [], "these blocks of the page were not typed");
}
