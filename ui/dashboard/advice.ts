/** Tells the commands in the advice of a finding from its sentences. */

export interface Advice {
  /** May have code between backticks. */
  readonly prose: string;
  /** The command with which the advice ends, if any. */
  readonly command: string | undefined;
}

/** A command is the whole advice or follows a colon, and has no punctuation of a sentence. */
const COMMAND = /(?<=^|: )(?:raft-kv|nc|ulimit|timedatectl) (?:(?![.,;] |\.$)[^`])+$/u;

export function adviceOf(text: string): Advice {
  const found = COMMAND.exec(text);
  return { prose: text.slice(0, found?.index).trim(), command: found?.[0] };
}
