/** The RangeStream RPC of etcd 3.7, which sends one range in chunks. */
import type { Timer } from "../env/clock.ts";
import { GrpcError, StatusCode } from "../grpc/status.ts";
import type { RangeRequest, RangeResponse } from "../proto/gen/etcdserverpb.ts";
import { KV } from "../proto/gen/rpc.ts";
import { DROPPED_RETRIES_MAX, isDropped, isRetriable } from "./errors.ts";
import { type CallerOptions, ROUND_PAUSE_MS } from "./retry.ts";
import type { Route } from "./route.ts";
import type { RouteUser } from "./route-users.ts";

/**
 * Passes each chunk to `take`. Like other reads it is retried until `timeoutMs`, but only before the first chunk.
 * @internal
 */
export async function streamRange(
  options: CallerOptions,
  request: RangeRequest,
  take: (chunk: RangeResponse) => void,
  timeoutMs: number,
): Promise<void> {
  const { balancer, clock, pinned } = options;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  let hasBegun = false;
  let drops = 0;
  for (;;) {
    const healthy = request.serializable ? null : await healthyRoute(options, deadlineMs);
    const nowMs = clock.monotonicMs();
    const route = healthy ?? balancer.pickAny(nowMs);
    const error = await new Promise<GrpcError | null>((resolve, reject) => {
      const user: RouteUser = {
        slot: -1,
        failOver() {
          if (hasBegun || !route.isFaulty || balancer.pickBetter(route, !request.serializable) === null) return;
          resolve(new GrpcError(StatusCode.UNAVAILABLE, `${route.endpoint.text}: ${route.reason}`));
          stream.cancel();
        },
      };
      balancer.use(route, user);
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
        closed(failure) {
          route.users.delete(user);
          balancer.report(route, failure);
          resolve(failure);
        },
      });
      stream.send(request);
      stream.end();
    });
    if (error === null) return;
    const isLate = clock.monotonicMs() + ROUND_PAUSE_MS >= deadlineMs;
    if (isDropped(error)) drops++;
    const mayRetry = isDropped(error)
      ? drops <= DROPPED_RETRIES_MAX
      : isRetriable(error, "read") || balancer.canAvoid(error);
    if (hasBegun || isLate || pinned || balancer.closed || !mayRetry) throw error;
    await new Promise<void>((resume) => clock.after(ROUND_PAUSE_MS, resume));
  }
}

/** Waits for a healthy route. Null at the deadline. */
async function healthyRoute({ balancer, clock }: CallerOptions, deadlineMs: number): Promise<Route | null> {
  for (;;) {
    const nowMs = clock.monotonicMs();
    const route = balancer.pickHealthy(nowMs);
    if (route !== null || nowMs >= deadlineMs) return route;
    const timers: Timer[] = [];
    await new Promise<void>((resume) => timers.push(balancer.hold(resume), clock.after(deadlineMs - nowMs, resume)));
    for (const timer of timers) timer.cancel();
  }
}
