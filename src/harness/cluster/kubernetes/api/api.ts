/**
 * Sends requests to the API server, with timeouts, retries and one-line errors. The package's generated clients offer
 * none of these, and hide the Date header that heartbeats are timed with.
 */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { KubernetesError } from "../error.ts";
import type { Client } from "./client.ts";

const REQUEST_TIMEOUT_MS = 15_000;
/** How long a request is repeated while the API server is away, as during an upgrade of the control plane. */
const RETRY_TIMEOUT_MS = 60_000;
const RETRY_INTERVAL_MS = 500;
const MESSAGE_MAX_CHARACTERS = 600;
export const RBAC_ADVICE = "docker/kubernetes-rbac.yaml has the permissions that faultline needs";
/** Refusals that pass once the controllers have caught up with a new namespace. */
const NOT_SET_UP_YET = /serviceaccount "default" not found|status unknown for quota/;

export type Method = "GET" | "POST" | "PATCH" | "DELETE";

export interface CallOptions {
  /** Sent as JSON; with PATCH, as a merge patch. */
  readonly body?: object;
  readonly signal?: AbortSignal | undefined;
  /** How long to repeat a request that failed for a passing reason. Default: 60 s. */
  readonly retryMs?: number;
}

export class KubernetesApi {
  readonly client: Client;
  /** The API server's clock minus `performance.now()`, in milliseconds. */
  #clockOffsetMs: number | null = null;

  constructor(client: Client) {
    this.client = client;
  }

  /** The time on the API server's clock, to about a second. Null before its first response. */
  get serverTimeMs(): number | null {
    return this.#clockOffsetMs === null ? null : Math.round(this.#clockOffsetMs + performance.now());
  }

  /** Resolves with the response's JSON. Rejects with `KubernetesError`, or with the signal's reason. */
  async call<Response>(method: Method, path: string, options: CallOptions = {}): Promise<Response> {
    const { body, signal, retryMs = RETRY_TIMEOUT_MS } = options;
    const untilMs = performance.now() + retryMs;
    for (;;) {
      try {
        const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
        const limit = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
        return JSON.parse(await text(await this.open(method, path, limit, body))) as Response;
      } catch (cause) {
        signal?.throwIfAborted();
        const error = cause instanceof KubernetesError ? cause : this.#unreachable(cause);
        if (!mayRepeat(method, error) || performance.now() >= untilMs) throw error;
      }
      await delay(RETRY_INTERVAL_MS);
    }
  }

  /** Sends one request, and resolves once a successful response begins. Rejects with `KubernetesError`. */
  async open(method: Method, path: string, signal: AbortSignal, body?: object): Promise<IncomingMessage> {
    const { client } = this;
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const payload = body === undefined ? "" : JSON.stringify(body);
    const headers = { "content-type": type, "content-length": Buffer.byteLength(payload), "user-agent": "faultline" };
    const options: RequestOptions = { method, signal, headers };
    await untilAborted(client.authenticate(options), signal).catch((error: Error) => {
      throw new KubernetesError(`cannot get the credentials of context ${client.context}: ${shortened(error.message)}`);
    });
    const send = client.server.startsWith("https:") ? httpsRequest : httpRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      send(`${client.server}${path}`, options, resolve).on("error", reject).end(payload);
    }).catch((error: unknown) => {
      throw this.#unreachable(error);
    });
    const dateMs = Date.parse(response.headers.date ?? "");
    if (!Number.isNaN(dateMs)) this.#clockOffsetMs = dateMs - performance.now();
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) return response;
    throw new KubernetesError(
      refusalText(client.context, statusCode, await text(response).catch(() => "")),
      statusCode,
    );
  }

  #unreachable(error: unknown): KubernetesError {
    const { name, message, code } = error as NodeJS.ErrnoException;
    const known = { AbortError: "timed out", SyntaxError: "its response is not JSON" }[name];
    const { context, server } = this.client;
    return new KubernetesError(
      `cannot reach the API server of context ${context} at ${server}: ${known ?? (message || code)}`,
    );
  }
}

/** Explains an error response, whose `body` is usually a Status object. */
export function refusalText(context: string, status: number, body: string): string {
  if (status === 401) return `the API server of context ${context} rejects its credentials: log in again`;
  let message = body;
  try {
    message = String((JSON.parse(body) as { readonly message?: unknown }).message ?? body);
  } catch {
    // A proxy in front of the API server responds with plain text.
  }
  message = shortened(message);
  if (/exceeded quota|failed quota/.test(message)) return `a resource quota is in the way: ${message}`;
  if (status === 403 && / cannot \w+ resource /.test(message)) return `missing permission: ${message}; ${RBAC_ADVICE}`;
  return `the API server of context ${context} responds with ${status}: ${message}`;
}

/** A POST without a response may have created its object, so it is repeated only after a definite refusal. */
function mayRepeat(method: Method, { status, message }: KubernetesError): boolean {
  if (status === 429 || NOT_SET_UP_YET.test(message)) return true;
  return method !== "POST" && (status === null || status >= 500);
}

function shortened(message: string): string {
  return message.length > MESSAGE_MAX_CHARACTERS ? `${message.slice(0, MESSAGE_MAX_CHARACTERS)}…` : message;
}

/** Settles like `work`, or rejects with the signal's reason as soon as it aborts. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    void work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
