/**
 * Limits the total size of the bodies that are arriving or waiting for their answer. Each body is
 * limited, too, but a thousand of them would take a gigabyte.
 */
export class ArrivingBodies {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns false if there is not enough room. */
  take(bytes: number): boolean {
    if (this.#bytes + bytes > this.#bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}
