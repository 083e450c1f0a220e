/** The two forms of messages: protobuf for gRPC, and JSON. */
import { CODES, type Code } from "../status.ts";
import { decodeJson, LongJson } from "./json.ts";
import type { Given, MessageType } from "./message.ts";
import { decodeProtobuf, ProtobufWriter } from "./protobuf.ts";

export interface Form {
  decode<Message>(type: MessageType<Message>, bytes: Buffer): Message;
  encode<Message>(type: MessageType<Message>, message: Given<Message>): Buffer;
  /** Begins a long message, which is encoded part by part. */
  begin<Message>(type: MessageType<Message>): LongMessage<Message>;
  /** The code for a message that cannot be read. */
  readonly unreadable: Code;
  /** The size of an encoded value, for each of its bytes. */
  readonly growth: number;
}

/** A message in parts. A list may go on in the next part. */
export interface LongMessage<Message> {
  add(part: Given<Message>): void;
  end(): readonly Buffer[];
}

const writer = new ProtobufWriter();

/** gRPC puts the length of each message before it, for which room is left. */
export const MESSAGE_HEAD_BYTES = 5;

export const PROTOBUF: Form = {
  decode: decodeProtobuf,
  encode: (type, message) => {
    const framed = writer.encode(type, message, MESSAGE_HEAD_BYTES);
    writeMessageHead(framed, framed.length - MESSAGE_HEAD_BYTES);
    return framed;
  },
  begin: (type) => {
    const head = Buffer.alloc(MESSAGE_HEAD_BYTES);
    const parts: Buffer[] = [head];
    let length = 0;
    return {
      // In protobuf, parts that follow each other are one message.
      add: (part) => {
        for (const bytes of writer.encodeInPieces(type, part)) {
          parts.push(bytes);
          length += bytes.length;
        }
      },
      end: () => {
        writeMessageHead(head, length);
        return parts;
      },
    };
  },
  unreadable: CODES.internal,
  growth: 1,
};

/** The first byte says that the message is not compressed. */
function writeMessageHead(target: Buffer, length: number): void {
  target[0] = 0;
  target.writeUInt32BE(length, 1);
}

export const JSON_FORM: Form = {
  decode: (type, bytes) => decodeJson(type, bytes.toString()),
  encode: (type, message) => {
    const json = new LongJson(type);
    json.add(message);
    return Buffer.concat(json.end());
  },
  begin: (type) => new LongJson(type),
  unreadable: CODES.invalidArgument,
  growth: 4 / 3,
};
