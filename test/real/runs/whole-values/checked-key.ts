/** A key with one writer. Each value is its serial number, random bytes, and a digest. */
import { createHash, randomBytes } from "node:crypto";

const SERIAL_BYTES = 8;
const DIGEST_BYTES = 40;

export class CheckedKey {
  readonly name: string;
  readonly #bytes: number;
  /** Writes without a response, which may take effect after later ones. */
  readonly #uncertain = new Set<number>();
  #serial = 0;
  #acknowledged = 0;

  constructor(name: string, bytes: number) {
    this.name = name;
    this.#bytes = bytes;
  }

  /** Text and binary values take turns, and their lengths vary by a few bytes. */
  async write(send: (value: Buffer) => Promise<unknown>): Promise<void> {
    this.#serial += 1;
    const serial = this.#serial;
    const body = randomBytes(this.#bytes - DIGEST_BYTES - 2 + (serial % 5));
    if (serial % 2 === 0) body.write(body.toString("base64"));
    body.write(String(serial).padStart(SERIAL_BYTES, "0"));
    this.#uncertain.add(serial);
    await send(Buffer.concat([body, Buffer.from(this.#digestOf(body))]));
    this.#uncertain.delete(serial);
    this.#acknowledged = serial;
  }

  /** Returns a function that says what is wrong with the result of a read that begins now. */
  beginRead(): (value: Buffer) => string | undefined {
    const oldest = this.#acknowledged;
    return (value) => {
      const digest = this.#digestOf(value.subarray(0, -DIGEST_BYTES));
      if (value.subarray(-DIGEST_BYTES).toString() !== digest)
        return `${this.name} is damaged, with ${value.length} bytes`;
      const serial = Number(value.toString("latin1", 0, SERIAL_BYTES));
      if (serial >= oldest || this.#uncertain.has(serial)) return undefined;
      return `${this.name} has write ${serial}, although ${oldest} was acknowledged`;
    };
  }

  #digestOf(body: Buffer): string {
    return createHash("sha1").update(this.name).update(body).digest("hex");
  }
}
