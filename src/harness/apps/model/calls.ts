/** What a gateway tells about the connections and calls of one instance, as they happen. */
import type { CallError } from "../../model/app-samples.ts";

/**
 * `answered` includes an answer such as "lease not found". `cancelled`: the instance reset the call's stream.
 * `unprocessed`: a GOAWAY said that the member had not begun the call, which gRPC then sends again on its own.
 */
export type CallEnding = "answered" | "cancelled" | "unprocessed" | CallError;

/**
 * Only a `call`, a `login` and a `local` call are counted. A member serves the last without a leader, as it does a
 * serializable read. A `probe` tells whether its member responds, and a `leader-probe` is that of faultline's own
 * client. A `queued` request for a lock or leadership tells why the instance sends nothing else.
 */
export type CallRole = "call" | "login" | "local" | "probe" | "leader-probe" | "queued";

/** How a response has ended a call. */
export interface CallStatus {
  readonly ending: CallEnding;
  /** That of the store's error. */
  readonly message?: string;
}

/**
 * Ends a call. It has no effect on one that has ended, as all do with their connection. `message` is that of the
 * store's error.
 */
export interface EndCall {
  (ending: CallEnding, message?: string): void;
  /** Makes a `local` call a `call`. It begins with its headers, but only its message says that it needs a leader. */
  readonly needsLeader?: () => void;
}

/**
 * `handshake`: a gRPC client waits for the member's first frame, and holds its calls back until then. `grpc` and `http`
 * (version 1.1): its calls would be seen.
 */
export type ConnectionState = "handshake" | "grpc" | "http";

export interface ConnectionObserver {
  /** May be called repeatedly with the same state. */
  reached(state: ConnectionState): void;
  /** `timeoutMs` is the deadline that the call declares, if any. */
  beginCall(timeoutMs: number | null, role?: CallRole): EndCall;
  /** The instance's client has held a call back for `waitedMs`. `hasFailed`: it has given up such a call. */
  holdsCalls(waitedMs: number, hasFailed: boolean): void;
  /** The instance makes calls that cannot be read. `what` names them, as in "the v2 API". */
  hidesCalls(what: string): void;
  /** Only the first call counts. */
  ended(by: "instance" | "other"): void;
}

/** An outage, or the time for which a view differed from the store. */
export interface Wait {
  readonly startNs: number;
  readonly endNs: number;
  /** Set if it went on when the observation ended at `endNs`. */
  readonly isUnended?: true;
}

export interface CallObserver {
  connect(member: string): ConnectionObserver;
}

export const UNOBSERVED_CONNECTION: ConnectionObserver = {
  reached: () => undefined,
  beginCall: () => () => undefined,
  holdsCalls: () => undefined,
  hidesCalls: () => undefined,
  ended: () => undefined,
};
