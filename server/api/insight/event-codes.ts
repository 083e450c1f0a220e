/**
 * The codes of log messages, for programs that read `/v1/events`. Messages may change, but a code
 * stays the same. Each code follows the beginning of its message. Messages with the same meaning
 * for a program share a code.
 */
const CODES: readonly (readonly [text: string, code: string])[] = [
  // Elections.
  ["won the election", "leading"],
  ["starting an election", "candidate"],
  ["no leader: asking for pre-votes", "pre-candidate"],
  ["following nobody", "no-leader"],
  ["following node", "following"],
  ["too many members are recovering", "recovered-together"],
  // Connections and members.
  ["lost the connection to a member", "link-lost"],
  ["a member refuses the connection", "call-refused"],
  ["closed a connection that violated the protocol", "protocol-error"],
  ["the members have changed", "members-changed"],
  ["a new member has all data", "member-promoted"],
  ["this node was removed", "removed"],
  ["first start: waiting", "founders-missing"],
  ["this disk is empty", "disk-empty"],
  ["this new member waits", "uncalled"],
  ["a member knows this node with another disk", "recalled"],
  ["this disk was empty", "recalled"],
  ["a caller with another peer secret", "unproven-claim"],
  // The process.
  ["limit on the state", "state-limit"],
  ["serving", "serving"],
  ["listening; serving once", "repairing"],
  ["stopping at once", "failed"],
  ["stopping", "stopping"],
  ["stopped", "stopped"],
  ["the shutdown takes too long", "stop-cut"],
  ["cannot start", "not-started"],
  ["the node has failed", "failed"],
  ["an invariant is broken", "invariant-broken"],
  ["this process was not scheduled", "stall"],
  ["this program blocked the event loop", "stall"],
  ["accepting fewer client connections", "few-open-files"],
  ["a setting has another effect", "setting"],
  ["the settings name another cluster", "cluster-renamed"],
  // Disk, log and snapshots.
  ["the disk was slow", "slow-disk"],
  ["the disk is full", "log-full"],
  ["the disk has space again", "log-has-room"],
  ["saved a snapshot", "snapshot-saved"],
  ["could not save a snapshot", "snapshot-failed"],
  ["sending a snapshot", "snapshot-sent"],
  ["installed a snapshot", "snapshot-installed"],
  ["skipped a damaged snapshot", "snapshot-damaged"],
  ["a follower is too far behind", "follower-behind"],
  ["removed a batch that a crash cut short", "log-cut"],
  ["repaired a copy of the hard state", "hard-state-repaired"],
  ["removed a leftover", "leftover-removed"],
  ["a forged message contained a term", "impossible-term"],
  ["continuing with the saved state", "state-kept"],
  ["the saved state does not fit", "state-not-kept"],
  ["could not save the state", "state-not-kept"],
  ["a client of etcd saves a snapshot", "snapshot-saved"],
  ["restored a backup", "restored"],
  ["the users and roles of etcd are not restored", "etcd-users-left-out"],
  ["the backup was restored before", "restored-before"],
  ["filling the engine again", "engine-refilled"],
  ["the file of the engine is damaged", "engine-damaged"],
  // Damage and repair.
  ["durable data is damaged", "damaged"],
  ["damage", "damaged"],
  ["repaired the log", "repaired"],
  ["cannot repair the log yet", "repair-waits"],
  ["recovering", "recovering"],
  ["the log is complete again", "whole"],
  ["this disk lacks entries", "older-copy"],
  ["the cluster continues without entries", "overruled"],
  ["the cluster has lost entries", "overruled"],
  ["fenced", "fenced"],
  ["the state of this replica differs", "state-differs"],
  ["the state of this replica differs again", "state-differs"],
  ["kept the files of the state", "state-set-aside"],
  ["the states of the replicas differ", "state-disputed"],
  ["a majority of the replicas agrees again", "state-agreed"],
  // Client ports.
  ["using a new certificate", "certificate-new"],
  ["keeping the old certificate", "certificate-refused"],
  ["the certificate expires soon", "certificate-ends"],
  ["the certificate has expired", "certificate-ends"],
  ["the token in --admin-token-file", "tokens-needed"],
  ["A request handler failed", "request-failed"],
  ["The HTTP adapter failed", "request-failed"],
  ["the HTTP server reported an error", "http-problem"],
  ["the server for Redis clients reported an error", "redis-problem"],
  ["closed the connection of a Redis client", "replies-unread"],
  ["the server for etcd's clients reported an error", "etcd-problem"],
  ["the warning limit of a quota is exceeded", "quota-warned"],
  ["the warning limit of a quota is no longer exceeded", "quota-fits"],
];

/** Messages without a code of their own. */
export const OTHER = "other";

export function codeOfEvent(message: string): string {
  return CODES.find(([text]) => message.startsWith(text))?.[1] ?? OTHER;
}
