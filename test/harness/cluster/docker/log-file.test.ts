/** What an engine gives of a container's log, and what stands in the file. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, type Writable } from "node:stream";
import { test } from "node:test";
import type Dockerode from "dockerode";
import type { EngineContainer } from "../../../../src/harness/cluster/docker/engine/engine.ts";
import { LogFile } from "../../../../src/harness/cluster/docker/log-file.ts";
import { temporaryDirectory } from "../support.ts";

const stamp = (second: number): string => `2026-01-02T03:04:0${second}.000000001Z `;

/** An engine's log in pieces as the engine sends them, one a frame; each time it is asked it gives the next of `logs`. */
function logged(path: string, logs: (readonly Buffer[])[]): LogFile {
  const container = {
    logs: async () => {
      const stream = new PassThrough({ objectMode: true });
      for (const piece of logs.shift() ?? []) stream.write(piece);
      stream.end();
      return stream;
    },
  };
  const demuxStream = (stream: PassThrough, out: Writable): void => {
    stream.on("data", (piece: Buffer) => out.write(piece));
  };
  return new LogFile(path, container as unknown as EngineContainer, { demuxStream } as unknown as Dockerode["modem"]);
}

/** As the engine cuts it: pieces of 16 KiB under one stamp, wherever a character may lie. */
function pieces(second: number, line: string): Buffer[] {
  const bytes = Buffer.from(line);
  const cut: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += 16_384)
    cut.push(Buffer.concat([Buffer.from(stamp(second)), bytes.subarray(at, at + 16_384)]));
  return cut;
}

test("a line of any length stands in the file as it was written, and once", async (t) => {
  const path = join(temporaryDirectory(t), "n1.log");
  const long = `${"a€".repeat(30_000)}\n`;
  const before = [...pieces(1, "first\n"), ...pieces(2, long)];
  // The member starts again: the engine's log begins where it did, and goes on.
  const file = logged(path, [before, [...before, ...pieces(2, "at the same moment\n"), ...pieces(3, long)]]);
  file.follow();
  await file.ended;
  assert.equal(readFileSync(path, "utf8"), `first\n${long}`);
  file.follow();
  await file.ended;
  assert.equal(readFileSync(path, "utf8"), `first\n${long}at the same moment\n${long}`);
});
