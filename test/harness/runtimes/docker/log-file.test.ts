/** Copying a container's output from a mock engine. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import Dockerode from "dockerode";
import type { EngineContainer } from "../../../../src/harness/runtimes/docker/engine/engine.ts";
import { LogFile } from "../../../../src/harness/runtimes/docker/log-file.ts";
import { AttachedOutput, LINE_MAX_BYTES } from "../../../../src/harness/runtimes/docker/output.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const stamp = (second: number): string => `2026-01-02T03:04:0${second}.000000001Z `;

const { modem } = new Dockerode({ socketPath: "/never/dialled" });

function frame(stream: number, content: string | Buffer): Buffer {
  const header = Buffer.alloc(8);
  header.writeUInt8(stream);
  header.writeUInt32BE(Buffer.byteLength(content), 4);
  return Buffer.concat([header, Buffer.from(content)]);
}

const stdout = (content: string | Buffer): Buffer => frame(1, content);
const stderr = (content: string): Buffer => frame(2, content);

/** A `LogFile` on a mock container. Each request for the log gets the frames of the next entry of `logs`. */
function logged(t: TestContext, ...logs: (readonly Buffer[])[]): LogFile {
  const container = { logs: async () => Readable.from(logs.shift() ?? []) };
  return new LogFile(join(temporaryDirectory(t), "n1.log"), container as unknown as EngineContainer, modem);
}

async function followed(file: LogFile): Promise<string> {
  file.follow();
  await file.ended;
  return readFileSync(file.path, "utf8");
}

/** What an attached container with these frames passes on, call by call. */
async function attached(t: TestContext, frames: readonly Buffer[]): Promise<readonly string[]> {
  const container = { modem, attach: async () => Readable.from(frames) } as unknown as EngineContainer;
  const written: string[] = [];
  const output = new AttachedOutput(join(temporaryDirectory(t), "a.log"), container, (lines) =>
    written.push(`${lines}`),
  );
  await output.attach();
  output.follow();
  await output.ended;
  return written;
}

/** Splits a line as the engine does: into 16 KiB chunks with the same timestamp, even inside a character. */
function pieces(second: number, line: string): Buffer[] {
  const bytes = Buffer.from(line);
  const cut: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += 16_384)
    cut.push(stdout(Buffer.concat([Buffer.from(stamp(second)), bytes.subarray(at, at + 16_384)])));
  return cut;
}

test("a line of any length is written to the file intact, and only once", async (t) => {
  const long = `${"a€".repeat(30_000)}\n`;
  const before = [...pieces(1, "first\n"), ...pieces(2, long)];
  // After a restart, the engine sends the log from its beginning again, followed by the new lines.
  const file = logged(t, before, [...before, ...pieces(2, "at the same moment\n"), ...pieces(3, long)]);
  assert.equal(await followed(file), `first\n${long}`);
  assert.equal(await followed(file), `first\n${long}at the same moment\n${long}`);
});

test("stderr is not spliced into a line of stdout, and neither is repeated", async (t) => {
  const frames = [stdout(`${stamp(1)}long `), stderr(`${stamp(2)}note\n`), stdout(`${stamp(1)}line\n`)];
  const file = logged(t, frames, frames);
  assert.equal(await followed(file), "note\nlong line\n");
  assert.equal(await followed(file), "note\nlong line\n");
});

test("lines are kept once with any form of timestamp, and without one", async (t) => {
  for (const prefix of ["2026-01-02T03:04:05Z ", "2026-01-02T03:04:05.123456789+02:00 ", ""]) {
    const frames = [stdout(`${prefix}a\n`), stdout("bare\n"), stdout(`${prefix}a\n`)];
    const file = logged(t, frames, [...frames, stdout(`${prefix}b\n`)]);
    await followed(file);
    assert.equal(await followed(file), "a\nbare\na\nb\n", prefix);
  }
});

test("a container that replaces another within the same second loses no line", async (t) => {
  const file = logged(t, pieces(1, "unfinished"), pieces(1, "new\n"));
  await followed(file);
  file.release();
  assert.equal(await followed(file), "unfinished\nnew\n");
});

test("a copy has failed until another is complete, unless it was aborted or the container is gone", async (t) => {
  const container = {} as EngineContainer;
  const file = new LogFile(join(temporaryDirectory(t), "n1.log"), container, modem);
  const failureAfter = async (logs: () => Promise<Readable>) => {
    Object.assign(container, { logs });
    await followed(file);
    return file.failure;
  };
  const refused = (statusCode: number) => () => Promise.reject(Object.assign(new Error("no logs"), { statusCode }));
  const broken = async () => {
    const stream = new Readable({ read: () => stream.destroy(new Error("connection reset")) });
    return stream;
  };
  assert.match(await failureAfter(refused(501)), /no logs/);
  assert.match(await failureAfter(broken), /stream broke/);
  assert.match(await failureAfter(refused(404)), /stream broke/);
  assert.equal(await failureAfter(async () => Readable.from([])), null);
  assert.equal(await failureAfter(refused(404)), null);
  for (const respond of [broken, refused(500)]) {
    const aborted = () => {
      file.release();
      return respond();
    };
    assert.equal(await failureAfter(aborted), null);
  }
});

test("no later copy makes up for a line that could not be written", async (t) => {
  const file = logged(t, pieces(1, "lost\n"), []);
  rmSync(file.path);
  mkdirSync(file.path);
  file.follow();
  file.follow();
  await file.ended;
  assert.match(file.failure, /EISDIR/);
});

test("an application's output is passed on in whole lines, up to a limit", async (t) => {
  assert.deepEqual(await attached(t, [stdout("a\nb"), stderr("note\n"), stdout("c\nd")]), [
    "a\n",
    "note\n",
    "bc\n",
    "d\n",
  ]);
  const endless = await attached(t, [stdout("x".repeat(LINE_MAX_BYTES)), stderr("\n"), stdout("x"), stderr("\n")]);
  assert.deepEqual(
    endless.map(({ length }) => length),
    [1, LINE_MAX_BYTES + 1, 1],
  );
});

test("an attached stream that breaks has lost output only if the container still runs", async (t) => {
  for (const isRunning of [true, false]) {
    const stream = new Readable({ read: () => stream.destroy(new Error("connection reset")) });
    const container = { modem, attach: async () => stream, inspect: async () => ({ State: { Running: isRunning } }) };
    const onLost = t.mock.fn();
    const path = join(temporaryDirectory(t), "a.log");
    const output = new AttachedOutput(path, container as unknown as EngineContainer, assert.fail, onLost);
    await output.attach();
    output.follow();
    await output.ended;
    assert.equal(onLost.mock.callCount(), Number(isRunning));
  }
});

test("an attach without a response times out, and one with a response keeps its stream", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const signals: AbortSignal[] = [];
  const attach = ({ abortSignal }: { readonly abortSignal: AbortSignal }): Promise<Readable> =>
    new Promise((resolve, reject) => {
      abortSignal.addEventListener("abort", () => reject(abortSignal.reason));
      if (signals.push(abortSignal) === 1) resolve(Readable.from([]));
    });
  const container = { modem, attach } as unknown as EngineContainer;
  const output = new AttachedOutput(join(temporaryDirectory(t), "a.log"), container, assert.fail);
  await output.attach();
  const unanswered = output.attach();
  t.mock.timers.tick(30_000);
  await assert.rejects(unanswered, /did not attach to the container within 30 s/);
  assert.equal(signals[0]?.aborted, false);
});
