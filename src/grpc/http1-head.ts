/** The head of an HTTP/1.1 request (RFC 9112). What is malformed, or could be read in two ways, is refused. */

const METHODS = new Set(["GET", "HEAD", "POST", "OPTIONS"]);
const FIELDS_MAX = 100;
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;

/** Status of a refusal that is not answered: what does not speak HTTP would not understand it. */
export const NO_ANSWER = 0;

/** A request that cannot be served; the connection closes behind the answer, because what follows cannot be trusted. */
export class Refusal extends Error {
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
  /** The client can read a body in chunks. */
  readonly chunks: boolean;
  /** Bytes of the body, or "chunked". */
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
  if (byte !== 0x0d && !TOKEN.test(String.fromCharCode(byte))) throw new Refusal(NO_ANSWER, "this is not HTTP");
}

export function parseRequestLine(line: string): RequestLine {
  if (!/ HTTP\/\d\.\d$/.test(line)) throw new Refusal(NO_ANSWER, "this is not HTTP");
  const match = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) ([!-~]+) HTTP\/(\d\.\d)$/.exec(line);
  if (match === null) throw new Refusal(400, "malformed request line");
  const [, method, target, version] = match as unknown as [string, string, string, string];
  if (version !== "1.1" && version !== "1.0") throw new Refusal(505, "this server speaks HTTP/1.1");
  if (!METHODS.has(method)) throw new Refusal(405, "only GET, HEAD, POST and OPTIONS are served");
  return { method, target: target.replace(/^http:\/\/[^/?]*/i, ""), version };
}

/** `lines` are the header fields, without their line ends. Throws `Refusal`. */
export function parseHead({ method, target, version }: RequestLine, lines: readonly string[]): Http1Head {
  if (!target.startsWith("/")) throw new Refusal(400, "malformed request target");
  if (lines.length > FIELDS_MAX) throw new Refusal(431, "too many header fields");
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(":");
    if (colon < 0 || !TOKEN.test(line.slice(0, colon)) || /[\0\r]/.test(line))
      throw new Refusal(400, "malformed header field");
    const name = line.slice(0, colon).toLowerCase();
    const value = trimBlanks(line.slice(colon + 1));
    const before = headers.get(name);
    // Two of these are how requests are smuggled (RFC 9112, sections 3.2 and 6.3).
    if (before !== undefined && (name === "host" || name === "content-length" || name === "transfer-encoding")) {
      throw new Refusal(400, `more than one ${name}`);
    }
    headers.set(name, before === undefined ? value : `${before}, ${value}`);
  }
  if (version === "1.1" && !headers.has("host")) throw new Refusal(400, "the host header is missing");
  const connection = (headers.get("connection") ?? "").toLowerCase().split(",").map(trimBlanks);
  const keepAlive = version === "1.1" ? !connection.includes("close") : connection.includes("keep-alive");
  const chunks = version === "1.1";
  // HTTP/1.0 has no expectations (RFC 9110, section 10.1.1).
  const expectsContinue = chunks && expectsContinueIn(headers);
  return { method, target, headers, keepAlive, chunks, body: bodyOf(headers, version), expectsContinue };
}

/** Whether the headers (lower-case names) say `Expect: 100-continue`. Other expectations are ignored. */
export function expectsContinueIn(headers: ReadonlyMap<string, string>): boolean {
  return headers.get("expect")?.toLowerCase() === "100-continue";
}

/** Not a regular expression: one that looks for trailing blanks starts over at each blank of an inner run. */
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
    if (length !== undefined || version === "1.0") throw new Refusal(400, "both a length and a transfer coding");
    if (coding.toLowerCase() !== "chunked") throw new Refusal(501, "only the chunked transfer coding is known");
    return "chunked";
  }
  if (length === undefined) return 0;
  if (!/^\d{1,15}$/.test(length)) throw new Refusal(400, "malformed content-length");
  return Number(length);
}
