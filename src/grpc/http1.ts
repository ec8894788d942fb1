/** HTTP/1.1 on a gRPC server's port, and the handler interface that plain requests over HTTP/2 share with it. */
import type { ByteStream, StreamPeer } from "../env/streams.ts";
import type { Bugs } from "./bugs.ts";
import { type Http1Head, NO_ANSWER, Refusal } from "./http1-head.ts";
import { HEAD_MAX_BYTES, type Http1Message, Http1Reader } from "./http1-reader.ts";

export interface Http1Request {
  readonly method: string;
  /** As sent, without the query, not decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Lower-case names; a repeated one is joined with ", ". */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** The same object for all requests of one connection. */
  readonly client: StreamPeer;
  /** "host:port" of the client. */
  readonly remote: string;
  /** Has `action` called when the client goes before it has all of its answer. Of several the last counts. */
  whenCancelled(action: () => void): void;
}

export interface Http1Response {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | StreamedBody;
}

/** A body that comes bit by bit. Who makes it asks the request to be told when the client has gone. */
export interface StreamedBody {
  /** Called once, when the head is on its way. */
  begin(sink: BodySink): BodySource;
}

export interface BodySink {
  /** False: more waits than should, wait for `drained`. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  /** Logs an unexpected exception and breaks the response off, so that the client cannot take it for complete. */
  fail(error: unknown): void;
}

export interface BodySource {
  drained(): void;
}

export type Http1Handler = (request: Http1Request) => Http1Response | Promise<Http1Response>;

export interface Http1Options {
  readonly bugs: Bugs;
  readonly handler: Http1Handler | null;
  readonly maxBodyBytes: number;
  /** A whole request is there. */
  received(): void;
  /** It was answered: the next may come. Not called behind a request that was refused. */
  answered(): void;
}

/**
 * Many clients read the response only after their whole upload, and would see a reset instead of the 413. So the rest
 * is read and dropped, for as long as an acceptable request may take: the server's request timeout still runs.
 */
const UPLOAD_LINGER_MS = 60_000;

