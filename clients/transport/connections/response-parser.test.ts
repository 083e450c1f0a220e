import assert from "node:assert/strict";
import { test } from "node:test";
import { MalformedResponse, type ResponseHead } from "./response-head.ts";
import { ResponseParser, TEXT_BYTES_MAX } from "./response-parser.ts";

type Below = (limit: number) => number;

function seeded(seed: number): Below {
  let state = seed;
  return (limit) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
}

/** Like a connection, this overwrites its buffer for each piece. */
function parse(text: string, pieceSize: () => number = () => text.length) {
  let head: ResponseHead | undefined;
  let body = "";
  const parser = new ResponseParser({
    onHead: (given) => (head = given),
    onBody: (bytes, start, end) => (body += bytes.toString("latin1", start, end)),
  });
  const buffer = Buffer.alloc(text.length + 4, "\r\n");
  let used = 0;
  try {
    while (used < text.length && !parser.isDone)
      used += parser.push(buffer, buffer.write(text.slice(used, used + pieceSize()), "latin1"));
  } catch (error) {
    if (error instanceof MalformedResponse) return "malformed";
    throw error;
  }
  return { status: head?.status, name: head?.get("X-Name"), body, used, isDone: parser.isDone };
}

function randomResponse(below: Below) {
  const pick = (...choices: readonly string[]) => choices[below(choices.length)] ?? "";
  const chunks = Array.from({ length: below(4) }, () =>
    Array.from({ length: 1 + below(30) }, () => pick("\r\n", "0", "\xff", "x".repeat(40))).join(""),
  );
  const body = chunks.join("");
  const status = Number(pick("200", "412", "502"));
  const start =
    pick("", "HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 103 Hints\r\nx-name: early\r\n\r\n") +
    `HTTP/1.${pick("0", "1")} ${status}${pick("", " ", " Some words")}\r\n` +
    `Padding: x-name: ${"p".repeat(below(1_200))}\r\n` +
    `${pick("x-name", "X-NAME")}:${pick("", " \t")}Ann${pick("", " ")}\r\n`;
  const chunked = chunks.map(
    (chunk) => `${pick("", "00")}${chunk.length.toString(16)}${pick("", ";a=b")}\r\n${chunk}\r\n`,
  );
  const rest = pick(
    `Content-Length: ${body.length}\r\n\r\n${body}`,
    `Transfer-Encoding: Chunked\r\n\r\n${chunked.join("")}0\r\n${pick("", "Trailer: 1\r\n")}\r\n`,
  );
  return { text: start + rest, status, body };
}

test("A response is read exactly, in any pieces, and no byte of a following one", () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    const below = seeded(seed);
    const { text, status, body } = randomResponse(below);
    const expected = { status, name: "Ann", body, used: text.length, isDone: true };
    for (const sizeMax of [3, 100, 5_000]) {
      const parsed = parse(`${text}HTTP/1.1`, () => 1 + below(sizeMax));
      assert.deepEqual(parsed, expected, `seed ${seed}`);
    }
    const cut = parse(text.slice(0, below(text.length)));
    assert.equal(cut !== "malformed" && cut.isDone, false, `seed ${seed}`);
  }
});

test("A damaged response has the same result in any pieces", () => {
  let refused = 0;
  for (let seed = 1; seed <= 1_000; seed += 1) {
    const below = seeded(seed);
    let text = randomResponse(below).text.replace(/p+\r/u, "\r");
    for (let edits = 1 + below(3); edits > 0; edits -= 1) {
      const at = below(text.length);
      const inserted = ["", "\r", "\n", "\r\n", " ", "-", "f", "\0", ":"][below(9)];
      text = text.slice(0, at) + inserted + text.slice(at + below(3));
    }
    const whole = parse(text);
    assert.deepEqual(
      parse(text, () => 1 + below(7)),
      whole,
      `seed ${seed}`,
    );
    if (whole === "malformed") refused += 1;
  }
  assert.ok(refused > 100 && refused < 900, `${refused} were refused`);
});

test("A response with an unclear end, another coding or endless headers is refused", () => {
  const ok = "HTTP/1.1 200 OK\r\n";
  const chunked = `${ok}transfer-encoding: chunked\r\n\r\n`;
  for (const text of [
    "-ERR unknown command\r\n\r\n",
    "HTTP/1.1 101 Switching\r\n\r\n",
    `${ok}content-length: 1\r\ncontent-length: 2\r\n\r\n`,
    `${ok}content-length: 1\r\ntransfer-encoding: chunked\r\n\r\n`,
    `${ok}content-length: -1\r\n\r\n`,
    `${ok}content-length : 1\r\n\r\n`,
    `${ok}a: b\ncontent-length: 1\r\n\r\n`,
    `${ok}a: b\r\n folded\r\n\r\n`,
    `${ok}transfer-encoding: gzip, chunked\r\n\r\n`,
    `${ok}content-encoding: gzip\r\ncontent-length: 1\r\n\r\n`,
    `${chunked}1\r\nab\r\n`,
    `${chunked}0x1\r\n`,
    `${chunked}${"f".repeat(13)}\r\n`,
    ok + "a".repeat(TEXT_BYTES_MAX),
    "HTTP/1.1 100\r\n\r\n".repeat(TEXT_BYTES_MAX / 8),
    `${chunked}1;${"a".repeat(TEXT_BYTES_MAX)}`,
    `${chunked}0\r\n${"a: b\r\n".repeat(TEXT_BYTES_MAX / 4)}`,
  ]) {
    assert.equal(parse(text), "malformed", text.slice(0, 80));
  }
});

test("A stream may have any number of chunks, and a 204 has no body", () => {
  const chunks = "1\r\na\r\n".repeat(TEXT_BYTES_MAX / 2);
  const stream = parse(`HTTP/1.1 200\r\ntransfer-encoding: chunked\r\n\r\n${chunks}`);
  assert.equal(Object(stream).body.length, TEXT_BYTES_MAX / 2);
  assert.equal(Object(parse("HTTP/1.1 204\r\ncontent-length: 5\r\n\r\n")).isDone, true);
});
