/** Classifies a gRPC error as a definite failure or an unknown outcome (Jepsen's :fail and :info). */
import { type GrpcError, StatusCode } from "../../grpc/status.ts";

/**
 * The errors that guarantee that a request had no effect. After any other error it may have taken effect, or still may:
 * leader changes, timeouts, disconnects and shutdowns can all follow a proposal. Texts lack the "etcdserver: " prefix.
 */
const CERTAINLY_WITHOUT_EFFECT: readonly { code: number; text: string | null; because: string }[] = [
  { code: StatusCode.INVALID_ARGUMENT, text: null, because: "validated before it is proposed" },
  { code: StatusCode.OUT_OF_RANGE, text: null, because: "a read of a revision that is compacted or in the future" },
  { code: StatusCode.UNIMPLEMENTED, text: null, because: "the server has no such method" },
  { code: StatusCode.UNAUTHENTICATED, text: null, because: "the token is read before anything else" },
  {
    code: StatusCode.PERMISSION_DENIED,
    text: null,
    because: "checked before it is proposed and again when it is applied",
  },
  { code: StatusCode.NOT_FOUND, text: "requested lease not found", because: "applying it changes nothing" },
  { code: StatusCode.UNKNOWN, text: "election: not leader", because: "the guard of the Proclaim failed" },
  // etcd declares this error as RESOURCE_EXHAUSTED but sends it as UNKNOWN.
  { code: StatusCode.RESOURCE_EXHAUSTED, text: "too many requests", because: "refused before it is proposed" },
  { code: StatusCode.UNKNOWN, text: "too many requests", because: "refused before it is proposed" },
  // Only the require-leader interceptor returns this, before the call is handled. Losing the leader later gives a
  // timeout.
  { code: StatusCode.UNAVAILABLE, text: "no leader", because: "refused before it is handled" },
  { code: StatusCode.UNAVAILABLE, text: "rpc not supported for learner", because: "refused before it is handled" },
  {
    code: StatusCode.FAILED_PRECONDITION,
    text: "rpc not supported for learner",
    because: "refused before it is handled",
  },
];

const PREFIX = "etcdserver: ";

/** Whether the error is "database space exceeded". Such a write may still have taken effect: see `NoSpaceTracker`. */
export function lacksSpace({ code, message }: GrpcError): boolean {
  return code === StatusCode.RESOURCE_EXHAUSTED && message === `${PREFIX}mvcc: database space exceeded`;
}

/** Returns "failed" if a call with this error certainly had no effect, otherwise "unknown". */
export function outcomeOf(error: GrpcError): "failed" | "unknown" {
  if (!error.reached) return "failed";
  const text = error.message.startsWith(PREFIX) ? error.message.slice(PREFIX.length) : error.message;
  const certain = CERTAINLY_WITHOUT_EFFECT.some(
    (row) => row.code === error.code && (row.text === null || row.text === text),
  );
  return certain ? "failed" : "unknown";
}

/** Formats an error for the history: the status code's name, then the message. */
export function reasonOf(error: GrpcError): string {
  return `${CODE_NAMES.get(error.code) ?? `code ${error.code}`}: ${error.message}`;
}

const CODE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(StatusCode).map(([name, code]) => [code, name.toLowerCase().replaceAll("_", " ")]),
);
