/** HTTP/1.1 on a gRPC server's port, and the handler interface that it shares with non-gRPC HTTP/2 requests. */
import { owned } from "../base/owned-bytes.ts";
import type { ByteStream, StreamPeer } from "../env/streams.ts";
import type { ErrorReporter } from "./error-reporter.ts";
import { Http1Error, type Http1Head, NO_RESPONSE } from "./http1-head.ts";
import { HEAD_MAX_BYTES, type Http1Message, Http1Reader } from "./http1-reader.ts";

export interface Http1Request {
  readonly method: string;
  /** The request path without the query string, not percent-decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** The query string as it was sent, for parameters that need not be UTF-8. */
  readonly rawQuery: string;
  /** Header fields by lower-case name. Repeated fields are joined with ", ". */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** Identifies the connection: all its requests get the same object. */
  readonly client: StreamPeer;
  /** "host:port" of the client. */
  readonly remote: string;
  /**
   * Registers `action` to run if the client disconnects before the response is complete. Replaces any earlier action.
   */
  whenCancelled(action: () => void): void;
}

export interface Http1Response {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | StreamedBody;
}

/** A streamed response body. Its producer learns of a disconnect through `Http1Request.whenCancelled`. */
export interface StreamedBody {
  /** Called once, after the response headers have been written. */
  begin(sink: BodySink): BodySource;
}

export interface BodySink {
  /** Returns false if too much is buffered: wait for `drained`. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  /** Ends the response at once, in such a way that the client does not treat it as complete. */
  abort(): void;
  /** Logs an unexpected exception and aborts the response. */
  fail(error: unknown): void;
}

export interface BodySource {
  drained(): void;
}

export type Http1Handler = (request: Http1Request) => Http1Response | Promise<Http1Response>;

export type RequestFilter = (request: Http1Request) => boolean;

export interface Http1Options {
  readonly reporter: ErrorReporter;
  readonly handler: Http1Handler | null;
  readonly maxBodyBytes: number;
  /** If set, the connection closes after its first request, which gets a response only if it passes this filter. */
  readonly servesOnly?: RequestFilter | undefined;
  /** Called when a complete request has arrived. */
  received(): void;
  /** Called when the response is complete. Not called after a request that failed to parse. */
  responded(): void;
}

/**
 * How long to keep reading and discarding an oversized upload. Many clients read the response only after sending the
 * whole body, and would see a reset instead of the 413. The server's request timeout still applies.
 */
const UPLOAD_LINGER_MS = 60_000;

const REASONS: Readonly<Record<number, string>> = {
  200: "OK",
  201: "Created",
  204: "No Content",
  301: "Moved Permanently",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  409: "Conflict",
  410: "Gone",
  412: "Precondition Failed",
  413: "Content Too Large",
  415: "Unsupported Media Type",
  421: "Misdirected Request",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  499: "Client Closed Request",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  504: "Gateway Timeout",
  505: "HTTP Version Not Supported",
};

/**
 * A minimal HTTP/1.1 server connection (RFC 9112) for health, metrics, version, the JSON gateway and the v2 API.
 * Supports keep-alive, and fixed-length or chunked bodies. Requests are handled one at a time.
 */
export class Http1Connection {
  readonly #stream: ByteStream;
  readonly #options: Http1Options;
  readonly #reader: Http1Reader;
  /** True while an asynchronous handler or a streamed body is in progress. */
  #busy = false;
  /** The producer of the streamed body being sent. */
  #source: BodySource | null = null;
  /** The callback that the current request registered with `whenCancelled`. */
  #cancel: (() => void) | null = null;
  /** True while the socket's write buffer is full. No further requests are served until it drains. */
  #full = false;
  #draining = false;
  #closed = false;
  #lingerMs: number | undefined;

  constructor(stream: ByteStream, options: Http1Options) {
    this.#stream = stream;
    this.#options = options;
    this.#reader = new Http1Reader(options.maxBodyBytes, () => void stream.write(CONTINUE));
  }

  data(bytes: Buffer): void {
    if (this.#closed) return;
    this.#reader.push(bytes);
    if (this.#busy && this.#reader.bufferedBytes > HEAD_MAX_BYTES) this.#stream.pause();
    this.#advance();
  }

  drained(): void {
    if (!this.#full) return;
    this.#full = false;
    if (this.#closed) {
      this.#stream.end(this.#lingerMs);
      return;
    }
    if (this.#source !== null) {
      this.#source.drained();
      return;
    }
    this.#proceed();
  }

  closed(): void {
    this.#closed = true;
    this.#source = null;
    this.#cancel?.();
  }

  /** Closes the connection after the current response, or immediately if it is idle. */
  drain(): void {
    this.#draining = true;
    if (!this.#busy && !this.#closed) this.#stream.end();
  }

  #advance(): void {
    try {
      while (!this.#busy && !this.#full && !this.#closed) {
        const message = this.#reader.next();
        if (message === null) return;
        this.#serve(message);
      }
    } catch (error) {
      if (!(error instanceof Http1Error)) throw error;
      if (error.status === 413) this.#lingerMs = UPLOAD_LINGER_MS;
      if (error.status === NO_RESPONSE) this.#close();
      else this.#write({ status: error.status, body: `${error.message}\n` }, false, false);
    }
  }

  /**
   * Delays `end` until the write buffer has drained, because an ended stream lingers only briefly. The idle timeout
   * bounds the wait.
   */
  #close(): void {
    this.#closed = true;
    if (!this.#full) this.#stream.end(this.#lingerMs);
  }

  /** Runs an asynchronous step, so that an exception in it closes only this connection. */
  #guarded(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#abort(error);
    }
  }

  #abort(error: unknown): void {
    this.#options.reporter.report("connection handler failed", error, { remote: this.#stream.remote });
    this.#destroy();
  }

