import assert from "node:assert/strict";
import { test } from "node:test";
import { LineOutput, type OutputCalls } from "./standard-output.ts";

/** A reader that accepts `room` bytes. The test completes each write. */
class Reader implements OutputCalls {
  text = "";
  room = Number.POSITIVE_INFINITY;
  refusal: string | undefined;
  pausedMs = 0;
  readonly delaysMs: number[] = [];
  readonly #later: (() => void)[] = [];
  /** Performs the write in progress, whose callback comes in a later step. */
  #thread = (): void => {};

  write(
    descriptor: number,
    bytes: Uint8Array,
    done: (error: NodeJS.ErrnoException | null, written: number) => void,
  ): void {
    this.#thread = () => {
      this.#thread = () => {};
      try {
        const written = this.writeSync(descriptor, bytes);
        this.#later.push(() => done(null, written));
      } catch (error) {
        assert.ok(error instanceof Error);
        this.#later.push(() => done(error, 0));
      }
    };
    this.#later.push(() => this.#thread());
  }

  writeSync(_descriptor: number, bytes: Uint8Array): number {
    const refusal = this.refusal ?? (this.room === 0 ? "EAGAIN" : undefined);
    if (refusal !== undefined) throw Object.assign(new Error(refusal), { code: refusal });
    const taken = bytes.subarray(0, this.room);
    this.text += Buffer.from(taken).toString();
    this.room -= taken.length;
    return taken.length;
  }

  later(delayMs: number, run: () => void): void {
    this.delaysMs.push(delayMs);
    this.#later.push(run);
  }

  /** Other threads keep running while the process is blocked. */
  pause(delayMs: number): void {
    this.pausedMs += delayMs;
    this.#thread();
  }

  /** Completes up to `steps` writes in progress. */
  run(steps = 100): void {
    for (let step = 0; step < steps; step += 1) this.#later.shift()?.();
  }

  get isIdle(): boolean {
    return this.#later.length === 0;
  }
}

function connected() {
  const reader = new Reader();
  return { reader, output: new LineOutput(1, reader) };
}

test("lines arrive whole and in order, however little the reader takes at a time", () => {
  const { reader, output } = connected();
  reader.room = 3;
  output.write("first\n");
  output.write("second\n");
  reader.run();
  assert.equal(reader.text, "fir");
  reader.room = 4;
  reader.run();
  reader.room = Number.POSITIVE_INFINITY;
  reader.run();
  assert.equal(reader.text, "first\nsecond\n");
  assert.ok(reader.isIdle);
});

test("a reader that has stopped costs a bounded number of lines and half a second at the end", () => {
  const { reader, output } = connected();
  reader.room = 0;
  const line = `${"x".repeat(1023)}\n`;
  for (let count = 0; count < 5000; count += 1) output.write(line);
  reader.run();
  output.finish();
  assert.equal(reader.text, "");
  assert.equal(reader.pausedMs, 500);
});

test("what waits at the end of the process is written out", () => {
  const { reader, output } = connected();
  reader.room = 2;
  output.write("first\n");
  reader.run();
  output.write("last\n");
  reader.room = Number.POSITIVE_INFINITY;
  output.finish();
  assert.equal(reader.text, "first\nlast\n");
});

test("the last lines of the process do not overtake a write in progress", () => {
  const { reader, output } = connected();
  output.write("starting\n");
  output.write("cannot start\n");
  output.finish();
  reader.run();
  assert.equal(reader.text, "starting\ncannot start\n");
});

test("the end of the process does not wait if no line could overtake another", () => {
  const { reader, output } = connected();
  output.write("cannot start\n");
  output.finish();
  reader.run();
  assert.equal(reader.text, "cannot start\n");
  assert.equal(reader.pausedMs, 0);
});

test("a full disk loses the lines it has no room for, at the end of the process too", () => {
  const { reader, output } = connected();
  reader.refusal = "ENOSPC";
  output.write("lost\n");
  reader.run();
  assert.ok(reader.isIdle, "it is not tried again and again");
  reader.refusal = undefined;
  output.write("kept\n");
  reader.run();
  assert.equal(reader.text, "kept\n");
  reader.refusal = "ENOSPC";
  output.write("under way\n");
  output.write("lost\n");
  output.finish();
  assert.equal(reader.pausedMs, 100, "only the write in progress is waited for");
});

test("a reader that has ended is written to no more", () => {
  const { reader, output } = connected();
  reader.refusal = "EPIPE";
  output.write("lost\n");
  reader.run();
  reader.refusal = undefined;
  output.write("for nobody\n");
  output.finish();
  assert.equal(reader.text, "");
});

test("a delivery of any size arrives whole, and takes no room from other lines", async () => {
  const { reader, output } = connected();
  const lines = "audit\n".repeat(200_000);
  output.write("first\n");
  const delivered = output.deliver(lines);
  output.write("last\n");
  reader.run();
  await delivered;
  assert.ok(reader.text === `first\n${lines}last\n`);
});

for (const refusal of ["ENOSPC", "EPIPE"]) {
  test(`every delivery that is lost by ${refusal} rejects`, async () => {
    const { reader, output } = connected();
    reader.refusal = refusal;
    const deliveries = [output.deliver("under way\n"), output.deliver("waiting\n")];
    reader.run();
    deliveries.push(output.deliver("later\n"));
    reader.run();
    await Promise.all(deliveries.map((delivery) => assert.rejects(delivery)));
  });
}

test("the pauses for a full pipe grow only while the reader takes nothing", () => {
  const { reader, output } = connected();
  reader.room = 0;
  output.write("line\n");
  reader.run(27);
  reader.room = 1;
  reader.run(4);
  assert.deepEqual(reader.delaysMs, [1, 2, 4, 8, 16, 32, 64, 100, 100, 1]);
});
