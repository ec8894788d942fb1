/** The interfaces between message codecs (proto/) and the transport that carries their bytes (grpc/). */

/**
 * Encodes and decodes one message type. `decode` throws `CodecError` on malformed input. Decoded byte fields may be
 * views into the input, so copy them before storing; nothing else keeps the input alive.
 */
export interface Codec<Message> {
  encode(message: Message): Uint8Array;
  decode(bytes: Uint8Array): Message;
}

/** An encoded message as a list of buffers that are sent in order without copying. Do not modify them until sent. */
export interface Pieces {
  readonly pieces: readonly Uint8Array[];
  /** Total length in bytes. */
  readonly length: number;
  /** Optional callback for each buffer, in order, once it has been sent. Not called after the RPC has ended. */
  readonly done: ((piece: Uint8Array) => void) | null;
}

/** A codec for responses, which may be available already encoded. */
export interface ResponseCodec<Message> extends Codec<Message> {
  /** Returns null if the message has no pre-encoded form and must go through `encode`. */
  pieces?(message: Message): Pieces | null;
  /**
   * @internal The message that `decode` has returned for bytes equal to those in [start, end), or null if it knows
   * none. A client asks first, which spares it a view of each repeated message of a stream.
   */
  recognize?(bytes: Uint8Array, start: number, end: number): Message | null;
}

export class CodecError extends Error {
  override readonly name = "CodecError";
}

/** One RPC of a gRPC service. proto/ declares these; grpc/ serves and calls them without knowing the message types. */
export interface Method<Request, Response> {
  /** The HTTP/2 path, as in "/package.Service/Method". */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly request: Codec<Request>;
  readonly response: ResponseCodec<Response>;
}
