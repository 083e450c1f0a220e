/**
 * Errors that stop a node, because replicas of different builds, or with damaged state, would
 * otherwise diverge. They are never an answer to a client.
 */
abstract class KvError extends Error {
  abstract readonly code: string;
}

/** A committed command has a version, kind or format that this build does not know. */
export class UnsupportedCommandError extends KvError {
  override readonly name = "UnsupportedCommandError";
  readonly code = "UNSUPPORTED_COMMAND";
}

/** `what` names the part that only a newer build can have written. */
export function unsupportedCommand(what: string, found: number): UnsupportedCommandError {
  return new UnsupportedCommandError(
    `a committed command has ${what} ${found}, which this build does not know; ` +
      "start the build that the other members run",
  );
}

/** The feature level of the group is higher than this build supports. */
export class UnsupportedFeatureLevelError extends KvError {
  override readonly name = "UnsupportedFeatureLevelError";
  readonly code = "UNSUPPORTED_FEATURE_LEVEL";
}

/** A section of a snapshot is unknown, incomplete or malformed. */
export class SnapshotFormatError extends KvError {
  override readonly name = "SnapshotFormatError";
  readonly code = "SNAPSHOT_FORMAT";
}
