/** Classifies a gRPC error as a definite failure or an unknown outcome (Jepsen's :fail and :info). */

import { hadNoEffect } from "../../client/errors.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { ETCD_MESSAGES, isRefusal } from "../model/etcd-errors.ts";
import { CANCELLED_REASON, NOT_CONNECTED_REASON } from "../model/history.ts";
import type { Timing } from "../model/timings.ts";

/**
 * The error of a request that `clients.cancel` cancelled. Its sender did not ask for that, so it has the code of a lost
 * connection, which every workload and the client library already handle.
 */
export class CancelledInFlight extends GrpcError {
  constructor(reached: boolean) {
    super(StatusCode.UNAVAILABLE, CANCELLED_REASON, reached);
  }
}

/** An error in a store's own words, under the message of the etcd error that it stands for. */
export class RewordedError extends GrpcError {
  readonly ownMessage: string;

  constructor({ code, message }: GrpcError, etcdMessage: string) {
    super(code, etcdMessage);
    this.ownMessage = message;
  }
}

/** Whether the error is "database space exceeded". Such a write may still have taken effect: see `NoSpaceTracker`. */
export function lacksSpace({ code, message }: GrpcError): boolean {
  return code === StatusCode.RESOURCE_EXHAUSTED && message === ETCD_MESSAGES.noSpace;
}

/** Returns "failed" if a call with this error certainly had no effect, otherwise "unknown". */
export function outcomeOf(error: GrpcError): "failed" | "unknown" {
  // The response to a call that requires a leader, before it is handled. Losing the leader later gives a timeout.
  const lacksLeader = error.code === StatusCode.UNAVAILABLE && error.message === ETCD_MESSAGES.noLeader;
  return lacksLeader || hadNoEffect(error) ? "failed" : "unknown";
}

/** The outcome of a call for the metrics. `result` is its response or its error, or null without a connection. */
export function timedOutcome(result: object | null): Timing["outcome"] {
  if (result === null) return { kind: "failed", reason: NOT_CONNECTED_REASON };
  return result instanceof GrpcError ? { kind: outcomeOf(result), reason: reasonOf(result) } : { kind: "ok" };
}

/** Whether the store responded to a call with an error that no delay can cause. */
export function isRefusedCall(error: unknown): boolean {
  return error instanceof GrpcError && error.reached && isRefusal(reasonOf(error));
}

export function isUnimplementedCall(error: unknown): boolean {
  return error instanceof GrpcError && error.code === StatusCode.UNIMPLEMENTED;
}

/** Formats an error for the history: the status code's name, then the message unless it is the same. */
export function reasonOf(error: GrpcError): string {
  if (error instanceof CancelledInFlight) return CANCELLED_REASON;
  // The checks look for etcd's message at the end.
  const message = error instanceof RewordedError ? `${error.ownMessage}, taken for ${error.message}` : error.message;
  const code = CODE_NAMES.get(error.code) ?? `code ${error.code}`;
  return message === code ? code : `${code}: ${message}`;
}

const CODE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(StatusCode).map(([name, code]) => [code, name.toLowerCase().replaceAll("_", " ")]),
);
