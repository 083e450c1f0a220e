/** Encodes members, configurations and snapshot metadata in peer frames. */

import type {
  Configuration,
  Member,
  MemberRole,
  SnapshotMetadata,
} from "../../../../raft/index.ts";
import type { ByteReader, ByteWriter } from "../../../../storage/index.ts";
import { PeerProtocolError } from "../errors.ts";

/** The positions are part of the wire format, so new values are only added at the end. */
const ROLES: readonly MemberRole[] = ["voter", "learner", "observer"];
/** Added to the role of a member that was moved. */
const MOVED = 16;
/** A host name is at most 253 characters; with a port it stays far below this. */
const ADDRESS_BYTES_MAX = 512;
const MEMBERS_MAX = 1024;
/** The size of id, incarnation, role and two empty addresses. */
const MEMBER_BYTES_MIN = 8 + 8 + 1 + 4 + 4;

export function writeMember(writer: ByteWriter, member: Member): void {
  writer.uint(member.id);
  writer.uint(member.incarnation);
  writer.u8(ROLES.indexOf(member.role) + (member.isMoved ? MOVED : 0));
  writer.text(member.peerAddress);
  writer.text(member.clientAddress);
}

export function readMember(reader: ByteReader): Member {
  const id = reader.uint();
  const incarnation = reader.uint();
  const code = reader.u8();
  const role = ROLES[code % MOVED];
  if (role === undefined || code >= 2 * MOVED) {
    throw new PeerProtocolError("a member has an unknown role");
  }
  const peerAddress = reader.text(ADDRESS_BYTES_MAX);
  const clientAddress = reader.text(ADDRESS_BYTES_MAX);
  const mark = code >= MOVED ? ({ isMoved: true } as const) : {};
  return { id, incarnation, role, peerAddress, clientAddress, ...mark };
}

export function writeSnapshotMetadata(writer: ByteWriter, metadata: SnapshotMetadata): void {
  writer.uint(metadata.term);
  writer.uint(metadata.index);
  writer.uint(metadata.group);
  writer.uint(metadata.time);
  writer.uint(metadata.configurationIndex);
  writer.uint(metadata.entryChecksum);
  writer.u32(metadata.configuration.members.length);
  for (const member of metadata.configuration.members) writeMember(writer, member);
}

export function readSnapshotMetadata(reader: ByteReader): SnapshotMetadata {
  return {
    term: reader.uint(),
    index: reader.uint(),
    group: reader.uint(),
    time: reader.uint(),
    configurationIndex: reader.uint(),
    entryChecksum: reader.uint(),
    configuration: readConfiguration(reader),
  };
}

function readConfiguration(reader: ByteReader): Configuration {
  const count = reader.count(MEMBER_BYTES_MIN);
  if (count > MEMBERS_MAX) throw new PeerProtocolError("a configuration has too many members");
  const members: Member[] = [];
  for (let at = 0; at < count; at += 1) members.push(readMember(reader));
  return { members };
}
