/** The interceptors that log etcd's "request stats" lines: a warning for slow requests, and a debug line for all. */
import type { Method } from "../../../base/codec.ts";
import type { Clock } from "../../../env/clock.ts";
import { rateLimited } from "../../../env/rate-limited-trace.ts";
import type { Trace, TraceFields } from "../../../env/trace.ts";
import type { InterceptedCall, Interceptor } from "../../../grpc/interceptors.ts";
import type { DeleteRangeResponse, RangeResponse, TxnRequest, TxnResponse } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import type { MessageCodec } from "../../../proto/wire.ts";
import { CODE_NAMES } from "./call-metrics.ts";
import { requestText } from "./request-text.ts";

/** Maximum warnings per second. After a stall all waiting requests are slow at once, and the excess is only counted. */
const WARNINGS_MAX = 10;
const SECOND_MS = 1_000;

/** Warns of unary requests that took longer than `thresholdMs`. */
export function logSlowRequests(trace: Trace, clock: Clock, thresholdMs: number): Interceptor {
  const log = rateLimited(trace, clock, WARNINGS_MAX, SECOND_MS);
  return (method) => {
    if (method.requestStream || method.responseStream) return null;
    return {
      // Long work yields to the event loop, so only a call that waits can be slow.
      ignoresSyncTime: true,
      ended(call, _, durationMs) {
        if (durationMs <= thresholdMs) return;
        log.warn("request stats", {
          ...callFields(method, call, durationMs, clock),
          "request size": call.receivedBytes,
        });
      },
    };
  };
}

/** What is known so far about one call's messages. */
interface Messages {
  request: unknown;
  requestBytes: number;
  response: unknown;
  responseBytes: number;
}

type Counts = (request: never, response: never) => readonly [request: number, response: number];

/** etcd's counts for each method whose messages it describes. No other request is shown: some hold passwords. */
const COUNTS: ReadonlyMap<string, Counts> = new Map<string, Counts>([
  [KV.Range.path, (_, response: RangeResponse | null) => [0, response?.count ?? 0]],
  [KV.Put.path, () => [1, 0]],
  [KV.DeleteRange.path, (_, response: DeleteRangeResponse | null) => [0, response?.deleted ?? 0]],
  [
    KV.Txn.path,
    ({ success, failure }: TxnRequest, response: TxnResponse | null) => [
      response === null ? 0 : (response.succeeded ? success : failure).length,
      0,
    ],
  ],
]);
const UNDESCRIBED: TraceFields = {
  "request count": -1,
  "request size": -1,
  "response count": -1,
  "response size": -1,
  "request content": "",
};

/** Logs every call at debug level when it ends. Install it only at that level: it keeps each request until then. */
export function logAllRequests(trace: Trace, clock: Clock): Interceptor {
  return (method) => {
    const log = (call: InterceptedCall, code: number, durationMs: number, fields: TraceFields): void =>
      trace.debug("request stats", {
        ...callFields(method, call, durationMs, clock),
        ...fields,
        user: call.user,
        code: CODE_NAMES[code] ?? code,
      });
    const counts = COUNTS.get(method.path);
    if (counts === undefined) return { ended: (call, code, durationMs) => log(call, code, durationMs, UNDESCRIBED) };
    const calls = new WeakMap<InterceptedCall, Messages>();
    const update = (call: InterceptedCall, known: Partial<Messages>): null => {
      Object.assign(calls.get(call) ?? {}, known);
      return null;
    };
    return {
      started: (call) => calls.set(call, { request: null, requestBytes: 0, response: null, responseBytes: 0 }),
      received: (call, requestBytes) => update(call, { requestBytes }),
      admit: (call, request) => update(call, { request }),
      sent: (call, responseBytes, response) => update(call, { responseBytes, response }),
      ended(call, code, durationMs) {
        const messages = calls.get(call);
        calls.delete(call);
        log(call, code, durationMs, messages?.request ? messageFields(method, counts, messages) : UNDESCRIBED);
      },
    };
  };
}

function callFields(
  method: Method<unknown, unknown>,
  call: InterceptedCall,
  tookMs: number,
  clock: Clock,
): TraceFields {
  return {
    "start time": new Date(clock.wallMs() - tookMs).toISOString(),
    "time spent": `${tookMs.toFixed(3)}ms`,
    remote: call.remote,
    "response type": method.path,
  };
}

function messageFields(method: Method<unknown, unknown>, counts: Counts, messages: Messages): TraceFields {
  const [requestCount, responseCount] = counts(messages.request as never, messages.response as never);
  return {
    "request count": requestCount,
    "request size": messages.requestBytes,
    "response count": responseCount,
    "response size": messages.responseBytes,
    "request content": requestText(method.request as MessageCodec<unknown>, messages.request),
  };
}
