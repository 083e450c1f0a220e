/** `raft-kv found`: founds a cluster of nodes with `--discover` (replica/discovery/founding.ts). */
import { randomUUID } from "node:crypto";
import { formatHostPort } from "../platform/address.ts";
import { SystemClock } from "../platform/clock.ts";
import { type FoundingOutcome, foundCluster } from "../replica/discovery/founding.ts";
import { Surveyor } from "../replica/discovery/survey.ts";
import { HttpNetwork } from "../replica/peer/index.ts";
import { loadPeerSecrets, PeerSecretError } from "../replica/peer/security/peer-secret.ts";
import { foundHelp } from "./settings/cli-help.ts";
import { serverSchema } from "./settings/config.ts";
import { type FoundOptions, foundSchema } from "./settings/found-options.ts";
import { asksForHelp, ConfigError, type OptionSources, parseOptions } from "./settings/options.ts";

/** Returns the exit code. */
export async function runFound(sources: OptionSources): Promise<number> {
  const { stdout, stderr } = process;
  if (asksForHelp(sources.args)) {
    stdout.write(foundHelp());
    return 0;
  }
  try {
    const rules = { command: "found", foreign: serverSchema };
    const outcome = await found(parseOptions(foundSchema, sources, rules).options);
    if (outcome.kind === "failed") {
      stderr.write(`raft-kv found: ${outcome.reason}\n`);
      return 1;
    }
    const what = outcome.kind === "founded" ? "is founded" : "exists already; nothing changed";
    stdout.write(`the cluster ${outcome.clusterId} ${what}\n`);
    return 0;
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof PeerSecretError)) throw error;
    stderr.write(`${error.message}\n`);
    return 2;
  }
}

function found(options: FoundOptions): Promise<FoundingOutcome> {
  const { peerEncryption: encryption, token } = options;
  const clock = new SystemClock();
  const secrets = loadPeerSecrets({ ...options, makesPeerSecret: false });
  const network = new HttpNetwork(clock, { encryption, secrets });
  const names = options.discover.map(formatHostPort);
  const surveyor = new Surveyor({ network, clock, secrets, token, names });
  const waits = (reason: string): void => void process.stderr.write(`waiting: ${reason}\n`);
  return new Promise((resolve) => {
    foundCluster({ ...options, attempt: randomUUID() }, { surveyor, clock, waits }, (outcome) => {
      surveyor.close();
      network.close(() => resolve(outcome));
    });
  });
}
