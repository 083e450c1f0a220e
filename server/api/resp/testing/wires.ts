/** Connects clients as if each were at a node of its own, for what nodes tell each other aside. */
import type { AsideListener, AsideTalk } from "../../../replica/peer/index.ts";
import type { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Channels } from "../channels/channels.ts";
import { Talker } from "./talker.ts";

/** Connects nodes in both directions. What is sent arrives when the test delivers it. */
export class Wires {
  readonly #listeners = new Map<number, AsideListener>();
  readonly #sent: { readonly from: number; readonly to: number; readonly body: Uint8Array }[] = [];
  /** The bytes that may wait, as in a connection that is not read. */
  room = Number.POSITIVE_INFINITY;
  renewed = 0;
  /** Says which asides get lost without a sign. */
  loses: (from: number, to: number) => boolean = () => false;

  join(id: number, node: Pick<Talker, "channels">): void {
    const talk: AsideTalk = {
      open: (listener) => this.#listeners.set(id, listener),
      send: (to, body) => {
        if (!this.#listeners.has(to) || body.length > this.room) return false;
        if (!this.loses(id, to)) this.#sent.push({ from: id, to, body });
        return true;
      },
      renew: () => {
        this.renewed += 1;
      },
    };
    node.channels.others.connect(talk);
  }

  connect(from: number, to: number): void {
    this.#listeners.get(to)?.receiving(from, true);
    this.#listeners.get(from)?.sending(to, "open");
  }

  deliver(): void {
    for (let next = this.#sent.shift(); next !== undefined; next = this.#sent.shift()) {
      this.#listeners.get(next.to)?.heard(next.from, Buffer.from(next.body));
    }
  }
}

/** Both nodes have their own state, unless they share a gateway. */
export function cluster(gateway?: FakeGateway): {
  readonly one: Talker;
  readonly two: Talker;
  readonly wires: Wires;
} {
  const talker = (): Talker =>
    gateway === undefined
      ? new Talker()
      : new Talker(gateway, undefined, new Channels(gateway.clock));
  const one = talker();
  const two = talker();
  const wires = new Wires();
  wires.join(1, one);
  wires.join(2, two);
  wires.connect(1, 2);
  wires.connect(2, 1);
  wires.deliver();
  return { one, two, wires };
}
