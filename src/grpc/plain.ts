/** Plain HTTP requests on an HTTP/2 connection. */
import type { ByteStream } from "../env/streams.ts";
import { BodyBuffer } from "./body-buffer.ts";
import type { ErrorReporter } from "./error-reporter.ts";
import { ErrorCode } from "./frames.ts";
import type { RequestHead } from "./heads.ts";
import type { Http1Handler, Http1Request, Http1Response, StreamedBody } from "./http1.ts";
import { expectsContinueIn } from "./http1-head.ts";
import type { Http2Connection } from "./http2.ts";
import type { ServerRpc } from "./server-call.ts";

export interface PlainOptions {
  readonly reporter: ErrorReporter;
  readonly http1: Http1Handler | null;
  readonly maxBodyBytes: number;
}

const TOO_LARGE: Http1Response = { status: 413, body: "request body too large" };

/** Serves non-gRPC requests over HTTP/2 with the same handler as HTTP/1.1 requests. */
export class PlainCalls {
  readonly #http2: Http2Connection<ServerRpc, RequestHead>;
  readonly #client: ByteStream;
  readonly #options: PlainOptions;

  constructor(http2: Http2Connection<ServerRpc, RequestHead>, client: ByteStream, options: PlainOptions) {
    this.#http2 = http2;
    this.#client = client;
    this.#options = options;
  }

  /** Handles the request headers: rejects an oversized body early, or sends 100 Continue. */
  begin(call: ServerRpc, head: RequestHead): void {
    if (head.contentLength > this.#options.maxBodyBytes) this.#refuseBody(call);
    else if (!call.remoteClosed && expectsContinueIn(head.headers)) {
      this.#http2.encoder.field(":status", "100", "plain");
      this.#http2.headers(call, this.#http2.encoder.finish(), false);
    }
  }

  /** Buffers a part of the body. Returns false if nothing was buffered. */
  data(call: ServerRpc, bytes: Buffer, start: number, end: number): boolean {
    if (call.finished || start === end) return false;
    if (call.bodyBytes > this.#options.maxBodyBytes) {
      this.#refuseBody(call);
      return false;
    }
    call.body ??= new BodyBuffer();
    call.body.append(bytes, start, end);
    return true;
  }

  /**
   * Responds 413 but leaves the stream open: curl 7 drops a response that is followed by a reset, even with NO_ERROR.
   */
  #refuseBody(call: ServerRpc): void {
    call.lingers = true;
    call.body = null;
    this.respond(call, TOO_LARGE);
  }

  /** Runs the handler once the request is complete. */
  run(call: ServerRpc, head: RequestHead): void {
    const handler = this.#options.http1;
    if (handler === null) return;
    try {
      const response = handler(requestOf(call, head, this.#client));
      if (!(response instanceof Promise)) this.respond(call, response);
      else response.then((value) => this.respond(call, value)).catch((error) => this.#failed(call, error));
    } catch (error) {
      this.#failed(call, error);
    }
  }

  #failed(call: ServerRpc, error: unknown): void {
    this.#options.reporter.report("HTTP handler failed", error, { path: call.head?.path ?? "" });
    if (!call.finished) {
      this.respond(call, { status: 500, body: "internal error" });
      return;
    }
    this.#abort(call);
  }

  #abort(call: ServerRpc): void {
    this.#http2.streams.reset(call, ErrorCode.INTERNAL_ERROR);
    call.owner.cancel(call);
  }

  /** Sends the response and ends the call, unless it has already ended. */
  respond(call: ServerRpc, response: Http1Response): void {
    if (call.finished) return;
    call.finished = true;
    if (call.detached) return;
    if (typeof response.body !== "string" && !(response.body instanceof Uint8Array)) {
      this.#stream(call, response, response.body);
      return;
    }
    const body = typeof response.body === "string" ? Buffer.from(response.body, "utf8") : response.body;
    const bodiless = body.length === 0 || call.head?.method === "HEAD";
    this.#head(call, response, body.length, bodiless);
    if (!bodiless) this.#http2.sender.send(call, body, true);
  }

  /** Sends the response headers. `length` is null for a streamed body. */
  #head(call: ServerRpc, response: Http1Response, length: number | null, last: boolean): void {
    const encoder = this.#http2.encoder;
    encoder.field(":status", String(response.status), "plain");
    for (const [name, value] of Object.entries(response.headers ?? {})) {
      encoder.field(name.toLowerCase(), value, "plain");
    }
    if (length !== null) encoder.field("content-length", String(length), "plain");
    call.headSent = true;
    call.framed = false;
    this.#http2.headers(call, encoder.finish(), last);
  }

  #stream(call: ServerRpc, response: Http1Response, body: StreamedBody): void {
    this.#head(call, response, null, false);
    const source = body.begin({
      write: (bytes) => {
        if (call.detached || call.ending !== "open" || bytes.length === 0) return true;
        this.#http2.sender.send(call, bytes, false);
        // Apply backpressure as soon as anything is queued, so that many stalled bodies cannot exhaust the connection's
        // limit.
        call.blocked = call.queue !== null;
        return !call.blocked;
      },
      abort: () => this.#abort(call),
      fail: (error) => this.#failed(call, error),
      end: () => {
        call.handler = null;
        if (!call.detached) this.#http2.sender.end(call, "data");
      },
    });
    if (call.ending === "open")
      call.handler = { message() {}, ended() {}, cancelled() {}, drained: () => source.drained() };
  }
}

function requestOf(call: ServerRpc, head: RequestHead, client: ByteStream): Http1Request {
  const mark = head.path.indexOf("?");
  const rawQuery = mark < 0 ? "" : head.path.slice(mark + 1);
  return {
    method: head.method,
    path: mark < 0 ? head.path : head.path.slice(0, mark),
    query: new URLSearchParams(rawQuery),
    rawQuery,
    headers: head.headers,
    body: call.body?.take() ?? new Uint8Array(0),
    client,
    remote: client.remote,
    whenCancelled: (action) => void call.whenCancelled(action),
  };
}
