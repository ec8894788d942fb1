/**
 * Splits the bytes of an HTTP/1.1 connection into requests (RFC 9112). Each byte is scanned once, however the input is
 * fragmented.
 */
import { Queue } from "../base/queue.ts";
import { BodyBuffer } from "./body-buffer.ts";
import {
  checkFirstByte,
  Http1Error,
  type Http1Head,
  parseHead,
  parseRequestLine,
  type RequestLine,
} from "./http1-head.ts";

/** Maximum size of the request line plus header fields. The same limit applies separately to trailers. */
export const HEAD_MAX_BYTES: number = 16 * 1024;
/** Maximum length of a chunk-size line, including extensions. */
const CHUNK_LINE_MAX_BYTES = 256;
const CHUNK_LINE = /^([0-9a-fA-F]{1,8})[ \t]*(?:;.*)?\r$/;
const LF = 0x0a;

export interface Http1Message {
  readonly head: Http1Head;
  readonly body: Buffer;
}

type State = "head" | "body" | "chunk-size" | "chunk-data" | "chunk-end" | "trailers" | "complete";

export class Http1Reader {
  readonly #maxBodyBytes: number;
  readonly #sendContinue: () => void;
  readonly #input = new Queue<Buffer>();
  /** Bytes already consumed from the first input buffer. */
  #offset = 0;
  #state: State = "head";
  /** The partial line read so far. */
  #line = "";
  /** Bytes consumed by the current head, chunk-size line or trailer section. */
  #sectionBytes = 0;
  #requestLine: RequestLine | null = null;
  #fields: string[] = [];
  #head: Http1Head | null = null;
  readonly #body = new BodyBuffer();
  /** Bytes still expected for the body or the current chunk. */
  #missingBytes = 0;
  /** Bytes pushed but not yet consumed. */
  bufferedBytes = 0;

  /** `sendContinue` is called when a valid request head contains `Expect: 100-continue`. */
  constructor(maxBodyBytes: number, sendContinue: () => void) {
    this.#maxBodyBytes = maxBodyBytes;
    this.#sendContinue = sendContinue;
  }

  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.#input.push(bytes);
    this.bufferedBytes += bytes.length;
  }

  /**
   * Returns the next request, or null while it is incomplete. Throws `Http1Error`, which leaves the reader unusable.
   */
  next(): Http1Message | null {
    while (this.#state !== "complete") {
      const bytes = this.#input.first;
      if (bytes === undefined) return null;
      if (this.#state === "body" || this.#state === "chunk-data") this.#readData(bytes);
      else this.#readLine(bytes);
    }
    this.#enter("head");
    return { head: this.#head as Http1Head, body: this.#body.take() };
  }

  #enter(state: State): void {
    this.#state = state;
    this.#sectionBytes = 0;
  }

  #consume(bytes: Buffer, end: number): void {
    this.bufferedBytes -= end - this.#offset;
    this.#offset = end < bytes.length ? end : 0;
    if (end === bytes.length) this.#input.shift();
  }

  #readData(bytes: Buffer): void {
    const end = Math.min(bytes.length, this.#offset + this.#missingBytes);
    this.#body.append(bytes, this.#offset, end);
    this.#missingBytes -= end - this.#offset;
    this.#consume(bytes, end);
    if (this.#missingBytes === 0) this.#enter(this.#state === "body" ? "complete" : "chunk-end");
  }

  #readLine(bytes: Buffer): void {
    const start = this.#offset;
    if (this.#state === "head" && this.#sectionBytes === 0) checkFirstByte(bytes[start] as number);
    const lineEnd = bytes.indexOf(LF, start);
    const end = lineEnd < 0 ? bytes.length : lineEnd + 1;
    this.#sectionBytes += end - start;
    this.#checkSectionSize();
    const line = this.#line + bytes.toString("latin1", start, lineEnd < 0 ? end : lineEnd);
    this.#consume(bytes, end);
    this.#line = lineEnd < 0 ? line : "";
    if (lineEnd < 0) return;
    if (this.#state === "head") this.#headLine(line);
    else if (this.#state === "chunk-size") this.#chunkSize(line);
    else if (this.#state === "trailers") this.#trailerLine(line);
    else if (line === "\r") this.#enter("chunk-size");
    else throw new Http1Error(400, "malformed chunk");
  }

  #checkSectionSize(): void {
    if (this.#state === "head" || this.#state === "trailers") {
      if (this.#sectionBytes <= HEAD_MAX_BYTES) return;
      throw new Http1Error(431, this.#state === "head" ? "request head too large" : "trailers too large");
    }
    if (this.#sectionBytes > (this.#state === "chunk-end" ? 2 : CHUNK_LINE_MAX_BYTES))
      throw new Http1Error(400, "malformed chunk");
  }

  #headLine(line: string): void {
    if (this.#requestLine === null) {
      // Empty lines before a request are ignored (RFC 9112, section 2.2).
      if (line === "\r") return;
      // Parse the request line immediately: a client of another protocol may never send the empty line that ends a
      // head.
      this.#requestLine = parseRequestLine(line.endsWith("\r") ? line.slice(0, -1) : line);
      stripCr(line);
    } else if (line === "\r") {
      const head = parseHead(this.#requestLine, this.#fields);
      this.#requestLine = null;
      this.#fields = [];
      this.#beginBody(head);
    } else this.#fields.push(stripCr(line));
  }

  #beginBody(head: Http1Head): void {
    this.#head = head;
    if (head.body === "chunked") this.#enter("chunk-size");
    else this.#expectData(head.body, head.body === 0 ? "complete" : "body");
    if (head.expectsContinue && head.body !== 0) this.#sendContinue();
  }

  #chunkSize(line: string): void {
    const digits = CHUNK_LINE.exec(line)?.[1];
    if (digits === undefined) throw new Http1Error(400, "malformed chunk");
    const length = Number.parseInt(digits, 16);
    this.#expectData(length, length === 0 ? "trailers" : "chunk-data");
  }

  #expectData(length: number, state: State): void {
    if (this.#body.length + length > this.#maxBodyBytes) throw new Http1Error(413, "request body too large");
    this.#missingBytes = length;
    this.#enter(state);
  }

  /** Trailers are read and dropped. */
  #trailerLine(line: string): void {
    if (stripCr(line) === "") this.#enter("complete");
  }
}

/** Strips the trailing CR. Rejects a bare LF line ending, which an upstream proxy may have parsed differently. */
function stripCr(line: string): string {
  if (!line.endsWith("\r")) throw new Http1Error(400, "a line must end with CR LF");
  return line.slice(0, -1);
}
