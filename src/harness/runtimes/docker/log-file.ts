/** Copies a container's log into the run folder. */

import type Dockerode from "dockerode";
import { appendToLog } from "../../host/log-file.ts";
import { type EngineContainer, engineErrorText, isAlreadyDone } from "./engine/engine.ts";
import { type ContainerOutput, createLogFile, readLines } from "./output.ts";

/** The RFC 3339 timestamp before each frame. Docker's has nine decimals, and Podman 4.3's has none. */
const STAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)) /;
const STAMP_MAX_BYTES = 36;

/**
 * Appends a container's stdout and stderr to a file, across restarts. It reads the engine's log and does not attach to
 * the container, so a slow harness cannot block a member that writes.
 */
export class LogFile implements ContainerOutput {
  readonly path: string;
  readonly #container: EngineContainer;
  readonly #modem: Dockerode["modem"];
  /** Timestamps are in order only within a stream. */
  #cursors = { stdout: new Cursor(), stderr: new Cursor() };
  #request: AbortController | null = null;
  #following: Promise<void> = Promise.resolve();
  /** The next complete copy makes up for a failed read, because it resumes at the cursors. */
  #readFailure: string | null = null;
  #writeFailure: string | null = null;

  constructor(path: string, container: EngineContainer, modem: Dockerode["modem"]) {
    this.path = path;
    this.#container = container;
    this.#modem = modem;
    createLogFile(path);
  }

  /** Follows the log until the container exits. */
  follow(): void {
    this.#following = this.#following.then(() => this.#copy());
  }

  /** Ends the request, which Podman leaves open if it removes a running container. The next container's log is new. */
  release(): void {
    this.#request?.abort();
    this.#cursors = { stdout: new Cursor(), stderr: new Cursor() };
  }

  get ended(): Promise<void> {
    return this.#following;
  }

  get failure(): string | null {
    return this.#writeFailure ?? this.#readFailure;
  }

  /** Never rejects. */
  async #copy(): Promise<void> {
    this.#request = new AbortController();
    const { signal } = this.#request;
    try {
      const end = await this.#read(signal);
      if (!signal.aborted) this.#readFailure = end === "broken" ? "the engine's stream broke" : null;
    } catch (error) {
      // The event of an exit may arrive after the container's removal, which has waited for the previous copy.
      if (!signal.aborted && !isAlreadyDone(error)) this.#readFailure = engineErrorText(error);
    }
  }

  #append(lines: Buffer): void {
    try {
      appendToLog(this.path, lines);
    } catch (error) {
      this.#writeFailure ??= (error as Error).message;
    }
  }

  async #read(abortSignal: AbortSignal): Promise<"ended" | "broken"> {
    const { stdout, stderr } = this.#cursors;
    const since = Math.max(stdout.second, stderr.second);
    const options = { follow: true, stdout: true, stderr: true, timestamps: true, since } as const;
    const stream = await this.#container.logs({ ...options, abortSignal });
    const readers = { stdout: stdout.reader(), stderr: stderr.reader() };
    const append = (lines: Buffer): void => this.#append(lines);
    return await readLines(stream, this.#modem, append, (frame, source) => readers[source](frame));
  }
}

/** How far one stream has been copied. Each request for the log repeats the last second, which must be skipped. */
class Cursor {
  /** The latest second of a copied frame, in Unix time. */
  second = 0;
  /** The number of frames copied from that second. */
  #frames = 0;

  /** Returns a function for the frames of one response. It strips the timestamp, and returns null for a repetition. */
  reader(): (frame: Buffer) => Buffer | null {
    let repeated = this.#frames;
    let isRepeating = true;
    let second = 0;
    return (frame) => {
      const [prefix = "", stamp = ""] = STAMP.exec(frame.toString("latin1", 0, STAMP_MAX_BYTES)) ?? [];
      // A frame without a timestamp is kept whole, and counts towards the second of the one before it.
      second = Math.floor(Date.parse(stamp) / 1000) || second;
      isRepeating &&= second < this.second || (second === this.second && repeated-- > 0);
      if (isRepeating) return null;
      if (second > this.second) {
        this.second = second;
        this.#frames = 0;
      }
      if (second === this.second) this.#frames++;
      return frame.subarray(prefix.length);
    };
  }
}
