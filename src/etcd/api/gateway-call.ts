/**
 * One call through the JSON gateway, with the same responses as etcd's grpc-gateway v2. Requests are parsed and
 * responses converted in short steps, with backpressure from both the handler and the client.
 */
import type { Method } from "../../base/codec.ts";
import type { BodySink, Http1Response } from "../../grpc/http1.ts";
import type { LocalCall, LocalCallOptions, LocalConnection } from "../../grpc/local-connection.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { JsonError } from "../../proto/json-scanner.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { jsonParts } from "./json-parts.ts";

export interface JsonCall extends Omit<LocalCallOptions, "step" | "evicted"> {
  readonly method: Method<unknown, unknown>;
  /** The request messages, parsed lazily. Iterating throws `JsonError`. */
  readonly requests: Iterator<unknown>;
  /** Encoded bytes of responses that are converted per step. */
  readonly sliceBytes: number;
  whenCancelled(action: () => void): void;
}

const REQUESTS_PER_STEP = 64;
const EVICTED = new GrpcError(StatusCode.INTERNAL, "too much memory is queued for clients");
const JSON_TYPE = { "content-type": "application/json" };
const HEADERS = { ...JSON_TYPE, "grpc-metadata-content-type": "application/grpc" };
/** HTTP status for each gRPC code. Unlisted codes map to 500 (grpc-gateway's runtime/errors.go). */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  [StatusCode.CANCELLED]: 499,
  [StatusCode.INVALID_ARGUMENT]: 400,
  [StatusCode.DEADLINE_EXCEEDED]: 504,
  [StatusCode.NOT_FOUND]: 404,
  [StatusCode.ALREADY_EXISTS]: 409,
  [StatusCode.PERMISSION_DENIED]: 403,
  [StatusCode.UNAUTHENTICATED]: 401,
  [StatusCode.RESOURCE_EXHAUSTED]: 429,
  [StatusCode.FAILED_PRECONDITION]: 400,
  [StatusCode.ABORTED]: 409,
  [StatusCode.OUT_OF_RANGE]: 400,
  [StatusCode.UNIMPLEMENTED]: 501,
  [StatusCode.UNAVAILABLE]: 503,
};

/**
 * Runs a gateway call. Resolves once the HTTP status is known, or never if the client disconnects first. Rejects only
 * on an internal error.
 */
export function callInJson(connection: LocalConnection, call: JsonCall): Promise<Http1Response> {
  return new Promise((resolve, reject) => {
    try {
      // Parse the first batch before starting the call, so that a short malformed body has no side effects.
      const first = nextRequests(call);
      new GatewayCall(connection, call, resolve, reject).start(first);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      resolve(errorResponse(error));
    }
  });
}

export function errorResponse(error: GrpcError): Http1Response {
  return { status: HTTP_STATUS[error.code] ?? 500, headers: JSON_TYPE, body: statusText(error) };
}

/**
 * Parses and encodes the next batch of requests. A batch shorter than `REQUESTS_PER_STEP` is the last. Throws
 * INVALID_ARGUMENT for malformed JSON.
 */
function nextRequests({ method, requests }: JsonCall): Uint8Array[] {
  const batch: Uint8Array[] = [];
  try {
    while (batch.length < REQUESTS_PER_STEP) {
      const { done, value } = requests.next();
      if (done) break;
      batch.push(method.request.encode(value));
    }
  } catch (error) {
    throw error instanceof JsonError ? new GrpcError(StatusCode.INVALID_ARGUMENT, error.message) : error;
  }
  return batch;
}

class GatewayCall {
  readonly #json: JsonCall;
  readonly #call: LocalCall;
  readonly #isStream: boolean;
  readonly #resolve: (response: Http1Response) => void;
  readonly #reject: (error: unknown) => void;
  #hasStatus = false;
  #isEvicted = false;
  #sink: BodySink | null = null;
  /** True under backpressure: the client has not yet read the response data already written. */
  #isFull = false;
  /** The remaining JSON parts of the response being written. */
  #parts: Iterator<string> | null = null;

