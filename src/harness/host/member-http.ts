/**
 * HTTP requests to a member, for its metrics, profiles and failpoints. They have agents of their own, because `fetch`
 * and Node's global agents lead through HTTP_PROXY if NODE_USE_ENV_PROXY is set.
 */

import { Agent as HttpAgent, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import type { SecureContext } from "node:tls";
import { getOrAdd } from "../../base/get-or-add.ts";
import { withAddressRace } from "../../env/node/http-agent.ts";
import { renewedContext, type TlsOptions } from "../../env/node/streams-tls.ts";

export const BODY_MAX_BYTES: number = 16 * 1024 * 1024;

const secureContexts = new WeakMap<TlsOptions, () => SecureContext>();

export interface HttpRequest {
  readonly method: "GET" | "PUT" | "DELETE";
  readonly path: string;
  readonly body?: string;
}

export interface HttpResponse {
  readonly status: number;
  readonly contentType?: string | undefined;
  readonly body: Buffer;
}

/** An HTTP client for one member. The owner must call `close`. */
export class MemberHttp {
  readonly #endpoint: string;
  readonly #agent: HttpAgent;

  constructor(endpoint: string, tls: TlsOptions | undefined) {
    this.#endpoint = endpoint;
    // A TLS connection is kept, because a handshake costs as much as a scrape. A plain one is not, so that no idle
    // connection outlives a member that a fault restarts or disconnects.
    this.#agent = endpoint.startsWith("https:") ? keepAliveAgent(tls ?? {}) : withAddressRace(new HttpAgent());
  }

  /** Resolves with null if there is no complete response within `timeoutMs`, or once `signal` aborts. Never rejects. */
  get(path: string, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse | null> {
    return this.request(path, timeoutMs, signal).catch(() => null);
  }

  /** Like `get`, but rejects with the cause. */
  request(path: string, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse> {
    return this.send({ method: "GET", path }, timeoutMs, signal);
  }

  /** Like `request`, with any method. */
  send({ method, path, body }: HttpRequest, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const request = this.#agent instanceof HttpsAgent ? requestHttps : requestHttp;
      const outgoing = request(`${this.#endpoint}${path}`, { method, agent: this.#agent, signal }, (incoming) => {
        const parts: Buffer[] = [];
        let bytes = 0;
        incoming.on("data", (part: Buffer) => {
          parts.push(part);
          bytes += part.length;
          if (bytes > BODY_MAX_BYTES) end(new Error(`the response exceeds ${BODY_MAX_BYTES >> 20} MiB`));
        });
        const head = { status: incoming.statusCode ?? 0, contentType: incoming.headers["content-type"] };
        incoming.on("end", () => end({ ...head, body: Buffer.concat(parts) }));
        incoming.on("error", end);
      });
      const timer = setTimeout(() => end(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
      const end = (result: HttpResponse | Error): void => {
        clearTimeout(timer);
        if (!(result instanceof Error)) resolve(result);
        else {
          outgoing.destroy();
          reject(result);
        }
      };
      outgoing.on("error", end);
      outgoing.end(body);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** An agent that keeps its connections. With `tls`, they share a secure context. The owner must destroy it. */
export function keepAliveAgent(tls: TlsOptions | undefined): HttpAgent {
  if (tls === undefined) return withAddressRace(new HttpAgent({ keepAlive: true }));
  const currentContext = getOrAdd(secureContexts, tls, () => renewedContext(tls));
  const agent = new HttpsAgent({
    keepAlive: true,
    ...(tls.verifyServer === false && { rejectUnauthorized: false }),
    // A resumed session would show the certificate from before a renewal.
    ...(tls.keyPairFiles !== undefined && { maxCachedSessions: 0 }),
  });
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, done) => {
    // The agent looks up its kept connections by `options`, so a change to that object would prevent their reuse.
    const secured = { ...options, secureContext: currentContext() };
    return connect(secured, done);
  };
  return withAddressRace(agent);
}

export interface HttpEndpoint {
  readonly path: string;
  /** Rejects if no response arrives. */
  request(timeoutMs: number): Promise<HttpResponse>;
}
