/** The types of client interceptors. intercepted-channel.ts runs them. */

/** One attempt of a unary call, or one stream, as an interceptor sees it. */
export interface InterceptedCall {
  /** The gRPC method, such as "/etcdserverpb.KV/Put". */
  readonly method: string;
  /** The endpoint that this attempt goes to. */
  readonly endpoint: string;
  /** The request message, not to be modified; null for a stream. Logins and user changes contain passwords. */
  readonly request: unknown;
  /** Metadata to send. Names must be lower case, values printable ASCII. */
  readonly metadata: Map<string, string>;
}

/**
 * Wraps each request that the client sends, except health probes. `next` sends it, and may be called once. It resolves
 * with the response (for a stream: with null, at its end) or rejects with GrpcError.
 *
 * To refuse a call, throw without calling `next`: the call fails with the code ABORTED, and the exception as its
 * `cause`. Once the request has been sent, the call has the server's result, whatever the interceptor returns or
 * throws.
 */
export type Interceptor = (call: InterceptedCall, next: () => Promise<unknown>) => unknown;
