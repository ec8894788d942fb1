/**
 * Validates and interprets decoded header blocks by the rules of HTTP/2 (RFC 9113, section 8) and gRPC. The results are
 * immutable, so the HPACK decoder can cache them.
 */
import { parseTimeout } from "./timeout.ts";

export interface RequestHead {
  /** The fields violate HTTP/2's rules, so the stream must be reset. */
  readonly malformed: boolean;
  readonly tooLarge: boolean;
  /** The block has no pseudo-headers, which makes it a trailer section. */
  readonly trailers: boolean;
  readonly method: string;
  readonly path: string;
  readonly grpc: boolean;
  /** The content-length header, or -1 if absent. */
  readonly contentLength: number;
  readonly timeoutMs: number | null;
  readonly timeoutMalformed: boolean;
  /** The messages of a gRPC request may be compressed with gzip. */
  readonly gzip: boolean;
  /** All regular fields, plus `:authority` as `host`. Passed to plain HTTP handlers. */
  readonly headers: ReadonlyMap<string, string>;
  /** Application metadata: all fields except pseudo-headers, transport fields and `grpc-*`. */
  readonly metadata: ReadonlyMap<string, string>;
}

export interface ResponseHead {
  readonly malformed: boolean;
  readonly tooLarge: boolean;
  /** The `:status` pseudo-header, or null in trailers. */
  readonly httpStatus: number | null;
  readonly grpc: boolean;
  /** The `grpc-status` field, or null if absent. */
  readonly grpcStatus: number | null;
  readonly grpcMessage: string;
  readonly metadata: ReadonlyMap<string, string>;
}

const CONNECTION_SPECIFIC = new Set(["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"]);
const TRANSPORT_FIELDS = new Set(["te", "content-type", "content-length", "user-agent", "host"]);
/** A valid field name: an RFC 9110 token without upper-case letters. */
const NAME = /^[!#$%&'*+.^_`|~0-9a-z-]+$/;
/** The characters that no field value may have (RFC 9113, section 8.2.1). */
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;

/** How the fields of requests and of responses differ. */
interface FieldRules {
  readonly pseudo: ReadonlySet<string>;
  allows(name: string, value: string): boolean;
  /** The value of a field that is repeated. */
  merge(name: string, before: string, value: string): string;
}

/** RFC 9113, sections 8.2.1 and 8.2.2, and RFC 9110, section 5.3. */
const REQUEST_RULES: FieldRules = {
  pseudo: new Set([":method", ":scheme", ":path", ":authority"]),
  allows: (name, value) =>
    !/^[\t ]|[\t ]$/.test(value) && !CONNECTION_SPECIFIC.has(name) && (name !== "te" || value === "trailers"),
  merge: (_, before, value) => `${before}, ${value}`,
};

/**
 * Stores are written for grpc-go's client, which is more lenient than the RFC. Its own server needs that, since it does
 * not escape a space at the end of an error text.
 */
const RESPONSE_RULES: FieldRules = {
  pseudo: new Set([":status"]),
  allows: () => true,
  merge(name, before, value) {
    if (name === "content-type") return isGrpc(before) ? before : value;
    return name.startsWith("grpc-") ? value : `${before}, ${value}`;
  },
};

interface Fields {
  readonly pseudo: ReadonlyMap<string, string>;
  readonly regular: Map<string, string>;
}

/** Splits a field list into pseudo-headers and regular fields. Returns null if it is malformed. */
function readFields(fields: readonly string[], rules: FieldRules): Fields | null {
  const pseudo = new Map<string, string>();
  const regular = new Map<string, string>();
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    if (FORBIDDEN_IN_VALUE.test(value) || !rules.allows(name, value)) return null;
    if (name.startsWith(":")) {
      if (!rules.pseudo.has(name) || pseudo.has(name) || regular.size > 0) return null;
      pseudo.set(name, value);
      continue;
    }
    if (!NAME.test(name)) return null;
    const before = regular.get(name);
    regular.set(name, before === undefined ? value : rules.merge(name, before, value));
  }
  return { pseudo, regular };
}

export function readRequestHead(fields: readonly string[], tooLarge: boolean): RequestHead {
  const read = readFields(fields, REQUEST_RULES);
  const pseudo = read?.pseudo ?? new Map<string, string>();
  const regular = read?.regular ?? new Map<string, string>();
  const method = pseudo.get(":method") ?? "";
  const path = pseudo.get(":path") ?? "";
  const trailers = pseudo.size === 0;
  const complete = method !== "" && path !== "" && pseudo.has(":scheme");
  const length = regular.get("content-length");
  const lengthMalformed = length !== undefined && !/^\d{1,15}$/.test(length);
  const timeout = regular.get("grpc-timeout");
  const timeoutMs = timeout === undefined ? null : parseTimeout(timeout);
  const authority = pseudo.get(":authority");
  if (authority !== undefined) regular.set("host", authority);
  return {
    malformed: read === null || (!trailers && !complete && !tooLarge) || lengthMalformed,
    tooLarge,
    trailers,
    method,
    path,
    grpc: isGrpc(regular.get("content-type")),
    contentLength: length === undefined || lengthMalformed ? -1 : Number(length),
    timeoutMs,
    timeoutMalformed: timeout !== undefined && timeoutMs === null,
    gzip: regular.get("grpc-encoding") === "gzip",
    headers: regular,
    metadata: metadataOf(regular),
  };
}

export function readResponseHead(fields: readonly string[], tooLarge: boolean): ResponseHead {
  const read = readFields(fields, RESPONSE_RULES);
  const regular = read?.regular ?? new Map<string, string>();
  const status = read?.pseudo.get(":status");
  const grpcStatus = regular.get("grpc-status");
  return {
    malformed: read === null || (status !== undefined && !/^[1-5]\d\d$/.test(status)),
    tooLarge,
    httpStatus: status === undefined ? null : Number(status),
    grpc: isGrpc(regular.get("content-type")),
    grpcStatus: grpcStatus === undefined ? null : /^\d{1,9}$/.test(grpcStatus) ? Number(grpcStatus) : 2,
    grpcMessage: regular.get("grpc-message") ?? "",
    metadata: metadataOf(regular),
  };
}

/** Matches application/grpc, optionally followed by a subtype such as "+proto" or by parameters. */
function isGrpc(type = ""): boolean {
  return /^application\/grpc(?:$|[+;])/.test(type);
}

function metadataOf(regular: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  for (const [name, value] of regular) {
    if (!TRANSPORT_FIELDS.has(name) && !name.startsWith("grpc-")) metadata.set(name, value);
  }
  return metadata;
}

/** Whether an application may send this metadata: an unreserved name, and printable ASCII without outer spaces. */
export function isMetadata(name: string, value: string): boolean {
  if (!NAME.test(name) || name.startsWith("grpc-")) return false;
  if (CONNECTION_SPECIFIC.has(name) || TRANSPORT_FIELDS.has(name)) return false;
  return /^(?:[!-~](?:[ -~]*[!-~])?)?$/.test(value);
}
