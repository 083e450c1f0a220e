/**
 * Loaded before a finder.
 *
 * If `assert.ok` fails without a message, Node.js 20 looks for the expression in the source file.
 * It uses a position in the code that tsx has compiled to one line, and may search for ever. The
 * failure would then look like a hang, so each such assertion gets a message.
 */
import assert from "node:assert/strict";

const ok: (value: unknown, message: string | Error) => void = assert.ok;

Object.assign(assert, {
  ok: (value: unknown, message?: string | Error): void => ok(value, message ?? "assert.ok failed"),
});
