/** Parses the request line and headers of an HTTP/1.1 request (RFC 9112). Rejects malformed and ambiguous input. */

const METHODS = new Set(["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS"]);
const FIELDS_MAX = 100;
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;

/** Pseudo-status for closing without a response, used when the client does not speak HTTP. */
export const NO_RESPONSE = 0;

/** A rejected request. The connection closes after the error response, because its framing is no longer reliable. */
export class Http1Error extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface Http1Head {
  readonly method: string;
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly keepAlive: boolean;
  /** The client supports chunked responses (HTTP/1.1). */
  readonly chunks: boolean;
  /** Length of the request body in bytes, or "chunked". */
  readonly body: number | "chunked";
  /** The client waits for "100 Continue" before it sends the body. */
  readonly expectsContinue: boolean;
}

export interface RequestLine {
  readonly method: string;
  readonly target: string;
  readonly version: string;
}

/** Refuses binary protocols, such as a TLS handshake on a plain port, without waiting for the end of a line. */
export function checkFirstByte(byte: number): void {
  if (byte !== 0x0d && !TOKEN.test(String.fromCharCode(byte))) throw new Http1Error(NO_RESPONSE, "not an HTTP request");
}

export function parseRequestLine(line: string): RequestLine {
  if (!/ HTTP\/\d\.\d$/.test(line)) throw new Http1Error(NO_RESPONSE, "not an HTTP request");
  const match = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) ([!-~]+) HTTP\/(\d\.\d)$/.exec(line);
  if (match === null) throw new Http1Error(400, "malformed request line");
  const [, method, target, version] = match as unknown as [string, string, string, string];
  if (version !== "1.1" && version !== "1.0") throw new Http1Error(505, "unsupported HTTP version");
  if (!METHODS.has(method)) throw new Http1Error(405, "method must be GET, HEAD, POST, PUT, DELETE or OPTIONS");
  return { method, target: target.replace(/^http:\/\/[^/?]*/i, ""), version };
}

/** `lines` are the header fields without line endings. Throws `Http1Error`. */
export function parseHead({ method, target, version }: RequestLine, lines: readonly string[]): Http1Head {
  if (!target.startsWith("/")) throw new Http1Error(400, "malformed request target");
  if (lines.length > FIELDS_MAX) throw new Http1Error(431, "too many header fields");
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(":");
    if (colon < 0 || !TOKEN.test(line.slice(0, colon)) || /[\0\r]/.test(line))
      throw new Http1Error(400, "malformed header field");
    const name = line.slice(0, colon).toLowerCase();
    const value = trimBlanks(line.slice(colon + 1));
    const before = headers.get(name);
    // A duplicate Host, Content-Length or Transfer-Encoding enables request smuggling (RFC 9112, sections 3.2 and 6.3).
    if (before !== undefined && (name === "host" || name === "content-length" || name === "transfer-encoding")) {
      throw new Http1Error(400, `more than one ${name}`);
    }
    headers.set(name, before === undefined ? value : `${before}, ${value}`);
  }
  if (version === "1.1" && !headers.has("host")) throw new Http1Error(400, "the host header is missing");
  const connection = (headers.get("connection") ?? "").toLowerCase().split(",").map(trimBlanks);
  const keepAlive = version === "1.1" ? !connection.includes("close") : connection.includes("keep-alive");
  const chunks = version === "1.1";
  // `Expect` must be ignored in HTTP/1.0 requests (RFC 9110, section 10.1.1).
  const expectsContinue = chunks && expectsContinueIn(headers);
  return { method, target, headers, keepAlive, chunks, body: bodyOf(headers, version), expectsContinue };
}

/** Whether the headers (lower-case names) say `Expect: 100-continue`. Other expectations are ignored. */
export function expectsContinueIn(headers: ReadonlyMap<string, string>): boolean {
  return headers.get("expect")?.toLowerCase() === "100-continue";
}

/** Trims spaces and tabs. A regular expression would take quadratic time on a long inner run of whitespace. */
function trimBlanks(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && (text[start] === " " || text[start] === "\t")) start++;
  while (end > start && (text[end - 1] === " " || text[end - 1] === "\t")) end--;
  return text.slice(start, end);
}

function bodyOf(headers: ReadonlyMap<string, string>, version: string): number | "chunked" {
  const length = headers.get("content-length");
  const coding = headers.get("transfer-encoding");
  if (coding !== undefined) {
    if (length !== undefined || version === "1.0")
      throw new Http1Error(400, "transfer-encoding is not allowed with content-length or HTTP/1.0");
    if (coding.toLowerCase() !== "chunked") throw new Http1Error(501, "transfer-encoding must be chunked");
    return "chunked";
  }
  if (length === undefined) return 0;
  if (!/^\d{1,15}$/.test(length)) throw new Http1Error(400, "malformed content-length");
  return Number(length);
}
