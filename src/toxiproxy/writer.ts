/** The last stage of a link, which writes to the destination socket. */
import type { Socket } from "node:net";
import type { Chunk } from "./toxics/stage.ts";

export interface Receiver {
  receive(chunk: Chunk): void;
  end(): void;
}

/** Writes a link's output to the destination socket. During a stall, it buffers both data and EOF. */
export class Writer implements Receiver {
  writtenBytes = 0;
  /** True if data was lost because the destination had closed. */
  failed = false;
  readonly #socket: Socket;
  readonly #resets: boolean;
  #ended = false;
  #abandoned = false;
  /** The data buffered during a stall. It is bounded by what the stages held, because the source is paused. */
  #held: Uint8Array[] | null = null;
  #endHeld = false;

  /** With `resets`, the socket is closed with a TCP reset. */
  constructor(socket: Socket, resets: boolean) {
    this.#socket = socket;
    this.#resets = resets;
  }

  /** True once no more data will be written. */
  get ended(): boolean {
    return this.#ended;
  }

  get full(): boolean {
    return this.#socket.writableNeedDrain;
  }

  receive(chunk: Chunk): void {
    this.write(chunk.bytes);
  }

  write(bytes: Uint8Array): void {
    if (this.#ended) this.failed ||= this.#abandoned;
    else if (this.#held !== null) this.#held.push(bytes);
    else {
      this.writtenBytes += bytes.length;
      this.#socket.write(bytes);
    }
  }

  /** Closes the socket after flushing. */
  end(): void {
    if (this.#ended) return;
    if (this.#held !== null) {
      this.#endHeld = true;
      return;
    }
    this.#ended = true;
    // The empty write completes once all earlier writes have reached the kernel.
    if (this.#resets) this.#socket.write("", () => this.#socket.resetAndDestroy());
    else this.#socket.destroySoon();
  }

  /** Called when the socket has closed. */
  abandon(): void {
    if (!this.#ended) {
      this.#abandoned = true;
      this.failed = (this.#held ?? []).length > 0;
    }
    this.#ended = true;
    this.#held = null;
  }

  hold(): void {
    if (!this.#ended) this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const bytes of held) this.write(bytes);
    if (this.#endHeld) this.end();
  }
}
