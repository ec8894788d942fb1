/** Reads the JSON gateway's responses and errors, as strictly as a client that has only a JSON parser. */
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { fromJson, toJson } from "../../proto/json.ts";
import { JsonError } from "../../proto/json-scanner.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { clip } from "../model/format.ts";

const QUOTED_MAX_CHARACTERS = 80;

/** The gateway reported success, but not in etcd's JSON. */
export class MalformedResponse extends GrpcError {
  constructor(reason: string) {
    super(StatusCode.UNKNOWN, `malformed JSON response: ${reason}`);
  }
}

export function responseOfBody<Response>(codec: MessageCodec<Response>, text: string): Response | GrpcError {
  try {
    const response = fromJson(codec, text);
    const difference = spellingDifference(JSON.parse(toJson(codec, response)), JSON.parse(text), []);
    return difference === null ? response : new MalformedResponse(difference);
  } catch (error) {
    if (error instanceof JsonError || error instanceof SyntaxError) return new MalformedResponse(error.message);
    throw error;
  }
}

/** Reads one line of a stream. */
export function responseOfLine<Response>(codec: MessageCodec<Response>, line: string): Response | GrpcError {
  const { result, error } = parseFields(line);
  if (result !== undefined) return responseOfBody(codec, JSON.stringify(result));
  return statusIn(error) ?? new MalformedResponse(`no result or error in ${clip(line, QUOTED_MAX_CHARACTERS)}`);
}

/** A body without a gRPC status is not the gateway's, so the server does not have the call. */
export function errorOfBody(httpStatus: number, text: string): GrpcError {
  const body = parseFields(text);
  const { message, error } = body;
  // The gateway itself answers an unknown path with the status NOT_FOUND.
  const status = message === "Not Found" ? null : (statusIn(body) ?? statusIn(error));
  const quoted = `HTTP ${httpStatus} ${clip(text.trim(), QUOTED_MAX_CHARACTERS)}`.trim();
  return status ?? new GrpcError(StatusCode.UNIMPLEMENTED, quoted);
}

/** Up to etcd 3.5, the error of a stream has `grpc_code`. */
function statusIn(value: unknown): GrpcError | null {
  const { grpc_code: streamCode, code = streamCode, message } = fieldsOf(value);
  return typeof code === "number" && typeof message === "string" ? new GrpcError(code, message) : null;
}

/**
 * `fromJson` also accepts camelCase names, bare 64-bit numbers and numbered enums, any of which would break a client.
 * Further fields do not.
 */
function spellingDifference(canonical: unknown, actual: unknown, path: readonly string[]): string | null {
  if (actual === undefined) return `${path.join(".")} has another name`;
  if (typeof actual !== typeof canonical) return `${path.join(".")} is a ${typeof actual}, not a ${typeof canonical}`;
  for (const [name, value] of Object.entries(fieldsOf(canonical))) {
    const difference = spellingDifference(value, fieldsOf(actual)[name], [...path, name]);
    if (difference !== null) return difference;
  }
  return null;
}

function parseFields(text: string): Readonly<Record<string, unknown>> {
  try {
    return fieldsOf(JSON.parse(text));
  } catch {
    return {};
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}
