/**
 * `raft-kv completion SHELL`: the completion scripts for bash, zsh and fish. They are short,
 * because they run `raft-kv completion words` at each Tab, so the offers always match this version.
 *
 * Any client can write keys, so they are never evaluated, and are quoted on the command line.
 */
import { UsageError } from "./arguments.ts";
import { COMMANDS, isClientCommand } from "./commands.ts";
import { type Context, EXIT, type Offer } from "./context.ts";
import { offersFor } from "./offers.ts";
import { write } from "./output.ts";

const SCRIPTS = {
  bash: `# In ~/.bashrc: eval "$(raft-kv completion bash)"
_raft_kv() {
  local line="\${COMP_LINE:0:COMP_POINT}" word summary typed
  local -a words
  read -ra words <<< "$line"
  [[ "$line" == *[[:space:]] ]] && words+=("")
  typed="\${words[\${#words[@]} - 1]}"
  COMPREPLY=()
  while IFS=$'\\t' read -r word summary; do
    printf -v word %q "$word"
    # Bash takes what follows a colon or an equals sign for a word of its own.
    [[ "$typed" == *[:=]* ]] && word="\${word#"\${typed%"\${typed##*[:=]}"}"}"
    COMPREPLY+=("$word")
  done < <("\${1/#\\~/$HOME}" completion words -- "\${words[@]:1}" 2> /dev/null)
}
complete -F _raft_kv raft-kv
`,
  zsh: `# In ~/.zshrc, behind compinit: eval "$(raft-kv completion zsh)"
_raft_kv() {
  local word summary
  local -a offers
  while IFS=$'\\t' read -r word summary; do
    offers+=("\${\${word//\\\\/\\\\\\\\}//:/\\\\:}:$summary")
  done < <("\${(Q)words[1]}" completion words -- "\${(@Q)words[2,CURRENT]}" 2> /dev/null)
  _describe raft-kv offers
}
compdef _raft_kv raft-kv
`,
  fish: `# In ~/.config/fish/config.fish: raft-kv completion fish | source
function _raft_kv
  set -l words (commandline -opc) (commandline -ct)
  $words[1] completion words -- $words[2..] 2> /dev/null
end
complete -c raft-kv -f -a '(_raft_kv)'
`,
} as const;

export async function completion(
  context: Context,
  [shell = "", ...words]: readonly string[],
): Promise<number> {
  const { io } = context;
  if (shell === "words") {
    const offers = await offersFor(
      words.slice(0, -1),
      words.at(-1) ?? "",
      await commands(io),
      context,
    );
    const lines = offers.map(({ word, summary }) => `${word}\t${summary.slice(0, 80)}\n`);
    await write(io.stdout, lines.join(""));
    return EXIT.ok;
  }
  const script = Object.entries(SCRIPTS).find(([name]) => name === shell)?.[1];
  if (script === undefined) throw new UsageError(`SHELL must be bash, zsh or fish, not ${shell}`);
  await write(io.stdout, script);
  return EXIT.ok;
}

async function commands({ otherCommands }: Context["io"]): Promise<readonly Offer[]> {
  return [...CLIENT_OFFERS, ...((await otherCommands?.()) ?? [])];
}

export const CLIENT_OFFERS: readonly Offer[] = Object.keys(COMMANDS)
  .filter(isClientCommand)
  .map((word) => ({ word, summary: COMMANDS[word].summary }));
