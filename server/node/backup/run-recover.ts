/** The command `raft-kv recover`: its arguments and messages. */
import { shellWord } from "../../../clients/contract.ts";
import { clusterIdOf } from "../../replica/members/cluster-id.ts";
import { recoverHelp } from "../settings/cli-help.ts";
import { serverSchema } from "../settings/config.ts";
import { asksForHelp } from "../settings/options.ts";
import { type Recovered, recover } from "./recover.ts";
import { restoredIdOf } from "./restore.ts";

/** Returns the exit code: 0 for a backup, 1 without one, 2 for wrong arguments. */
export async function runRecover(args: readonly string[]): Promise<number> {
  if (asksForHelp(args)) {
    process.stdout.write(recoverHelp());
    return 0;
  }
  const [directory, file, ...others] = args;
  if (directory === undefined || file === undefined || others.length > 0) {
    process.stderr.write(recoverHelp());
    return 2;
  }
  try {
    process.stdout.write(`${report(await recover(directory, file), file).join("\n")}\n`);
    return 0;
  } catch (error) {
    process.stderr.write(`raft-kv: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  }
}

function report(found: Recovered, file: string): readonly string[] {
  const { keys, revision, lastIndex, lastTerm, doubtful, damage, own, backup } = found;
  const { previous } = backup;
  const place = own === undefined ? "ID=PEER/CLIENT" : memberText(own);
  const id = own?.id ?? "ID";
  return [
    `${file}: ${keys} keys at revision ${revision}, everything on this disk`,
    ...(previous === undefined ? [] : [`There was such a file before; it is now ${previous}.`]),
    `Its last entry has index ${lastIndex} and term ${lastTerm}. If several nodes remain, repeat this for each, and use the`,
    "one whose last entry has the highest term, and then the highest index.",
    doubtful === 0
      ? "All entries were committed."
      : `It is not known whether the last ${doubtful} entries were acknowledged.`,
    "Writes that only the lost nodes had acknowledged are missing.",
    ...damage.map(
      ({ file: where, offset }) => `Damaged: ${where} at ${offset}; the backup ends before that.`,
    ),
    "To create a new cluster from it, with an empty --data:",
    `  raft-kv server --id ${id} --cluster ${shellWord(place)} --restore ${shellWord(file)} --data DIR`,
    ...joinLines(found),
    "Then add nodes with `raft-kv member add`.",
  ];
}

/** The id lacks the random part of a lone founder, without which the node accepts its data, too. */
function joinLines({ own, backup }: Recovered): readonly string[] {
  if (own === undefined)
    return ["Once it serves, restart it with the line that `member add` prints."];
  const clusterId = restoredIdOf(
    clusterIdOf(serverSchema.shape.token.parse(undefined), [own]),
    backup,
  );
  return [
    "Once it serves, restart it with this line, which never bootstraps another cluster:",
    `  raft-kv join ${shellWord(`${memberText(own)}@${clusterId}`)} --data DIR --peer-secret-file DIR/peer-secret`,
    "If you restore with other addresses, --token or --restore-clock, `member add` prints the line.",
    "If this node loses its disk later, it needs the longer line that `member replace` prints.",
  ];
}

function memberText({ id, peerAddress, clientAddress }: NonNullable<Recovered["own"]>): string {
  return `${id}=${peerAddress}/${clientAddress}`;
}
