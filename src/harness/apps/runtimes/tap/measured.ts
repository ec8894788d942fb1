/** Reports the start and the end of those calls whose duration says how well the store serves an instance. */
import { Auth, Cluster, Election, Lease, Lock, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import type { ConnectionObserver, EndCall } from "../../model/calls.ts";
import { type Call, PENDING_MAX } from "./calls.ts";

const UNMEASURED_PATHS: readonly string[] = [
  // These wait by design.
  Watch.Watch.path,
  Lock.Lock.path,
  Election.Campaign.path,
  Election.Observe.path,
  Maintenance.Snapshot.path,
  // Client libraries probe members with these. A member without a quorum answers them, which would end an outage.
  Auth.AuthStatus.path,
  Maintenance.Status.path,
  Cluster.MemberList.path,
];

export interface MeasuredCall extends Call {
  /** Ends the call, or all keepalives that its stream has not answered. */
  readonly settle?: EndCall;
}

/** Adds the measurement to what else is read from the call at `path`. Null if there is neither. */
export function measured(
  path: string,
  call: Call | null,
  timeoutMs: number | null,
  observer: ConnectionObserver,
): MeasuredCall | null {
  if (path.startsWith("/v2/keys")) observer.hidesCalls("the v2 API");
  if (!/^\/(etcdserverpb|v3electionpb|v3lockpb)\./.test(path) || UNMEASURED_PATHS.includes(path)) return call;
  if (path !== Lease.LeaseKeepAlive.path) return { ...call, settle: observer.beginCall(timeoutMs) };

  // Each keepalive is a call. A member answers those of one stream in their order.
  const waiting: EndCall[] = [];
  return {
    ...call,
    request(decode) {
      if (waiting.length >= PENDING_MAX) throw new Error("too many keepalives");
      waiting.push(observer.beginCall(timeoutMs));
      call?.request?.(decode);
    },
    response(decode) {
      waiting.shift()?.("answered");
      call?.response?.(decode);
    },
    settle(ending) {
      for (const end of waiting.splice(0)) end(ending);
    },
  };
}
