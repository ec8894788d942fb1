/** The RangeStream RPC of etcd 3.7, which sends one range in chunks. */
import type { GrpcError } from "../grpc/status.ts";
import type { RangeRequest, RangeResponse } from "../proto/gen/etcdserverpb.ts";
import { KV } from "../proto/gen/rpc.ts";
import { isRetriable } from "./errors.ts";
import { type CallerOptions, ROUND_PAUSE_MS } from "./retry.ts";

/**
 * Passes each chunk to `take`. Like other reads it is retried until `timeoutMs`, but only before the first chunk.
 * @internal
 */
export async function streamRange(
  { balancer, clock, pinned }: CallerOptions,
  request: RangeRequest,
  take: (chunk: RangeResponse) => void,
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  let hasBegun = false;
  for (;;) {
    const nowMs = clock.monotonicMs();
    const route = balancer.pickAny(nowMs);
    const error = await new Promise<GrpcError | null>((closed, reject) => {
      const limit = { timeoutMs: Math.max(1, Math.ceil(deadlineMs - nowMs)) };
      const stream = route.channel.stream(KV.RangeStream, limit, {
        message({ rangeResponse }) {
          hasBegun = true;
          try {
            if (rangeResponse !== null) take(rangeResponse);
          } catch (thrown) {
            reject(thrown);
            stream.cancel();
          }
        },
        closed,
      });
      stream.send(request);
      stream.end();
    });
    if (error === null) return;
    balancer.report(route, error);
    const isLate = clock.monotonicMs() + ROUND_PAUSE_MS >= deadlineMs;
    if (hasBegun || isLate || pinned || balancer.closed || !isRetriable(error, "read")) throw error;
    await new Promise<void>((resume) => clock.after(ROUND_PAUSE_MS, resume));
  }
}
