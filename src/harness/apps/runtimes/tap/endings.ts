/** Decides from the status of a response whether the store has answered a call, or could not serve it. */
import { StatusCode } from "../../../../grpc/status.ts";
import { classifyError, type ErrorClass, ETCD_MESSAGES } from "../../../model/etcd-errors.ts";
import type { CallEnding, CallStatus } from "../../model/calls.ts";

const UNSERVED_CLASSES: readonly ErrorClass[] = [
  "backpressure",
  "no-space",
  "disk-full",
  "unhealthy-cluster",
  "lost-leader",
  "dropped-proposal",
  "lost-connection",
  "corrupt",
];

const UNSERVED_CODES: readonly number[] = [
  StatusCode.CANCELLED,
  StatusCode.UNKNOWN,
  StatusCode.RESOURCE_EXHAUSTED,
  StatusCode.INTERNAL,
  StatusCode.UNAVAILABLE,
  StatusCode.DATA_LOSS,
];

/** The message decides first, because etcd sends both "too many requests" and "election: no leader" as Unknown. */
export function endingOfStatus(code: number, message: string): CallEnding {
  if (code === StatusCode.OK) return "answered";
  const errorClass = classifyError(message);
  if (errorClass === "timeout" || code === StatusCode.DEADLINE_EXCEEDED) return "timeout";
  const lacksLogin = errorClass === "expired-login" || errorClass === "no-user" || message === ETCD_MESSAGES.authFailed;
  if (lacksLogin || code === StatusCode.UNAUTHENTICATED) return "unauthenticated";
  if (errorClass !== "other") return UNSERVED_CLASSES.includes(errorClass) ? "unserved" : "answered";
  // Another member would serve what a learner refuses, and no member would accept an oversized request.
  if (message === ETCD_MESSAGES.notForLearner) return "unserved";
  if (message.includes("message larger than max")) return "answered";
  return UNSERVED_CODES.includes(code) ? "unserved" : "answered";
}

/** For a response of the JSON gateway that has no gRPC status in its body. */
export function endingOfHttpStatus(status: number): CallEnding {
  if (status === 401) return "unauthenticated";
  if (status === 408 || status === 504) return "timeout";
  return status === 429 || (status >= 500 && status !== 501) ? "unserved" : "answered";
}

/** The status that an error object of the JSON gateway states, also in a stream. Null for any other text. */
export function statusOfJsonError(text: string): CallStatus | null {
  try {
    const body = JSON.parse(text);
    // Up to etcd 3.5, an error in a stream has `grpc_code`.
    const { code, grpc_code: streamCode, message, error } = typeof body.error === "object" ? body.error : body;
    const status: unknown = code ?? streamCode;
    const stated = String(message ?? error ?? "");
    return typeof status === "number" ? { ending: endingOfStatus(status, stated), message: stated } : null;
  } catch {
    return null;
  }
}
