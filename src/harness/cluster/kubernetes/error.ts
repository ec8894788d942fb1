/** The error of everything that talks to Kubernetes. */
import { EnvironmentError } from "../../model/exit.ts";

/** The cluster is unreachable, refuses something, or cannot run a pod. The message is one line. Exit code 69. */
export class KubernetesError extends EnvironmentError {
  override readonly name = "KubernetesError";
  /** The API server's HTTP status. Null if there was no response, or if no request failed. */
  readonly status: number | null;

  constructor(message: string, status: number | null = null) {
    super(message.replace(/\s*\n\s*/g, " ").trim());
    this.status = status;
  }
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof KubernetesError && error.status !== null && statuses.includes(error.status);
}