  #destroy(): void {
    this.#closed = true;
    this.#stream.destroy();
  }

  #serve({ head, body }: Http1Message): void {
    this.#options.received();
    const mark = head.target.indexOf("?");
    const rawQuery = mark < 0 ? "" : head.target.slice(mark + 1);
    const request: Http1Request = {
      method: head.method,
      path: mark < 0 ? head.target : head.target.slice(0, mark),
      query: new URLSearchParams(rawQuery),
      rawQuery,
      headers: head.headers,
      body,
      client: this.#stream,
      remote: this.#stream.remote,
      whenCancelled: (action) => {
        this.#cancel = action;
      },
    };
    const { servesOnly } = this.#options;
    if (servesOnly !== undefined) {
      this.#draining = true;
      if (!servesOnly(request)) {
        this.#destroy();
        return;
      }
    }
    const bodiless = head.method === "HEAD";
    let response: Http1Response | Promise<Http1Response>;
    try {
      response = this.#options.handler === null ? NOT_FOUND : this.#options.handler(request);
    } catch (error) {
      response = this.#failed(request.path, error);
    }
    if (!(response instanceof Promise)) {
      this.#respond(response, head, bodiless);
      return;
    }
    this.#busy = true;
    // Keep reading if the handler registered for cancellation: only a read detects a disconnect.
    if (this.#cancel === null) this.#stream.pause();
    const respond = (value: Http1Response): void =>
      this.#guarded(() => {
        this.#busy = false;
        if (this.#closed) return;
        this.#respond(value, head, bodiless);
        this.#proceed();
      });
    const { path } = request;
    response.then(respond, (error) => respond(this.#failed(path, error)));
  }

  #respond(response: Http1Response, { keepAlive, chunks }: Http1Head, bodiless: boolean): void {
    const { body } = response;
    if (typeof body === "string" || body instanceof Uint8Array) {
      this.#cancel = null;
      this.#write({ ...response, body }, keepAlive, bodiless);
      this.#options.responded();
    } else this.#beginStreaming(response, body, keepAlive, chunks);
  }

  /** Starts a streamed response. The socket keeps being read, in order to detect a disconnect. */
  #beginStreaming(response: Http1Response, body: StreamedBody, keepAlive: boolean, chunks: boolean): void {
    const keepOpen = keepAlive && chunks && !this.#draining;
    const coding = chunks ? "transfer-encoding: chunked\r\n" : "";
    this.#send(Buffer.from(`${headOf(response)}${coding}${keepOpen ? "" : "connection: close\r\n"}\r\n`, "latin1"));
    this.#busy = true;
    this.#stream.resume();
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#source = null;
      this.#cancel = null;
      if (this.#closed) return;
      this.#busy = false;
      if (chunks && !this.#stream.write(LAST_CHUNK)) this.#full = true;
      this.#options.responded();
      if (!keepOpen || this.#draining) this.#close();
      // Continue in a microtask, so that the next request is not served on the stack of this body's producer.
      else queueMicrotask(() => this.#guarded(() => this.#proceed()));
    };
    const source = body.begin({
      write: (bytes) => {
        if (this.#closed || isOver || bytes.length === 0) return true;
        const size = Buffer.from(`${bytes.length.toString(16)}\r\n`);
        const isWritable = this.#send(chunks ? Buffer.concat([size, bytes, CRLF]) : bytes);
        if (!isWritable) this.#full = true;
        return isWritable;
      },
      end,
      abort: () => this.#destroy(),
      fail: (error) => this.#abort(error),
    });
    if (!isOver) this.#source = source;
  }

  #failed(path: string, error: unknown): Http1Response {
    this.#options.reporter.report("HTTP handler failed", error, { path });
    return { status: 500, body: "internal error\n" };
  }

  #write(response: Http1Response & { body: string | Uint8Array }, keepAlive: boolean, bodiless: boolean): void {
    const body = typeof response.body === "string" ? Buffer.from(response.body, "utf8") : response.body;
    const keepOpen = keepAlive && !this.#draining;
    const length = `content-length: ${body.length}\r\n`;
    const head = `${headOf(response)}${length}${keepOpen ? "" : "connection: close\r\n"}\r\n`;
    const writable = this.#send(
      bodiless ? Buffer.from(head, "latin1") : Buffer.concat([Buffer.from(head, "latin1"), body]),
    );
    if (!writable) {
      this.#full = true;
      this.#stream.pause();
    }
    if (!keepOpen) this.#close();
  }

  /** Bytes that wait behind others get memory of their own, because the memory budget counts only their length. */
  #send(bytes: Uint8Array): boolean {
    return this.#stream.write(this.#stream.queuedBytes > 0 ? owned(bytes) : bytes);
  }

  /** Serves any pipelined requests, then resumes reading. */
  #proceed(): void {
    this.#advance();
    if (!this.#closed && !this.#busy && !this.#full) this.#stream.resume();
  }
}

const NOT_FOUND: Http1Response = { status: 404, body: "not found\n" };
const CRLF = Buffer.from("\r\n");
const LAST_CHUNK = Buffer.from("0\r\n\r\n");
const CONTINUE = Buffer.from("HTTP/1.1 100 Continue\r\n\r\n");

/** Formats the status line and headers, without the framing header (length or chunked) and the final empty line. */
function headOf({ status, headers }: Http1Response): string {
  const fields = Object.entries(headers ?? {}).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${status} ${REASONS[status] ?? "Unknown"}\r\n${fields.join("")}`;
}
