import { appendFileSync } from "node:fs";
import { dirname } from "node:path";
import { type Readable, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import type Dockerode from "dockerode";
import { makeDirectories } from "../../../env/node/directories.ts";
import type { EngineContainer } from "./engine/engine.ts";

/** RFC 3339 with nine decimals, as the engine puts it before each line: text in the order of time. */
const STAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z) /;
const STAMP_BYTES = 31;

/**
 * What a container says on both of its outputs, appended to a file while it runs, over its restarts. It is read from the engine's
 * own log, never from the container itself: a harness that is slow to read must not hold up a member that writes.
 */
export class LogFile {
  readonly path: string;
  readonly #container: EngineContainer;
  readonly #modem: Dockerode["modem"];
  /** The stamp of what was written last, and how many pieces that have it were: those of a long line have all the same. */
  #lastStamp = "";
  #written = 0;
  #following: Promise<void> = Promise.resolve();

  constructor(path: string, container: EngineContainer, modem: Dockerode["modem"]) {
    this.path = path;
    this.#container = container;
    this.#modem = modem;
    makeDirectories(dirname(path));
    appendFileSync(path, "");
  }

  /** To be called after each start: follows until the container ends. */
  follow(): void {
    this.#following = this.#following.then(() => this.#copy()).catch(() => undefined);
  }

  /** Resolves when everything up to the container's end is in the file, or it cannot be had. */
  get ended(): Promise<void> {
    return this.#following;
  }

  async #copy(): Promise<void> {
    // What was there before a restart comes again.
    const copied = { stamp: this.#lastStamp, pieces: this.#written };
    const since = Math.floor(Date.parse(this.#lastStamp) / 1000) || 0;
    const options = { follow: true, stdout: true, stderr: true, timestamps: true, since } as const;
    const stream = (await this.#container.logs(options)) as unknown as Readable;
    const output = new Writable({
      write: (chunk: Buffer, _, done) => {
        try {
          this.#append(chunk, copied);
        } catch {
          // A full disk: what the run itself cannot write is told elsewhere.
        }
        done();
      },
    });
    this.#modem.demuxStream(stream, output, output);
    await finished(stream, { writable: false });
  }

  /** `piece`: a line with its end, or up to 16 KiB of a longer one, cut between any two bytes. */
  #append(piece: Buffer, copied: { readonly stamp: string; pieces: number }): void {
    const stamp = STAMP.exec(piece.toString("latin1", 0, STAMP_BYTES))?.[1];
    if (stamp === undefined || stamp < copied.stamp || (stamp === copied.stamp && copied.pieces-- > 0)) return;
    this.#written = stamp === this.#lastStamp ? this.#written + 1 : 1;
    this.#lastStamp = stamp;
    appendFileSync(this.path, piece.subarray(STAMP_BYTES));
  }
}