  constructor(
    connection: LocalConnection,
    json: JsonCall,
    resolve: (response: Http1Response) => void,
    reject: (error: unknown) => void,
  ) {
    const { method, metadata, timeoutMs } = json;
    this.#json = json;
    this.#isStream = method.requestStream || method.responseStream;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#call = connection.open(method, {
      metadata,
      timeoutMs,
      step: () => this.#step(),
      evicted: () => this.#evicted(),
    });
  }

  start(first: readonly Uint8Array[]): void {
    // A call may block for long, for example on a lock. A client that disconnected must not keep its place in the wait
    // queue.
    this.#json.whenCancelled(() => this.#call.close());
    this.#send(first);
    this.#call.wake();
  }

  #step(): boolean {
    try {
      const hasSent = this.#call.acceptsRequests;
      if (hasSent) this.#sendMore();
      if (!this.#hasStatus) this.#respond();
      const hasWritten = this.#sink !== null && !this.#isFull && this.#write(this.#sink);
      return hasSent || hasWritten;
    } catch (error) {
      this.#call.close();
      if (this.#sink === null) this.#reject(error);
      else this.#sink.fail(error);
      return false;
    }
  }

  #evicted(): void {
    this.#isEvicted = true;
    this.#parts = null;
    if (this.#hasStatus) this.#sink?.abort();
    else this.#resolve(errorResponse(EVICTED));
  }

  #send(batch: readonly Uint8Array[]): void {
    for (const request of batch) this.#call.send(request);
    if (batch.length < REQUESTS_PER_STEP) this.#call.end();
  }

  #sendMore(): void {
    try {
      this.#send(nextRequests(this.#json));
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      this.#call.abort(error);
    }
  }

  /** Decides the HTTP status from the first response, or from the call's status if it ends without one. */
  #respond(): void {
    const { response, finished, error } = this.#call;
    if (response === undefined && !finished) return;
    this.#hasStatus = true;
    // A unary call can fail after its response was queued, if an interceptor throws.
    if (error !== null && (response === undefined || !this.#isStream)) {
      this.#call.close();
      this.#resolve({ ...errorResponse(error), ...(this.#isStream && { body: errorLine(error) }) });
    } else if (!this.#isStream && response !== undefined && response.length <= this.#json.sliceBytes) {
      const body = this.#nextText();
      this.#call.close();
      this.#resolve({ status: 200, headers: HEADERS, body });
    } else this.#resolve({ status: 200, headers: HEADERS, body: { begin: (sink) => this.#begin(sink) } });
  }

  #begin(sink: BodySink): { drained(): void } {
    this.#sink = sink;
    if (this.#isEvicted) sink.abort();
    this.#call.wake();
    return {
      drained: () => {
        this.#isFull = false;
        this.#call.wake();
      },
    };
  }

  /** Writes one part of the body, or ends the body. Returns false if there is nothing to do until the next event. */
  #write(sink: BodySink): boolean {
    const call = this.#call;
    if (call.response !== undefined) {
      const text = this.#nextText();
      // etcd flushes after each response of a stream, and Python's etcd3gw parses each HTTP chunk as one response.
      const chunks = this.#isStream ? (text.match(/[^\n]+\n?/g) ?? []) : [text];
      for (const chunk of chunks) this.#isFull = !sink.write(Buffer.from(chunk));
      return true;
    }
    if (!call.finished) return false;
    if (call.error !== null) sink.write(Buffer.from(errorLine(call.error)));
    call.close();
    sink.end();
    return false;
  }

  /** Returns about one slice of JSON, or all that is available. A response of at most that size is never split. */
  #nextText(): string {
    let text = "";
    for (let response = this.#call.response; response !== undefined; response = this.#call.response) {
      if (text.length >= this.#json.sliceBytes && (this.#parts === null || response.length > this.#json.sliceBytes))
        break;
      if (this.#parts === null) {
        this.#parts = jsonParts(this.#json.method.response as MessageCodec<unknown>, response, this.#json.sliceBytes);
        if (this.#isStream) text += '{"result":';
      }
      const { done, value } = this.#parts.next();
      if (!done) {
        text += value;
        continue;
      }
      if (this.#isStream) text += "}\n";
      this.#parts = null;
      this.#call.consume();
    }
    return text;
  }
}

/** Formats a stream's error as a JSON line. Used even if the stream fails before its first response. */
function errorLine(error: GrpcError): string {
  return `{"error":${statusText(error)}}\n`;
}

function statusText({ code, message }: GrpcError): string {
  return JSON.stringify({ code, message });
}