const REASONS: Readonly<Record<number, string>> = {
  200: "OK",
  204: "No Content",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  409: "Conflict",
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
 * A small HTTP/1.1 server (RFC 9112) for health, metrics, version and the JSON gateway: GET, HEAD and POST, keep-alive, bodies with a length or
 * in chunks. Requests are answered one after the other; while one is being answered, reading stops.
 */
export class Http1Connection {
  readonly #stream: ByteStream;
  readonly #options: Http1Options;
  readonly #reader: Http1Reader;
  /** A handler is at work. */
  #busy = false;
  /** Of the body that is being sent. */
  #source: BodySource | null = null;
  /** For whoever is at work on an answer and wants to know. */
  #cancel: (() => void) | null = null;
  /** The client does not read its answers, so it gets no further ones. */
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

  /** Closes behind the answer that is being made, or at once. */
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
      if (!(error instanceof Refusal)) throw error;
      if (error.status === 413) this.#lingerMs = UPLOAD_LINGER_MS;
      if (error.status === NO_ANSWER) this.#close();
      else this.#write({ status: error.status, body: `${error.message}\n` }, false, false);
    }
  }

  /** An ended stream waits only briefly for its reader, so a backlog must leave first. The idle timeout bounds that. */
  #close(): void {
    this.#closed = true;
    if (!this.#full) this.#stream.end(this.#lingerMs);
  }

  /** Runs a step that no event of the stream has started, so that an exception costs this connection only. */
  #guarded(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#abort(error);
    }
  }

  #abort(error: unknown): void {
    this.#options.bugs.report("a connection failed", error, { remote: this.#stream.remote });
    this.#closed = true;
    this.#stream.destroy();
  }

  #serve({ head, body }: Http1Message): void {
    this.#options.received();
    const mark = head.target.indexOf("?");
    const request: Http1Request = {
      method: head.method,
      path: mark < 0 ? head.target : head.target.slice(0, mark),
      query: new URLSearchParams(mark < 0 ? "" : head.target.slice(mark + 1)),
      headers: head.headers,
      body,
      client: this.#stream,
      remote: this.#stream.remote,
      whenCancelled: (action) => {
        this.#cancel = action;
      },
    };
    const bodiless = head.method === "HEAD";
    let response: Http1Response | Promise<Http1Response>;
    try {
      response = this.#options.handler === null ? NOT_FOUND : this.#options.handler(request);
    } catch (error) {
      response = this.#failed(request.path, error);
    }
    if (!(response instanceof Promise)) {
      this.#answer(response, head, bodiless);
      return;
    }
    this.#busy = true;
    // A client that has gone is noticed by reading alone.
    if (this.#cancel === null) this.#stream.pause();
    const answer = (value: Http1Response): void =>
      this.#guarded(() => {
        this.#busy = false;
        if (this.#closed) return;
        this.#answer(value, head, bodiless);
        this.#proceed();
      });
    const { path } = request;
    response.then(answer, (error) => answer(this.#failed(path, error)));
  }

  #answer(response: Http1Response, { keepAlive, chunks }: Http1Head, bodiless: boolean): void {
    const { body } = response;
    if (typeof body === "string" || body instanceof Uint8Array) {
      this.#cancel = null;
      this.#write({ ...response, body }, keepAlive, bodiless);
      this.#options.answered();
    } else this.#begin(response, body, keepAlive, chunks);
  }

  /** Reading goes on meanwhile, as where somebody wants to know whether the client has gone. */
  #begin(response: Http1Response, body: StreamedBody, keepAlive: boolean, chunks: boolean): void {
    const stays = keepAlive && chunks && !this.#draining;
    const coding = chunks ? "transfer-encoding: chunked\r\n" : "";
    this.#stream.write(
      Buffer.from(`${headOf(response)}${coding}${stays ? "" : "connection: close\r\n"}\r\n`, "latin1"),
    );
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
      this.#options.answered();
      if (!stays || this.#draining) this.#close();
      // The next request is not served from inside the writer of this body.
      else queueMicrotask(() => this.#guarded(() => this.#proceed()));
    };
    const source = body.begin({
      write: (bytes) => {
        if (this.#closed || isOver || bytes.length === 0) return true;
        const size = Buffer.from(`${bytes.length.toString(16)}\r\n`);
        const isWritable = this.#stream.write(chunks ? Buffer.concat([size, bytes, CRLF]) : bytes);
        if (!isWritable) this.#full = true;
        return isWritable;
      },
      end,
      fail: (error) => this.#abort(error),
    });
    if (!isOver) this.#source = source;
  }

  #failed(path: string, error: unknown): Http1Response {
    this.#options.bugs.report("an HTTP handler failed", error, { path });
    return { status: 500, body: "internal error\n" };
  }

  #write(response: Http1Response & { body: string | Uint8Array }, keepAlive: boolean, bodiless: boolean): void {
    const body = typeof response.body === "string" ? Buffer.from(response.body, "utf8") : response.body;
    const stays = keepAlive && !this.#draining;
    const length = `content-length: ${body.length}\r\n`;
    const head = `${headOf(response)}${length}${stays ? "" : "connection: close\r\n"}\r\n`;
    const writable = this.#stream.write(
      bodiless ? Buffer.from(head, "latin1") : Buffer.concat([Buffer.from(head, "latin1"), body]),
    );
    if (!writable) {
      this.#full = true;
      this.#stream.pause();
    }
    if (!stays) this.#close();
  }

  /** Serves the requests that have arrived meanwhile, then reads on. */
  #proceed(): void {
    this.#advance();
    if (!this.#closed && !this.#busy && !this.#full) this.#stream.resume();
  }
}

const NOT_FOUND: Http1Response = { status: 404, body: "not found\n" };
const CRLF = Buffer.from("\r\n");
const LAST_CHUNK = Buffer.from("0\r\n\r\n");
const CONTINUE = Buffer.from("HTTP/1.1 100 Continue\r\n\r\n");

/** But for what says how long the body is, and the empty line. */
function headOf({ status, headers }: Http1Response): string {
  const fields = Object.entries(headers ?? {}).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${status} ${REASONS[status] ?? "Unknown"}\r\n${fields.join("")}`;
}
