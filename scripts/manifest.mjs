/** Prints docs/deploy/kubernetes.yaml, which is the Helm chart with secrets that the user creates. */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const CHART = fileURLToPath(new URL("../docs/deploy/helm", import.meta.url));
const VALUES = "existingSecret=raft-kv,tls.existingSecret=raft-kv-tls,shortNames=true";

const HEADER = `# Three nodes. docs/kubernetes.md, "Without Helm", has the secrets that they need, and the command that
# founds the cluster.
#
# Generated from the chart. After a change there: node scripts/manifest.mjs > docs/deploy/kubernetes.yaml
`;

const rendered = execFileSync("helm", ["template", "raft-kv", CHART, "--set", VALUES], {
  encoding: "utf8",
  stdio: "pipe",
});
// Versions of Helm differ in their empty lines.
process.stdout.write(HEADER + rendered.replaceAll(/^(?:# Source: .*)?\n/gmu, ""));
