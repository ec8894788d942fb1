/** Validates and decodes gRPC responses on the client. */

import { CodecError } from "../base/codec.ts";
import { owned } from "../base/owned-bytes.ts";
import type { ClientRpc, UnaryDone } from "./client-call.ts";
import type { ResponseHead } from "./heads.ts";
import { MESSAGE_MAX_BYTES, MessageReader } from "./messages.ts";
import { MESSAGE_PREFIX_BYTES } from "./output.ts";
import { codeOfHttpStatus, decodeMessage, GrpcError, StatusCode } from "./status.ts";

/**
 * Doubling the buffer of a 50 MB response would copy tens of megabytes in one turn of the event loop. The pages of a
 * larger allocation cost nothing until data arrives for them.
 */
const TRUSTS_LENGTH_AFTER_BYTES = 256 * 1024;

export interface ResponseSink {
  /** Ends the call. `error` is null if a well-formed response ended with status OK. */
  finish(call: ClientRpc, error: GrpcError | null): void;
}

/** Enforces the response grammar: headers, messages, then trailers with a status. Anything else fails the call. */
export class Responses {
  readonly #sink: ResponseSink;
  readonly #maxBytes: number;
  readonly #areKept: boolean;

  constructor(sink: ResponseSink, maxBytes: number = MESSAGE_MAX_BYTES, areKept = false) {
    this.#sink = sink;
    this.#areKept = areKept;
    this.#maxBytes = Math.min(maxBytes, MESSAGE_MAX_BYTES);
  }

  /** Handles a header block: the response headers or the trailers. */
  head(call: ClientRpc, head: ResponseHead): void {
    if (head.malformed || head.tooLarge) {
      this.#protocolError(
        call,
        head.tooLarge ? "the response's header fields are too large" : "malformed response header",
      );
    } else if (call.head !== null) {
      if (call.remoteClosed) this.#ended(call, head);
      else this.#protocolError(call, "duplicate response headers");
    } else if (head.httpStatus !== null && head.httpStatus < 200) {
      if (call.remoteClosed) this.#protocolError(call, "the response ends with an interim status");
    } else if (head.grpc) {
      // As in grpc-go, the content type makes a response gRPC, even without an HTTP status.
      if (call.remoteClosed) this.#ended(call, head);
      else call.head = head;
    } else if (head.httpStatus === null) {
      this.#protocolError(call, "the response starts with trailers");
    } else {
      const text = `not a gRPC response: HTTP status ${head.httpStatus}`;
      this.#sink.finish(call, new GrpcError(codeOfHttpStatus(head.httpStatus), text));
    }
  }

  /** Handles body bytes [start, end). They are the last ones if `call.remoteClosed` is set. */
  data(call: ClientRpc, bytes: Buffer, start: number, end: number): void {
    if (call.finished) return;
    if (call.head === null) {
      this.#protocolError(call, "DATA before the response header");
      return;
    }
    if (start < end) this.#body(call, bytes, start, end);
    if (call.remoteClosed && !call.finished) this.#protocolError(call, "the response ends without a status");
  }

  #body(call: ClientRpc, bytes: Buffer, start: number, end: number): void {
    const length = end - start - MESSAGE_PREFIX_BYTES;
    const whole = call.reader === null && length >= 0 && bytes[start] === 0 && bytes.readUInt32BE(start + 1) === length;
    try {
      if (whole && length <= this.#maxBytes) {
        this.#wholeMessage(call, bytes, start + MESSAGE_PREFIX_BYTES, end);
        return;
      }
      call.reader ??= new MessageReader(this.#maxBytes, null, TRUSTS_LENGTH_AFTER_BYTES);
      call.reader.push(bytes, start, end, call);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      this.#sink.finish(call, error);
    }
  }

  #wholeMessage(call: ClientRpc, bytes: Buffer, start: number, end: number): void {
    const known = call.handler === null ? null : call.method.response.recognize?.(bytes, start, end);
    if (known == null) this.received(call, bytes.subarray(start, end));
    else call.handler?.message(known);
  }

  /** Handles one complete response message. */
  received(call: ClientRpc, bytes: Uint8Array): void {
    if (call.finished) return;
    if (this.#areKept) bytes = owned(bytes);
    if (call.handler !== null) {
      const response = this.#decode(call, bytes);
      if (!call.finished) call.handler.message(response);
    } else if (call.response === null) {
      call.response = bytes;
    } else {
      this.#protocolError(call, "more than one response message");
    }
  }

  #decode(call: ClientRpc, bytes: Uint8Array): unknown {
    try {
      return call.method.response.decode(bytes);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#sink.finish(call, new GrpcError(StatusCode.INTERNAL, `malformed response: ${error.message}`));
      return null;
    }
  }

  /** Ends the call with the status in its trailers. */
  #ended(call: ClientRpc, head: ResponseHead): void {
    if (head.grpcStatus === null) {
      this.#protocolError(call, "the response has no status");
    } else if (head.grpcStatus !== StatusCode.OK) {
      this.#sink.finish(call, new GrpcError(head.grpcStatus, decodeMessage(head.grpcMessage)));
    } else if (call.reader?.partial) {
      this.#protocolError(call, "the response ends inside a message");
    } else if (call.done !== null && call.response === null) {
      this.#protocolError(call, "the response message is missing");
    } else {
      this.#sink.finish(call, null);
    }
  }

  #protocolError(call: ClientRpc, message: string): void {
    this.#sink.finish(call, new GrpcError(StatusCode.INTERNAL, message));
  }
}

/** Calls a unary call's `done` callback. The response is decoded only now, once the status is known to be OK. */
export function completeUnary(call: ClientRpc, done: UnaryDone<unknown>, error: GrpcError | null): void {
  if (error !== null || call.response === null) {
    done(error, null);
    return;
  }
  let response: unknown;
  try {
    response = call.method.response.decode(call.response);
  } catch (cause) {
    if (!(cause instanceof CodecError)) throw cause;
    done(new GrpcError(StatusCode.INTERNAL, `malformed response: ${cause.message}`), null);
    return;
  }
  done(null, response);
}
