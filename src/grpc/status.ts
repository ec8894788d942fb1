/** gRPC status codes (grpc/doc/statuscodes), `GrpcError`, and their mapping from and to HTTP/2. */
export const StatusCode = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** A non-OK gRPC status. Server handlers throw it, and client callbacks receive it. */
export class GrpcError extends Error {
  override readonly name: string = "GrpcError";
  readonly code: number;
  /**
   * False if the request definitely did not reach the server's handler: it was never written, its stream was refused,
   * or GOAWAY excluded it. True means unknown, so a write may have taken effect (docs/internals/decisions.md, D9).
   */
  readonly reached: boolean;

  constructor(code: number, message: string, reached = true) {
    super(message);
    this.code = code;
    this.reached = reached;
  }
}

/** The server ended the call with RST_STREAM, and not with a status. */
export class StreamResetError extends GrpcError {}

/**
 * Maps the HTTP status of a non-gRPC response, such as a proxy's, to a gRPC code (grpc/doc/http-grpc-status-mapping).
 */
export function codeOfHttpStatus(status: number): number {
  switch (status) {
    case 400:
      return StatusCode.INTERNAL;
    case 401:
      return StatusCode.UNAUTHENTICATED;
    case 403:
      return StatusCode.PERMISSION_DENIED;
    case 404:
      return StatusCode.UNIMPLEMENTED;
    case 429:
    case 502:
    case 503:
    case 504:
      return StatusCode.UNAVAILABLE;
    default:
      return StatusCode.UNKNOWN;
  }
}

/** Percent-encodes a status message as UTF-8 for `grpc-message`. Printable ASCII other than "%" is left unchanged. */
export function encodeMessage(message: string): string {
  if (/^[ -$&-~]*$/.test(message)) return message;
  let encoded = "";
  for (const byte of Buffer.from(message, "utf8")) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}

/** Decodes `grpc-message`. Invalid escapes are kept as they are, because a garbled message is better than none. */
export function decodeMessage(encoded: string): string {
  if (!encoded.includes("%")) return encoded;
  const bytes: number[] = [];
  for (let i = 0; i < encoded.length; i++) {
    const digits = encoded.slice(i + 1, i + 3);
    if (encoded[i] === "%" && /^[0-9a-fA-F]{2}$/.test(digits)) {
      bytes.push(Number.parseInt(digits, 16));
      i += 2;
    } else {
      bytes.push(encoded.charCodeAt(i) & 0xff);
    }
  }
  return Buffer.from(bytes).toString("utf8");
}

/** Maps an RST_STREAM error code to a gRPC status code (gRPC over HTTP/2, "Errors"). */
export function codeOfReset(code: number): number {
  switch (code) {
    case 7: // REFUSED_STREAM
      return StatusCode.UNAVAILABLE;
    case 8: // CANCEL
      return StatusCode.CANCELLED;
    case 11: // ENHANCE_YOUR_CALM
      return StatusCode.RESOURCE_EXHAUSTED;
    case 12: // INADEQUATE_SECURITY
      return StatusCode.PERMISSION_DENIED;
    default:
      return StatusCode.INTERNAL;
  }
}
