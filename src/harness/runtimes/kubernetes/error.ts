/** The error of everything that talks to Kubernetes. */
import { EnvironmentError } from "../../model/exit.ts";

interface FailureDetails {
  /** The API server's HTTP status, if a request was refused. */
  readonly status?: number | null;
  /** The `reason` of the API server's Status object, such as "AlreadyExists". */
  readonly reason?: string | undefined;
  /** Whether the same call may succeed later. */
  readonly isTransient?: boolean;
  /** How long the API server has asked to wait before the next attempt, in milliseconds. */
  readonly retryAfterMs?: number;
}

/** The cluster is unreachable, refuses something, or cannot run a pod. The message is one line. Exit code 69. */
export class KubernetesError extends EnvironmentError implements FailureDetails {
  override readonly name = "KubernetesError";
  readonly status: number | null;
  readonly reason: string | undefined;
  readonly isTransient: boolean;
  readonly retryAfterMs: number;

  constructor(message: string, { status = null, reason, isTransient = false, retryAfterMs = 0 }: FailureDetails = {}) {
    super(message.replace(/\s*\n\s*/g, " ").trim());
    this.status = status;
    this.reason = reason;
    this.isTransient = isTransient;
    this.retryAfterMs = retryAfterMs;
  }
}

/** A pod has ended or no longer exists, and its files with it. */
export class PodGoneError extends KubernetesError {}

export function hasStatus(error: unknown, ...statuses: readonly number[]): error is KubernetesError {
  return error instanceof KubernetesError && error.status !== null && statuses.includes(error.status);
}

export function isTransient(error: unknown): error is KubernetesError {
  return error instanceof KubernetesError && error.isTransient;
}
