/** Copying a container's log from a mock engine into a file. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, type Writable } from "node:stream";
import { test } from "node:test";
import type Dockerode from "dockerode";
import type { EngineContainer } from "../../../../src/harness/runtimes/docker/engine/engine.ts";
import { LogFile } from "../../../../src/harness/runtimes/docker/log-file.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const stamp = (second: number): string => `2026-01-02T03:04:0${second}.000000001Z `;

/** A `LogFile` on a mock container. Each request for the log gets the next entry of `logs`, one chunk per frame. */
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

/** Splits a line as the engine does: into 16 KiB chunks with the same timestamp, even inside a character. */
function pieces(second: number, line: string): Buffer[] {
  const bytes = Buffer.from(line);
  const cut: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += 16_384)
    cut.push(Buffer.concat([Buffer.from(stamp(second)), bytes.subarray(at, at + 16_384)]));
  return cut;
}

test("a line of any length is written to the file intact, and only once", async (t) => {
  const path = join(temporaryDirectory(t), "n1.log");
  const long = `${"a€".repeat(30_000)}\n`;
  const before = [...pieces(1, "first\n"), ...pieces(2, long)];
  // After a restart, the engine sends the log from its beginning again, followed by the new lines.
  const file = logged(path, [before, [...before, ...pieces(2, "at the same moment\n"), ...pieces(3, long)]]);
  file.follow();
  await file.ended;
  assert.equal(readFileSync(path, "utf8"), `first\n${long}`);
  file.follow();
  await file.ended;
  assert.equal(readFileSync(path, "utf8"), `first\n${long}at the same moment\n${long}`);
});
