/**
 * A plain TCP or Unix socket that bypasses Node's stream machinery while nothing is queued. For a small message, that
 * machinery costs more than the system call: an ArrayBuffer per read, a request object per write, and a tick for each.
 *
 * The bypass needs the undocumented `_handle` of a socket. Without it, the socket takes the ordinary path.
 */
import { writeSync } from "node:fs";
import net from "node:net";
import { Readable } from "node:stream";

/** All sockets read into this buffer, and copy out of it at once. It is as large as Node's own reads. */
const READ_MEMORY = new ArrayBuffer(64 * 1024);
const READ_BUFFER = Buffer.from(READ_MEMORY);

/**
 * Small reads are copied into a shared slab of this size. A request that waits keeps its slab alive, and a slab of
 * Node's pool is eight times as large.
 */
const SLAB_BYTES = 8 * 1024;
let slab = new ArrayBuffer(SLAB_BYTES);
let slabUsed = 0;

function allocate(length: number): Buffer {
  if (length > SLAB_BYTES / 2) return Buffer.allocUnsafeSlow(length);
  if (slabUsed + length > SLAB_BYTES) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES).buffer;
    slabUsed = 0;
  }
  slabUsed += length;
  return Buffer.from(slab, slabUsed - length, length);
}

/** libuv's handle of a socket. Node does not document it, so everything here also works without it. */
interface WithHandle {
  _handle?: { readonly fd?: number } | null;
}

export class DirectSocket extends net.Socket {
  /** Null until it is known; negative if there is none, as on Windows. */
  #descriptor: number | null = null;

  /** `options` are those of `net.Socket`. */
  constructor(options: object) {
    const onread = { buffer: READ_BUFFER, callback: (length: number): boolean => this.#received(length) };
    super({ ...options, onread } as net.SocketConstructorOpts);
  }

  /** Takes over the connection of a socket that was accepted in this turn. A server cannot set `onread` itself. */
  static adopt(accepted: net.Socket, options: object): net.Socket {
    const { _handle: handle } = accepted as WithHandle;
    if (!handle) return accepted;
    (accepted as WithHandle)._handle = null;
    accepted.destroy();
    return new DirectSocket({ ...options, handle });
  }

  /** Keeps reading up to the high-water mark, as a socket without `onread` does, so that a close is still noticed. */
  override pause(): this {
    return Readable.prototype.pause.call(this) as this;
  }

  /** Like `write`, but passes the bytes straight to the kernel if nothing is queued before them. */
  send(bytes: Uint8Array): boolean {
    if (this.writableLength > 0 || this.connecting || !this.writable) return this.write(bytes);
    this.#descriptor ??= (this as WithHandle)._handle?.fd ?? -1;
    let written = 0;
    try {
      if (this.#descriptor >= 0) written = writeSync(this.#descriptor, bytes);
    } catch {
      // The kernel's buffer is full or the connection is broken. `write` waits for the one, and reports the other.
    }
    return written === bytes.length || this.write(bytes.subarray(written));
  }

  /** Returns false to stop reading. */
  #received(length: number): boolean {
    const bytes = allocate(length);
    bytes.set(new Uint8Array(READ_MEMORY, 0, length));
    if (this.readableFlowing !== true || this.readableLength > 0) return this.push(bytes);
    this.emit("data", bytes);
    return true;
  }
}
