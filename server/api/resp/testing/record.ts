#!/usr/bin/env -S node --import tsx
/**
 * Records the replies of a redis-server to the commands of the transcripts:
 *
 *     server/api/resp/testing/record.ts FILE...
 *
 * A new command in the transcript is a line without a reply. This needs a `redis-server` of the
 * version in the names of the files, and prints its version.
 */
import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createConnection, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encode } from "./talker.ts";

const TRANSCRIPTS = process.argv.slice(2);
/** Redis answers much faster, so a reply is complete after this time without data. */
const QUIET_MS = 30;

async function say(socket: Socket, words: readonly string[]): Promise<string> {
  let reply = "";
  const take = (bytes: Buffer): void => {
    reply += bytes.toString("latin1");
  };
  socket.on("data", take);
  socket.write(encode(words), "latin1");
  do await new Promise((resolve) => setTimeout(resolve, QUIET_MS));
  while (reply === "");
  socket.off("data", take);
  return reply;
}

async function record(path: string, file: string): Promise<string> {
  let text = "";
  for (const part of readFileSync(file, "utf8").split("## ").slice(1)) {
    const [protocol = "", ...lines] = part.split("\n");
    const socket = createConnection(path);
    await say(socket, ["FLUSHALL"]);
    if (protocol === "RESP3") await say(socket, ["HELLO", "3"]);
    text += `## ${protocol}\n`;
    for (const line of lines.filter((one) => one.startsWith("["))) {
      const words: unknown = JSON.parse(line);
      if (!Array.isArray(words)) continue;
      text += `${line}\n${JSON.stringify(await say(socket, words.map(String)))}\n`;
    }
    socket.destroy();
  }
  return text;
}

async function recordAll(): Promise<void> {
  for (const file of TRANSCRIPTS) writeFileSync(file, await record(path, file));
  server.kill();
}

const path = join(tmpdir(), `record-${process.pid}.sock`);
const server = spawn("redis-server", ["--port", "0", "--unixsocket", path, "--save", ""]);
server.stdout.on("data", (bytes: Buffer) => {
  const text = bytes.toString();
  const version = /Redis version=\S+/u.exec(text);
  if (version !== null) console.log(version[0]);
  if (!text.includes("Ready to accept") && !text.includes("ready to accept")) return;
  void recordAll();
});
