/** An entry in the tables of commands. */
import type { ByteString } from "../../../kv/index.ts";
import type { Features } from "../../../platform/features.ts";
import type { Action } from "../action.ts";
import type { Session } from "../connection/session.ts";
import type { CommandDescription } from "./description.ts";

export interface Command extends CommandDescription {
  /** The feature that brings the command's operation. Until then the command is refused. */
  readonly needs?: keyof Features;
  /**
   * `words` are the arguments after the name. Their number matches `arity`. Those that `keys`
   * and `storesAt` name carry their database, so a reply shows only their `nameOf`. Any other
   * word that is a key needs `keyIn`.
   */
  readonly compile: (words: readonly ByteString[], session: Session) => Action;
}

export type Commands = Readonly<Record<string, Command>>;
