/** Counts what INFO shows about the traffic of a node's Redis clients. It needs no timer. */

interface Amounts {
  readonly commands: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
}

const NOTHING: Amounts = { commands: 0, inputBytes: 0, outputBytes: 0 };

export class Traffic {
  /** These count the sockets of the Redis port. */
  inputBytes = 0;
  outputBytes = 0;
  reads = 0;
  writes = 0;
  rejectedConnections = 0;
  /** The connections that were closed because they did not read their replies. */
  cutOffConnections = 0;
  #commands = 0;
  #second = 0;
  #atStart = NOTHING;
  #lastSecond = NOTHING;

  finished(commands: number, nowMs: number): void {
    if (nowMs >= 1_000 * (this.#second + 1)) this.#begin(Math.floor(nowMs / 1_000));
    this.#commands += commands;
  }

  /** Returns the amounts of the last whole second. */
  perSecond(nowMs: number): Amounts {
    this.finished(0, nowMs);
    return this.#lastSecond;
  }

  #begin(second: number): void {
    const { inputBytes, outputBytes } = this;
    const before = this.#atStart;
    const amounts = {
      commands: this.#commands - before.commands,
      inputBytes: inputBytes - before.inputBytes,
      outputBytes: outputBytes - before.outputBytes,
    };
    this.#lastSecond = second === this.#second + 1 ? amounts : NOTHING;
    this.#atStart = { commands: this.#commands, inputBytes, outputBytes };
    this.#second = second;
  }
}
