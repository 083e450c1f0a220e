/** Encodes a configuration, for configuration entries and snapshot headers. */
import type { Configuration, Member, MemberRole } from "../../raft/index.ts";
import { MalformedError } from "../errors.ts";
import type { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";

/** The positions, from 1, are part of the format: only add at the end. */
const ROLES: readonly MemberRole[] = ["voter", "learner", "observer"];
/** Added to the number of the role. */
const MOVED = 16;
const MEMBERS_MAX = 1024;

export function writeConfiguration(writer: ByteWriter, configuration: Configuration): void {
  writer.u32(configuration.members.length);
  for (const member of configuration.members) {
    writer.uint(member.id);
    writer.uint(member.incarnation);
    writer.u8(ROLES.indexOf(member.role) + 1 + (member.isMoved ? MOVED : 0));
    writer.shortText(member.peerAddress);
    writer.shortText(member.clientAddress);
  }
}

export function readConfiguration(reader: ByteReader): Configuration {
  const count = reader.u32();
  if (count > MEMBERS_MAX) throw new MalformedError(`${count} members are too many`);
  const members: Member[] = [];
  for (let i = 0; i < count; i += 1) {
    const id = reader.uint();
    const incarnation = reader.uint();
    const code = reader.u8();
    const role = memberRole(code % MOVED);
    const isMoved = movedMark(code - (code % MOVED));
    const addresses = { peerAddress: reader.shortText(), clientAddress: reader.shortText() };
    members.push({ id, incarnation, role, ...addresses, ...isMoved });
  }
  return { members };
}

function memberRole(code: number): MemberRole {
  const role = ROLES[code - 1];
  if (role === undefined) throw new MalformedError(`${code} is no member role`);
  return role;
}

function movedMark(mark: number): { readonly isMoved?: true } {
  if (mark === 0) return {};
  if (mark === MOVED) return { isMoved: true };
  throw new MalformedError(`${mark} is no mark of a member`);
}
