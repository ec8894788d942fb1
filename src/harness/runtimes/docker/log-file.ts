/** Copies a container's log into the run folder. */

import { appendFileSync } from "node:fs";
import { dirname } from "node:path";
import { type Readable, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import type Dockerode from "dockerode";
import { makeDirectories } from "../../../env/node/directories.ts";
import type { EngineContainer } from "./engine/engine.ts";

/** The engine's timestamp before each line: RFC 3339 with nine decimals, so timestamps compare as strings. */
const STAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z) /;
const STAMP_BYTES = 31;
const FLUSH_TIMEOUT_MS = 2000;

/**
 * Appends a container's stdout and stderr to a file, across restarts. It reads the engine's log and does not attach to
 * the container, so a slow harness cannot block a member that writes.
 */
export class LogFile {
  readonly path: string;
  readonly #container: EngineContainer;
  readonly #modem: Dockerode["modem"];
  readonly #write: (bytes: Buffer) => void;
  /**
   * The last timestamp written. `#written` counts the chunks that had it, since all chunks of a long line share one.
   */
  #lastStamp = "";
  #written = 0;
  #following: Promise<void> = Promise.resolve();

  /** `write` gets the output in place of the file. */
  constructor(path: string, container: EngineContainer, modem: Dockerode["modem"], write?: (bytes: Buffer) => void) {
    this.#write = write ?? ((bytes) => appendFileSync(path, bytes));
    this.path = path;
    this.#container = container;
    this.#modem = modem;
    makeDirectories(dirname(path));
    appendFileSync(path, "");
  }

  /** Call after each start. Follows the log until the container exits. */
  follow(): void {
    this.#following = this.#following.then(() => this.#copy()).catch(() => undefined);
  }

  /** Resolves when the file is complete up to the container's exit, or reading has failed. */
  get ended(): Promise<void> {
    return this.#following;
  }

  async #copy(): Promise<void> {
    // After a restart the engine repeats earlier lines, which must be skipped.
    const copied = { stamp: this.#lastStamp, pieces: this.#written };
    const since = Math.floor(Date.parse(this.#lastStamp) / 1000) || 0;
    const options = { follow: true, stdout: true, stderr: true, timestamps: true, since } as const;
    const stream = (await this.#container.logs(options)) as unknown as Readable;
    const output = new Writable({
      write: (chunk: Buffer, _, done) => {
        try {
          this.#append(chunk, copied);
        } catch {
          // The disk is full. The run reports that when its own writes fail.
        }
        done();
      },
    });
    this.#modem.demuxStream(stream, output, output);
    await finished(stream, { writable: false });
  }

  /**
   * Appends one piece of the log: a line with its newline, or up to 16 KiB of a longer line, which may be split inside
   * a character.
   */
  #append(piece: Buffer, copied: { readonly stamp: string; pieces: number }): void {
    const stamp = STAMP.exec(piece.toString("latin1", 0, STAMP_BYTES))?.[1];
    if (stamp === undefined || stamp < copied.stamp || (stamp === copied.stamp && copied.pieces-- > 0)) return;
    this.#written = stamp === this.#lastStamp ? this.#written + 1 : 1;
    this.#lastStamp = stamp;
    this.#write(piece.subarray(STAMP_BYTES));
  }
}

/** Waits until the log of a container that has exited is complete. Times out for a container that is still running. */
export async function flushed(log: LogFile): Promise<void> {
  await Promise.race([log.ended, delay(FLUSH_TIMEOUT_MS, undefined, { ref: false })]);
}
