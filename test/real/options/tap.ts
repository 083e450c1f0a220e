/** A proxy in front of a peer port, which shows what the members send to that port. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import type { Bench, TestNode } from "./bench.ts";

export interface Tap {
  readonly address: string;
  /** What has arrived for the node, as it was read. */
  readonly chunks: readonly Buffer[];
}

export async function tapPeerPort(bench: Bench, { peer }: TestNode): Promise<Tap> {
  const [port = 0] = await freePorts(1);
  const chunks: Buffer[] = [];
  // A connection fails whenever a node is not there yet, or is killed. Its caller dials again.
  const pass = (from: Socket, to: Socket): void => {
    from.on("error", () => to.destroy()).on("close", () => to.destroy());
    from.pipe(to);
  };
  const server = createServer({ noDelay: true }, (caller) => {
    const callee = connect({ host: peer.host, port: peer.port, noDelay: true });
    caller.on("data", (chunk: Buffer) => chunks.push(chunk));
    pass(caller, callee);
    pass(callee, caller);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  bench.atEnd(() => server.close());
  return { address: `127.0.0.1:${port}`, chunks };
}
