/** The interceptor that restricts a learner to the requests that need no voting member. */
import type { Interceptor } from "../../../grpc/interceptors.ts";
import type { RangeRequest } from "../../../proto/gen/etcdserverpb.ts";
import { Health, KV, Maintenance } from "../../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../../errors.ts";
import { grpcErrorOf } from "../backend-interfaces.ts";

/** Methods that a learner serves, in addition to serializable ranges. */
const LEARNER_METHODS: ReadonlySet<string> = new Set(
  [Maintenance.Status, Maintenance.Snapshot, ...Object.values(Health)].map(({ path }) => path),
);

export function restrictLearner(isLearner: () => boolean): Interceptor {
  return ({ path }) => {
    if (LEARNER_METHODS.has(path)) return null;
    const isRange = path === KV.Range.path;
    return {
      admit: (_, request) =>
        isLearner() && !(isRange && (request as RangeRequest).serializable)
          ? grpcErrorOf(ETCD_ERRORS.notSupportedForLearner)
          : null,
    };
  };
}
