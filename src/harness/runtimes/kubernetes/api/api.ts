/** Sends requests to the API server, with credentials, timeouts, the retry policy and one-line errors. */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import { nodeClock } from "../../../../env/node/clock.ts";
import { hasStatus, KubernetesError } from "../error.ts";
import type { ConnectionSettings } from "../settings.ts";
import { Client } from "./client.ts";
import { refusalError, shortened, unreachableError } from "./failures.ts";
import { withRetries } from "./retry.ts";

export const REQUEST_TIMEOUT_MS = 15_000;
/** An API server that has never responded is more often misconfigured than briefly away. */
const FIRST_CONTACT_RETRY_MS = 10_000;
/** An outage hits all concurrent calls, and gets one line in this time. */
const OUTAGE_LOG_INTERVAL_MS = 30_000;

type Method = "GET" | "POST" | "PATCH" | "DELETE";

export interface RetryLimits {
  readonly signal?: AbortSignal | undefined;
  /** Shortens the time for which transient failures are retried, in milliseconds. */
  readonly retryMs?: number;
}

interface CallOptions extends RetryLimits {
  /** Sent as JSON; with PATCH, as a merge patch. */
  readonly body?: object;
}

/** Its methods reject with `KubernetesError`, or with the reason of the signal that they are given. */
export class KubernetesApi {
  /** The owner of this object must close it. */
  readonly client: Client;
  readonly #retryTimeoutMs: number;
  readonly #log: (text: string) => void;
  /** The API server's clock minus `performance.now()`, in milliseconds. */
  #clockOffsetMs: number | null = null;
  #outageLoggedMs = Number.NEGATIVE_INFINITY;
  /** Once credentials have worked, a failed login or a 401 may be an outage of the identity provider. */
  #wasAccepted = false;

  /** Does not contact the cluster. Throws `PlanError`. */
  constructor(settings: ConnectionSettings, environment: NodeJS.ProcessEnv, log: (text: string) => void) {
    this.client = new Client(settings, environment);
    this.#retryTimeoutMs = settings.retryTimeoutMs;
    this.#log = log;
  }

  /** The time on the API server's clock, to about a second. Null before its first response. */
  get serverTimeMs(): number | null {
    return this.#clockOffsetMs === null ? null : Math.round(this.#clockOffsetMs + performance.now());
  }

  /** The first call. Resolves with the API server's version, such as "v1.34.3". */
  async version(signal: AbortSignal): Promise<string> {
    const limits = { signal, retryMs: FIRST_CONTACT_RETRY_MS };
    return (await this.call<{ readonly gitVersion: string }>("GET", "/version", limits)).gitVersion;
  }

  /** Runs `attempt` under the retry policy. It must be safe to repeat after a failure of unknown effect. */
  retry<T>(attempt: () => Promise<T>, { signal, retryMs = this.#retryTimeoutMs }: RetryLimits): Promise<T> {
    const timeoutMs = Math.min(retryMs, this.#retryTimeoutMs);
    const onOutage = (cause: string): void => {
      if (performance.now() - this.#outageLoggedMs < OUTAGE_LOG_INTERVAL_MS) return;
      this.#outageLoggedMs = performance.now();
      this.#log(`retrying for up to ${timeoutMs / 1000} s: ${cause}`);
    };
    return withRetries(attempt, { clock: nodeClock, timeoutMs, signal, onOutage });
  }

  /** Resolves with the response's JSON. A POST that is repeated may find that its first attempt took effect. */
  call<Response>(method: Method, path: string, options: CallOptions = {}): Promise<Response> {
    return this.retry(() => this.callOnce(method, path, options), options);
  }

  /** One attempt of `call`. */
  callOnce<Response>(method: Method, path: string, { body, signal }: Omit<CallOptions, "retryMs">): Promise<Response> {
    return this.authenticated(signal, async (options) => {
      const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const limit = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
      try {
        return JSON.parse(await text(await this.send(method, path, options, limit, body))) as Response;
      } catch (error) {
        throw timeout.aborted ? timeout.reason : error;
      }
    });
  }

  /**
   * Calls `connect` with the options for a connection, and after a 401 once more with new credentials. A login counts
   * against no timeout of a request. Any error of `connect` but a `KubernetesError` is taken for the network's.
   */
  async authenticated<T>(
    signal: AbortSignal = new AbortController().signal,
    connect: (options: RequestOptions) => Promise<T>,
  ): Promise<T> {
    const { client } = this;
    for (let isRenewed = false; ; isRenewed = true) {
      const credentials = await untilAborted(client.credentials(), signal).catch(({ message }: Error) => {
        signal.throwIfAborted();
        const line = `cannot get the credentials of context ${client.context}: ${shortened(message)}`;
        throw new KubernetesError(line, { isTransient: this.#wasAccepted });
      });
      try {
        return await connect(client.optionsFor(credentials, REQUEST_TIMEOUT_MS, signal));
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof KubernetesError)) throw unreachableError(client.description, error);
        if (!hasStatus(error, 401)) throw error;
        client.reject(credentials);
        if (isRenewed) throw new KubernetesError(error.message, { status: 401, isTransient: this.#wasAccepted });
      }
    }
  }

  /** Sends one request inside `authenticated`, and resolves once a successful response begins. */
  async send(
    method: Method,
    path: string,
    options: RequestOptions,
    signal: AbortSignal,
    body?: object,
  ): Promise<IncomingMessage> {
    const { server } = this.client;
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const payload = body === undefined ? "" : JSON.stringify(body);
    const headers = { ...options.headers, "content-type": type, "content-length": Buffer.byteLength(payload) };
    const request = server.startsWith("https:") ? httpsRequest : httpRequest;
    const responded = new Promise<IncomingMessage>((resolve, reject) => {
      request(`${server}${path}`, { ...options, method, signal, headers }, resolve)
        .on("error", reject)
        .end(payload);
    });
    // A request that still waits for its connection ignores the signal.
    const response = await untilAborted(responded, signal);
    const { statusCode = 0 } = response;
    if (statusCode < 200 || statusCode >= 300) throw await this.refusal(method, response);
    const dateMs = Date.parse(response.headers.date ?? "");
    if (!Number.isNaN(dateMs)) this.#clockOffsetMs = dateMs - performance.now();
    this.#wasAccepted = true;
    return response;
  }

  /** Reads an error response. Never rejects. */
  async refusal(method: Method, response: IncomingMessage): Promise<KubernetesError> {
    const { statusCode: status = 0, headers } = response;
    const body = await text(response).catch(() => "");
    return refusalError(this.client.context, { method, status, body, retryAfter: headers["retry-after"] });
  }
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
