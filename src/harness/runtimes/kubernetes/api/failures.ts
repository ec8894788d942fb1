/** Explains a failed request in one line, and decides whether it is transient. */
import { messageOf } from "../../../../base/error-message.ts";
import { KubernetesError } from "../error.ts";

const MESSAGE_MAX_CHARACTERS = 600;
export const RBAC_ADVICE =
  "docker/kubernetes-rbac.yaml has the permissions that faultline needs, and says how to grant them";
/** Refusals that pass once the controllers have caught up with a new namespace. The last is OpenShift's. */
const NOT_SET_UP_YET =
  /serviceaccount "default" not found|status unknown for quota|unable to find annotation openshift\.io/;
/** Node's codes for a certificate or key that is not accepted. */
const TLS_REJECTED = /CERT|^UNABLE_TO_|^ERR_OSSL/;

interface Refusal {
  readonly method: string;
  readonly status: number;
  /** Usually a Status object. */
  readonly body: string;
  /** The Retry-After header. */
  readonly retryAfter?: string | undefined;
}

export function refusalError(context: string, { method, status, body, retryAfter }: Refusal): KubernetesError {
  const { message, reason } = parseStatus(body);
  // Concurrent creates conflict when they update a ResourceQuota's usage. A DELETE conflicts with its precondition.
  const isContended = status === 409 && method === "POST" && reason === "Conflict";
  const isTransient = status >= 500 || status === 408 || status === 429 || isContended || NOT_SET_UP_YET.test(message);
  const retryAfterMs = /^\d+$/.test(retryAfter ?? "") ? Number(retryAfter) * 1000 : 0;
  return new KubernetesError(refusalText(context, status, message), { status, reason, isTransient, retryAfterMs });
}

/** For an error without a response. `target` names the API server. */
export function unreachableError(target: string, error: unknown): KubernetesError {
  const { name, code = "" } = error as NodeJS.ErrnoException;
  const known = { AbortError: "timed out", TimeoutError: "timed out", SyntaxError: "its response is not JSON" }[name];
  return new KubernetesError(`cannot reach ${target}: ${known ?? messageOf(error)}`, {
    isTransient: !TLS_REJECTED.test(code),
  });
}

export function shortened(message: string): string {
  return message.length > MESSAGE_MAX_CHARACTERS ? `${message.slice(0, MESSAGE_MAX_CHARACTERS)}…` : message;
}

function parseStatus(body: string): { readonly message: string; readonly reason?: string } {
  try {
    const { message = body, reason = "" } = JSON.parse(body) as Record<string, unknown>;
    return { message: shortened(String(message)), reason: String(reason) };
  } catch {
    // A proxy in front of the API server responds with plain text.
    return { message: shortened(body) };
  }
}

export function refusalText(context: string, status: number, message: string): string {
  if (status === 401) return `the API server of context ${context} rejects its credentials: log in again`;
  if (/exceeded quota|failed quota/.test(message)) return `a resource quota is in the way: ${message}`;
  if (status === 403 && / cannot (?!impersonate)\w+ resource /.test(message))
    return `missing permission: ${message}; ${RBAC_ADVICE}`;
  return `the API server of context ${context} responds with ${status}: ${message}`;
}
