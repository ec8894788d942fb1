/** Merges a container's stdout and stderr line by line, and passes on an application's output without delay. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import type Dockerode from "dockerode";
import { appendToLog } from "../../host/log-file.ts";
import { type EngineContainer, REQUEST_TIMEOUT_MS, withTimeout } from "./engine/engine.ts";

const NEWLINE = Buffer.from("\n");
/** A longer line is passed on in parts, between which lines of the other stream may appear. */
export const LINE_MAX_BYTES: number = 16 * 2 ** 20;
const FLUSH_TIMEOUT_MS = 2000;

/** The output of the container that has a given name, across restarts and replacements. */
export interface ContainerOutput {
  /** The log file in the run folder. */
  readonly path: string;
  /** Resolves when the output is complete up to the container's exit, or reading has failed. */
  readonly ended: Promise<void>;
  /** Why the file may lack lines at present. Null or absent if nothing has failed. */
  readonly failure?: string | null;
  /** Call before each start, once the container exists. Rejects with the engine's error. */
  attach?(): Promise<void>;
  /** Call after each start, and after each exit. */
  follow(): void;
  /** Call when the container has been removed. */
  release?(): void;
}

/**
 * The output of an application, whose lines are timed as they arrive, or of a single command. It attaches to the
 * container, because Podman polls its logs only every 250 ms, which would make a clean handover look like an overlap.
 */
export class AttachedOutput implements ContainerOutput {
  readonly path: string;
  ended: Promise<void> = Promise.resolve();
  readonly #container: EngineContainer;
  readonly #write: (lines: Buffer) => void;
  readonly #onLost: (() => void) | undefined;
  #reading: Promise<void> = Promise.resolve();

  /**
   * The file at `path` is only created. Filling it is left to `write`. `onLost` is called if the stream breaks while
   * the container runs.
   */
  constructor(path: string, container: EngineContainer, write: (lines: Buffer) => void, onLost?: () => void) {
    this.path = path;
    this.#onLost = onLost;
    this.#container = container;
    this.#write = write;
    createLogFile(path);
  }

  async attach(): Promise<void> {
    // Only the response is timed: a signal that fired later would also cut the stream.
    const overdue = new AbortController();
    const timer = setTimeout(() => overdue.abort(), REQUEST_TIMEOUT_MS);
    try {
      const options = { stream: true, stdout: true, stderr: true, abortSignal: overdue.signal };
      this.#reading = this.#read(await this.#container.attach(options));
    } catch (error) {
      if (!overdue.signal.aborted) throw error;
      throw new Error(`the engine did not attach to the container within ${REQUEST_TIMEOUT_MS / 1000} s`);
    } finally {
      clearTimeout(timer);
    }
  }

  async #read(stream: NodeJS.ReadableStream): Promise<void> {
    if ((await readLines(stream, this.#container.modem, this.#write)) === "ended") return;
    // An engine may also reset the stream of a container that has exited. A lost engine is reported through its events.
    const inspected = await this.#container.inspect(withTimeout()).catch(() => null);
    if (inspected?.State.Running === true) this.#onLost?.();
  }

  /** Only a container that has started is waited for. The stream of any other ends when it is removed. */
  follow(): void {
    this.ended = this.#reading;
  }
}

export function createLogFile(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  appendToLog(path, "");
}

/** Waits until the output of a container that has exited is complete. Times out for one that is still running. */
export async function flushed(output: ContainerOutput): Promise<void> {
  await Promise.race([output.ended, delay(FLUSH_TIMEOUT_MS, undefined, { ref: false })]);
}

/**
 * Reads the engine's multiplexed stream until it ends or breaks, and calls `write` with whole lines. The engine splits
 * a long line into frames, and those of the other stream may lie between them. `contentOf` returns null to skip one.
 */
export async function readLines(
  stream: NodeJS.ReadableStream,
  modem: Dockerode["modem"],
  write: (lines: Buffer) => void,
  contentOf: (frame: Buffer, source: "stdout" | "stderr") => Buffer | null = (frame) => frame,
): Promise<"ended" | "broken"> {
  const buffers = { stdout: new LineBuffer(write), stderr: new LineBuffer(write) };
  const sinkFor = (source: keyof typeof buffers): Writable =>
    new Writable({
      write: (frame: Buffer, _, done) => {
        const content = contentOf(frame, source);
        if (content !== null) buffers[source].add(content);
        done();
      },
    });
  modem.demuxStream(stream, sinkFor("stdout"), sinkFor("stderr"));
  try {
    await finished(stream, { writable: false });
    return "ended";
  } catch {
    return "broken";
  } finally {
    buffers.stdout.end();
    buffers.stderr.end();
  }
}

/** Holds back the unfinished line of one stream. */
class LineBuffer {
  readonly #write: (lines: Buffer) => void;
  readonly #parts: Buffer[] = [];
  #bytes = 0;

  constructor(write: (lines: Buffer) => void) {
    this.#write = write;
  }

  add(content: Buffer): void {
    const complete = content.lastIndexOf(NEWLINE) + 1;
    if (complete > 0) this.#flushWith(content.subarray(0, complete));
    const rest = content.subarray(complete);
    this.#bytes += rest.length;
    if (this.#bytes > LINE_MAX_BYTES) this.#flushWith(rest);
    else if (rest.length > 0) this.#parts.push(rest);
  }

  /** Terminates an unfinished last line, so that it is not joined to the next one. */
  end(): void {
    if (this.#bytes > 0) this.#flushWith(NEWLINE);
  }

  #flushWith(last: Buffer): void {
    this.#bytes = 0;
    try {
      this.#write(Buffer.concat([...this.#parts.splice(0), last]));
    } catch {
      // The disk is full. The run reports that when its own writes fail.
    }
  }
}
