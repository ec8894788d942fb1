/**
 * The interceptors of a member's client RPCs, in order. Add new ones here; see docs/etcd-ts/server.md, "Interceptors".
 */
import { NO_MEMBER } from "../../base/ids.ts";
import { nodeClock } from "../../env/node/clock.ts";
import type { Trace } from "../../env/trace.ts";
import type { Interceptor } from "../../grpc/interceptors.ts";
import type { Authorizer } from "../api/backend-interfaces.ts";
import { authorize } from "../api/interceptors/authorization.ts";
import { restrictLearner } from "../api/interceptors/learner.ts";
import { rateLimit } from "../api/interceptors/rate-limit.ts";
import { logAllRequests, logSlowRequests } from "../api/interceptors/request-log.ts";
import { requireLeader } from "../api/interceptors/require-leader.ts";
import type { Metrics } from "../api/metrics.ts";
import type { Config } from "../config/config.ts";
import type { Member } from "../member/member.ts";
import type { MutationHooks } from "../service/mutation-hooks.ts";

export interface InterceptorParts {
  readonly member: Member;
  readonly callers: Authorizer;
  readonly metrics: Metrics;
  readonly trace: Trace;
  readonly hooks?: MutationHooks;
}

export function makeInterceptors(config: Config, parts: InterceptorParts): Interceptor[] {
  const { member, callers, metrics, trace, hooks } = parts;
  const authorization = authorize(callers);
  const { clientRateLimit, electionMs } = config;
  return [
    // The observers come first, so that they see every request and its final status.
    ...(config.logLevel === "debug" ? [logAllRequests(trace, nodeClock)] : []),
    logSlowRequests(trace, nodeClock, config.slowRequestMs),
    metrics.addCalls(config.extensiveMetrics),
    restrictLearner(() => member.isLearner),
    requireLeader({ clock: nodeClock, electionMs, hasLeader: () => member.leader !== NO_MEMBER }),
    (method) => (hooks?.unguardedPaths?.includes(method.path) ? null : authorization(method)),
    // From here on, `admit` sees `call.user`.
    ...(clientRateLimit === null ? [] : [rateLimit(clientRateLimit, nodeClock, trace)]),
  ];
}
