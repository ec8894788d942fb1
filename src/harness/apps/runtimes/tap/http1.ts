/**
 * Splits one direction of an HTTP/1.1 connection into messages. Unlike the server's reader, it also reads responses,
 * and passes a body on as it arrives, because that of a watch never ends.
 */

const LINE_MAX_LENGTH = 64 * 1024;

interface Http1Sink {
  /** Receives the request line or status line. Returns whether a body may follow. */
  begin(line: string): boolean;
  body(text: string): void;
  end(): void;
}

export class Http1Splitter {
  readonly #sink: Http1Sink;
  readonly #defaultLength: number;
  #state: "start" | "fields" | "body" | "chunks" | "trailers" = "start";
  #line = "";
  #mayHaveBody = false;
  #length: number | "chunked" = 0;
  /** The bytes that remain of the body or the current chunk. */
  #missing = 0;

  constructor(direction: "request" | "response", sink: Http1Sink) {
    this.#sink = sink;
    // A response without a length ends with its connection (RFC 9112, section 6.3).
    this.#defaultLength = direction === "request" ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Throws if the framing is invalid. */
  push(bytes: Buffer): void {
    let rest = bytes.toString("latin1");
    while (rest !== "") rest = rest.slice(this.#missing > 0 ? this.#takeBody(rest) : this.#takeLine(rest));
  }

  #takeBody(text: string): number {
    const length = Math.min(text.length, this.#missing);
    this.#missing -= length;
    this.#sink.body(text.slice(0, length));
    if (this.#missing === 0 && this.#state === "body") this.#end();
    return length;
  }

  #takeLine(text: string): number {
    const length = text.indexOf("\n") + 1 || text.length;
    const line = this.#line + text.slice(0, length);
    if (line.length > LINE_MAX_LENGTH) throw new Error("a line is too long");
    this.#line = line.endsWith("\n") ? "" : line;
    if (this.#line !== "") return length;
    if (line.trim() !== "") this.#readLine(line.trim());
    else if (this.#state === "fields") this.#beginBody();
    else if (this.#state === "trailers") this.#end();
    return length;
  }

  #readLine(line: string): void {
    if (this.#state === "start") {
      this.#mayHaveBody = this.#sink.begin(line);
      this.#length = this.#defaultLength;
      this.#state = "fields";
    } else if (this.#state === "fields") {
      const length = /^content-length:\s*(\d+)$/i.exec(line)?.[1];
      if (/^transfer-encoding:\s*chunked$/i.test(line)) this.#length = "chunked";
      else if (length !== undefined && this.#length !== "chunked") this.#length = Number(length);
    } else if (this.#state === "chunks") {
      if (!/^[0-9a-f]+\s*(;|$)/i.test(line)) throw new Error("malformed chunk");
      this.#missing = Number.parseInt(line, 16);
      if (this.#missing === 0) this.#state = "trailers";
    }
  }

  #beginBody(): void {
    if (!this.#mayHaveBody || this.#length === 0) this.#end();
    else if (this.#length === "chunked") this.#state = "chunks";
    else {
      this.#state = "body";
      this.#missing = this.#length;
    }
  }

  #end(): void {
    this.#state = "start";
    this.#sink.end();
  }
}
