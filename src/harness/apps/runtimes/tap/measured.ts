/** Reports the start and the end of those calls whose duration says how well the store serves an instance. */
import type { HeldCallsNotice } from "../../../../client/held-calls.ts";
import { isLocalMethod, needsLeader } from "../../../../client/needs-leader.ts";
import { MemberListRequest, RangeRequest, TxnRequest } from "../../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import type { MessageCodec } from "../../../../proto/wire.ts";
import type { CallRole, ConnectionObserver, EndCall } from "../../model/calls.ts";
import { type Call, PENDING_MAX } from "./calls.ts";

/** These wait by design. */
const STREAM_PATHS: readonly string[] = [Watch.Watch.path, Election.Observe.path, Maintenance.Snapshot.path];

/** Default: `call`. A member without a quorum answers a probe, which must not end an outage. */
const ROLES: ReadonlyMap<string, CallRole> = new Map([
  [Auth.Authenticate.path, "login"],
  [Lock.Lock.path, "queued"],
  [Election.Campaign.path, "queued"],
  [Maintenance.Status.path, "probe"],
  ["/grpc.health.v1.Health/Check", "probe"],
  ["/health", "probe"],
]);

export interface RequestHead {
  readonly path: string;
  readonly timeoutMs: number | null;
  /** Whether it has the headers of the linearizable MemberList with which faultline's own client probes a member. */
  readonly resemblesProbe?: boolean;
  /** What that client says of the calls that it holds back. */
  readonly notice?: HeldCallsNotice | null;
}

export interface MeasuredCall extends Call {
  /** Ends the call, or all keepalives that its stream has not answered. */
  readonly settle?: EndCall;
}

/** Adds the measurement to what else is read from the call at `path`. Null if there is neither. */
export function measured(
  { path, timeoutMs, resemblesProbe = false, notice }: RequestHead,
  call: Call | null,
  observer: ConnectionObserver,
): MeasuredCall | null {
  if (notice) {
    observer.holdsCalls(notice.waitedMs, notice.hasFailed);
    return null;
  }
  if (path.startsWith("/v2/keys")) observer.hidesCalls("the v2 API");
  const role = ROLES.get(path);
  if (role !== undefined) return { ...call, settle: observer.beginCall(timeoutMs, role) };
  if (!/^\/(etcdserverpb|v3electionpb|v3lockpb)\./.test(path) || STREAM_PATHS.includes(path)) return call;
  if (path === Cluster.MemberList.path) return memberList(timeoutMs, resemblesProbe, observer);
  if (path === Lease.LeaseKeepAlive.path) return keepalives(call, timeoutMs, observer);
  if (path === KV.Txn.path) return readOrTxn(path, TxnRequest, call, observer.beginCall(timeoutMs, "local"));
  if (path === KV.Range.path || path === KV.RangeStream.path)
    return readOrTxn(KV.Range.path, RangeRequest, call, observer.beginCall(timeoutMs, "local"));
  return { ...call, settle: observer.beginCall(timeoutMs, isLocalMethod(path) ? "local" : "call") };
}

/** A read or a transaction needs a leader unless its request says that it is serializable. */
function readOrTxn<Request>(path: string, codec: MessageCodec<Request>, call: Call | null, end: EndCall): MeasuredCall {
  return {
    ...call,
    request(decode) {
      try {
        if (needsLeader(path, decode(codec))) end.needsLeader?.();
      } catch {
        // A request that only the member can decode must not make the traffic unreadable. Most calls need a leader.
        end.needsLeader?.();
      }
      call?.request?.(decode);
    },
    settle: end,
  };
}

/** Only a linearizable list needs a quorum. Any other is a probe, like Status. */
function memberList(timeoutMs: number | null, resemblesProbe: boolean, observer: ConnectionObserver): MeasuredCall {
  let end: EndCall | undefined;
  return {
    request(decode) {
      const linearizableRole = resemblesProbe ? "leader-probe" : "call";
      end ??= observer.beginCall(timeoutMs, decode(MemberListRequest).linearizable ? linearizableRole : "probe");
    },
    settle: (ending, message) => end?.(ending, message),
  };
}

/** Each keepalive is a call. A member answers those of one stream in their order. */
function keepalives(call: Call | null, timeoutMs: number | null, observer: ConnectionObserver): MeasuredCall {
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
    settle(ending, message) {
      for (const end of waiting.splice(0)) end(ending, message);
    },
  };
}
