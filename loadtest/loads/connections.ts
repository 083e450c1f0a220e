/** One connection that writes and reads values of any size, in Redis's protocol or in etcd's. */
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";

export interface Connection {
  write(key: string, value: Buffer): Promise<void>;
  /** Rejects unless the answer has room for a value of this size. */
  read(key: string, valueBytes: number): Promise<void>;
  close(): void;
}

export const PROTOCOLS = { redis: openRedis, grpc: openGrpc } as const;

async function openRedis(address: string): Promise<Connection> {
  const [host = "", port = ""] = address.split(":");
  const socket = connect({ host, port: Number(port), noDelay: true });
  await once(socket, "connect");
  const chunks = socket.iterator();
  /** The replies have a known start and size, so their values are only counted. */
  const receive = async (start: string, bytes: number): Promise<void> => {
    let head = "";
    for (let left = bytes; left > 0; ) {
      const { done, value } = await chunks.next();
      if (done === true) throw new Error("the connection has ended");
      if (head.length < start.length) head += value.toString("latin1", 0, 200);
      if (!start.startsWith(head.slice(0, start.length))) throw new Error(head.trim());
      left -= value.length;
    }
  };
  const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
  return {
    write: (key, value) => {
      socket.cork();
      socket.write(`*3\r\n${bulk("SET")}${bulk(key)}$${value.length}\r\n`);
      socket.write(value);
      socket.write("\r\n");
      socket.uncork();
      return receive("+OK\r\n", 5);
    },
    read: (key, valueBytes) => {
      socket.write(`*2\r\n${bulk("GET")}${bulk(key)}`);
      const start = `$${valueBytes}\r\n`;
      return receive(start, start.length + valueBytes + 2);
    },
    close: () => socket.destroy(),
  };
}

/** Like the windows of etcd's own client, these never make a server wait. */
const WINDOW_BYTES = 16 * 1024 * 1024;

async function openGrpc(address: string): Promise<Connection> {
  const settings = { initialWindowSize: WINDOW_BYTES };
  const session = connectHttp2(`http://${address}`, { settings, maxSessionMemory: 100 });
  await once(session, "connect");
  session.setLocalWindowSize(WINDOW_BYTES);
  const call = (method: string, parts: readonly Buffer[], leastBytes: number): Promise<void> =>
    new Promise((resolve, reject) => {
      const stream = session.request({
        ":method": "POST",
        ":path": `/etcdserverpb.KV/${method}`,
        "content-type": "application/grpc",
        te: "trailers",
      });
      let bytes = 0;
      let ending: Readonly<Record<string, unknown>> = {};
      for (const event of ["response", "trailers"]) {
        stream.on(event, (headers) => {
          ending = headers;
        });
      }
      stream.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
      });
      stream.on("error", reject).on("close", () => {
        if (ending["grpc-status"] === "0" && bytes >= leastBytes) resolve();
        else reject(new Error(`${method}: ${ending["grpc-message"] ?? `only ${bytes} bytes`}`));
      });
      const head = Buffer.alloc(5);
      head.writeUInt32BE(
        parts.reduce((sum, { length }) => sum + length, 0),
        1,
      );
      stream.end(Buffer.concat([head, ...parts]));
    });
  return {
    write: (key, value) => call("Put", [...field(1, Buffer.from(key)), ...field(2, value)], 0),
    read: (key, valueBytes) => call("Range", field(1, Buffer.from(key)), valueBytes),
    close: () => session.destroy(),
  };
}

/** A field of protobuf: its number and type, its length in groups of 7 bits, and the bytes. */
function field(number: number, bytes: Buffer): readonly Buffer[] {
  const head = [(number << 3) | 2];
  let rest = bytes.length;
  for (; rest > 0x7f; rest >>>= 7) head.push((rest & 0x7f) | 0x80);
  return [Buffer.from([...head, rest]), bytes];
}
