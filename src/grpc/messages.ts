/** gRPC's length-prefixed message framing, on the receiving side. */
import { MESSAGE_PREFIX_BYTES } from "./output.ts";
import { GrpcError, StatusCode } from "./status.ts";

/**
 * Largest message that etcd sends and its clients accept. A watcher that is far behind gets up to 1,000 revisions in
 * one message.
 */
export const MESSAGE_MAX_BYTES: number = 2 ** 31 - 1;

/** A client's limits on the size of one message, in bytes. A call that exceeds one fails with RESOURCE_EXHAUSTED. */
export interface MessageLimits {
  /** Applies to unary requests, which are then not sent. Default: no limit. */
  readonly maxSendBytes?: number | undefined;
  /** Default: 2 GiB. */
  readonly maxReceiveBytes?: number | undefined;
}

/** Receives the complete messages of one stream, in order. Where possible they are views of the input, not copies. */
export interface MessageSink {
  message(bytes: Uint8Array): void;
}

/** Decompresses one message. Throws `GrpcError`. */
export type Inflate = (bytes: Uint8Array) => Uint8Array;

/**
 * Reassembles gRPC messages (compression flag, length, payload) from one stream's DATA frames. Throws `GrpcError` as
 * soon as a prefix announces a compressed message without `inflate` (UNIMPLEMENTED) or an oversized one
 * (RESOURCE_EXHAUSTED).
 */
export class MessageReader {
  readonly #maxBytes: number;
  readonly #inflate: Inflate | null;
  readonly #trustsLengthAfterBytes: number;
  readonly #prefix: Buffer = Buffer.alloc(MESSAGE_PREFIX_BYTES);
  #prefixLength = 0;
  #body: Buffer | null = null;
  #bodyLength = 0;
  #length = 0;

  /** Once a message has `trustsLengthAfterBytes`, the rest of it is allocated at once. Default: never. */
  constructor(maxBytes: number, inflate: Inflate | null = null, trustsLengthAfterBytes: number = Infinity) {
    this.#trustsLengthAfterBytes = trustsLengthAfterBytes;
    this.#maxBytes = maxBytes;
    this.#inflate = inflate;
  }

  /** True while a message is incomplete. */
  get partial(): boolean {
    return this.#prefixLength > 0;
  }

  /** Bytes allocated for the incomplete message. */
  get heldBytes(): number {
    return this.#body === null ? 0 : this.#body.length;
  }

  push(bytes: Buffer, start: number, end: number, sink: MessageSink): void {
    while (start < end) {
      if (this.#prefixLength < MESSAGE_PREFIX_BYTES) {
        while (this.#prefixLength < MESSAGE_PREFIX_BYTES && start < end)
          this.#prefix[this.#prefixLength++] = bytes[start++] as number;
        if (this.#prefixLength < MESSAGE_PREFIX_BYTES) return;
        this.#length = this.#readPrefix();
      }
      const rest = this.#length - this.#bodyLength;
      if (this.#body === null && end - start >= rest) {
        this.#prefixLength = 0;
        this.#deliver(bytes.subarray(start, start + rest), sink);
        start += rest;
        continue;
      }
      start = this.#gather(bytes, start, end, sink);
    }
  }

  #gather(bytes: Buffer, start: number, end: number, sink: MessageSink): number {
    const taken = Math.min(this.#length - this.#bodyLength, end - start);
    this.#reserve(this.#bodyLength + taken);
    const body = this.#body as Buffer;
    bytes.copy(body, this.#bodyLength, start, start + taken);
    this.#bodyLength += taken;
    if (this.#bodyLength === this.#length) {
      this.#body = null;
      this.#bodyLength = 0;
      this.#prefixLength = 0;
      this.#deliver(body.subarray(0, this.#length), sink);
    }
    return start + taken;
  }

  /**
   * Grows the buffer with the bytes received, because a peer can inflate the announced length for free. From
   * `trustsLengthAfterBytes` on, it allocates that length.
   */
  #reserve(bytes: number): void {
    const body = this.#body;
    if (body !== null && body.length >= bytes) return;
    const wanted = bytes >= this.#trustsLengthAfterBytes ? this.#length : Math.max(2 * bytes, 64 * 1024);
    const larger = Buffer.allocUnsafeSlow(Math.min(this.#length, wanted));
    body?.copy(larger, 0, 0, this.#bodyLength);
    this.#body = larger;
  }

  /** Validates the compression flag and the size, and returns the message length. */
  #readPrefix(): number {
    if ((this.#prefix[0] as number) > (this.#inflate === null ? 0 : 1))
      throw new GrpcError(StatusCode.UNIMPLEMENTED, "compressed messages are not supported");
    const length = this.#prefix.readUInt32BE(1);
    if (length > this.#maxBytes) throw messageTooLarge(length, this.#maxBytes);
    return length;
  }

  #deliver(bytes: Uint8Array, sink: MessageSink): void {
    sink.message(this.#inflate !== null && this.#prefix[0] === 1 ? this.#inflate(bytes) : bytes);
  }
}

/** The error for an oversized message, with grpc-go's text, which clients match on. */
export function messageTooLarge(length: number, maxBytes: number): GrpcError {
  const text = `grpc: received message larger than max (${length} vs. ${maxBytes})`;
  return new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text);
}
