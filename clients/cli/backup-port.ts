/** The functions for backup files that the command line needs. Types only. */

/** The description of a backup. */
export interface BackupSummary {
  readonly cluster: string;
  readonly node: number;
  readonly revision: number;
  readonly keys: number;
  readonly time: string;
  readonly software: string;
  readonly consistency: string;
  /** The index of the last log entry in it. */
  readonly index: number;
  readonly clusterTime: number;
}

/** A new backup. `previous` is the new path of the file that it replaced. */
export interface BackupMade extends BackupSummary {
  readonly name: string;
  readonly previous?: string;
}

/** Writes and checks the bytes of one backup. */
export interface BackupWriter {
  write(bytes: Uint8Array): Promise<void>;
  /** Called when the backup is complete. It gets its name once it is durable. */
  finish(): Promise<BackupMade>;
  /** Removes the incomplete file. */
  abandon(): Promise<void>;
}

/** Writes the log entries between two backups to files beside them. */
export interface JournalWriter {
  /** The index of its last entry. */
  readonly after: number;
  /** The size of the entries that are not in a file yet. */
  readonly bytes: number;
  /** Adds the next entries. Throws if they do not follow. */
  add(bytes: Uint8Array): void;
  /** Continues after a backup, because the entries before it are lost. */
  skipTo(index: number): void;
  /** Writes the entries since the last file to a new one, if there are any. */
  publish(): Promise<void>;
}

/** The moment of a restore. An infinite time means the end of the journal. */
export type Moment = { readonly revision: number } | { readonly timeMs: number };

/** A place for backups. */
export interface BackupPlace {
  /** The address of the place, for people on other machines. */
  readonly address: string;
  begin(): BackupWriter;
  /**
   * Removes all backups of the cluster but the newest ones, of which `newest` is the last, and
   * returns their names.
   */
  keepNewest(count: number, newest: BackupSummary): Promise<readonly string[]>;
  /** Continues the journal of that cluster, or begins one after this backup. */
  journal(backup: BackupSummary): Promise<JournalWriter>;
}

export interface BackupFiles {
  /** A single file. An existing one is renamed, if the place is a directory. */
  file(path: string): BackupPlace;
  /** A directory, or `s3://BUCKET/PREFIX`. Each backup is named by its time. */
  directory(address: string): BackupPlace;
  /** Reads a whole backup as a restore does. Rejects with the position of any damage. */
  verify(path: string): Promise<BackupSummary>;
  /** Makes a backup of an earlier moment. `from` is a directory of backups, or a single one. */
  rewind(from: string, moment: Moment, path: string): Promise<BackupMade>;
}
