/** Classifies one response or error of the store, and renders the exchange that shows it. */
import type { Method } from "../../base/codec.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { isUnimplemented } from "../cluster/unimplemented.ts";
import { MalformedResponse } from "../load/gateway-response.ts";
import { clip } from "../model/format.ts";
import { firstDifference, viewOf } from "./pattern.ts";
import { formOf } from "./request-form.ts";
import { type Difference, type Exchange, type Json, Refused, RowEnded } from "./result.ts";

const ERROR_MAX_CHARACTERS = 300;

/**
 * An error that etcd returns. etcd's clients recognise it by its text alone, so the code is only compared if it is
 * given, which one row does.
 */
export class EtcdError {
  readonly message: string;
  readonly code: number | null;

  constructor(message: string, code: number | null = null) {
    this.message = message;
    this.code = code;
  }

  matches(error: unknown): boolean {
    return error instanceof GrpcError && error.message === this.message && error.code === (this.code ?? error.code);
  }
}

/** A request and what it should lead to: a pattern of the response, an `EtcdError`, or null for any response. */
export interface Expectation<Request, Response> {
  readonly method: Method<Request, Response>;
  readonly request: Request;
  readonly expected: unknown;
}

/** The codes of a timeout, a lost connection or a reset stream. */
const NO_RESPONSE_CODES: readonly number[] = [
  StatusCode.CANCELLED,
  StatusCode.DEADLINE_EXCEEDED,
  StatusCode.INTERNAL,
  StatusCode.UNAVAILABLE,
];
/** etcd sends these with the code UNKNOWN. */
const NO_RESPONSE_TEXT = /deadline exceeded|context canceled|timed out|too many requests/;
/** Errors that are about the caller or the cluster's state, and say nothing about the call. */
const NOT_ADMITTED_TEXT = /permission denied|user name is empty|invalid auth token|auth store is old|space exceeded/;
/** The codes of a store that has understood a request, and looked up its key or lease. */
const STATE_CODES: readonly number[] = [StatusCode.NOT_FOUND, StatusCode.ALREADY_EXISTS];
const REVISION_TEXT = /mvcc: required revision/;

export function methodName({ path }: { readonly path: string }): string {
  return path.replace(/^.*\./, "").replace("/", ".");
}

export function exchangeOf<Request, Response>(
  { method, request, expected }: Expectation<Request, Response>,
  actual: Response | GrpcError,
): Exchange {
  const errorView = (error: EtcdError | GrpcError): Json => ({ error: errorText(error) });
  const expectedView = (): Json =>
    expected instanceof EtcdError ? errorView(expected) : viewOf(method.response, expected, true);
  return {
    method: methodName(method),
    request: viewOf(method.request, request),
    expected: expected === null ? null : expectedView(),
    actual: actual instanceof GrpcError ? errorView(actual) : viewOf(method.response, actual),
  };
}

/** How the row ends because of this response or error. Null if it is the expected one. */
export function endingOf<Request, Response>(
  expectation: Expectation<Request, Response>,
  actual: Response | GrpcError,
): RowEnded | null {
  const { method, request, expected } = expectation;
  const name = methodName(method);
  const end = (how: ConstructorParameters<typeof RowEnded>[0], detail: string, difference?: Difference): RowEnded =>
    new RowEnded(how, `${name}: ${detail}`, exchangeOf(expectation, actual), difference);
  const insteadOf = (error: EtcdError, kind: "success" | "other-error", got: string): RowEnded =>
    end("wrong", `${got}, expected ${errorText(error)}`, { method: name, kind, expectedError: error.message });
  const expectsError = expected instanceof EtcdError;
  if (!(actual instanceof GrpcError)) {
    if (expectsError) return insteadOf(expected, "success", "succeeded");
    const mismatch = expected === null ? null : firstDifference(method.response, expected, actual);
    return mismatch === null ? null : end("wrong", mismatch.text, { method: name, ...mismatch.difference });
  }
  if (expectsError && expected.matches(actual)) return null;
  if (actual instanceof MalformedResponse) return end("wrong", oneLine(actual.message));
  const text = errorText(actual);
  if (NO_RESPONSE_CODES.includes(actual.code) || NO_RESPONSE_TEXT.test(actual.message)) return end("no-response", text);
  if (NOT_ADMITTED_TEXT.test(actual.message)) return end("prerequisite", text);
  // Rows only name revisions that the store has acknowledged and must still have.
  if (!expectsError && REVISION_TEXT.test(actual.message)) return end("wrong", text);
  if (isUnimplemented(actual)) return end("unsupported", text);
  if (expectsError) return insteadOf(expected, "other-error", text);
  if (STATE_CODES.includes(actual.code)) return end("wrong", text, { method: name, kind: "odd-error" });
  return new Refused(`${name}: ${text}`, exchangeOf(expectation, actual), formOf(method, request));
}

/** Whether the response has the status of a call that the server lacks. */
export function lacksCall({ actual }: Exchange): boolean {
  const error = typeof actual === "object" && actual !== null && "error" in actual ? actual["error"] : null;
  return String(error).startsWith("UNIMPLEMENTED ");
}

export function errorText({ code, message }: EtcdError | GrpcError): string {
  const name = Object.entries(StatusCode).find(([, number]) => number === code)?.[0] ?? `code ${code}`;
  return `${code ? `${name} ` : ""}'${oneLine(message)}'`;
}

function oneLine(message: string): string {
  return clip(message, ERROR_MAX_CHARACTERS).replaceAll(/\p{Cc}/gu, " ");
}
