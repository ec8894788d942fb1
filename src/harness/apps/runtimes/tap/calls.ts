/** Turns the messages of one call to etcd's API into traffic events, whichever protocol has carried them. */
import * as pb from "../../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import { CampaignRequest, CampaignResponse, ResignRequest } from "../../../../proto/gen/v3electionpb.ts";
import { LockRequest, LockResponse, UnlockRequest } from "../../../../proto/gen/v3lockpb.ts";
import type { MessageCodec } from "../../../../proto/wire.ts";
import type { TrafficKind } from "../../model/traffic.ts";
import type { KeyRange, TrafficListener } from "../../model/traffic-events.ts";
import { attemptsOf, effectsOf, hasWritten, keyText, rangeOf } from "./writes.ts";

export const MESSAGE_MAX_BYTES: number = 64 * 2 ** 20;
/** The most open calls on one connection, and the most watches on one stream. */
export const PENDING_MAX = 100_000;

/** Decodes the message at hand. Throws if it is malformed. */
type Decode = <Message>(codec: MessageCodec<Message>) => Message;

/** The messages of a direction without a handler are not even buffered. */
export interface Call {
  readonly request?: (decode: Decode) => void;
  readonly response?: (decode: Decode) => void;
  /** A response that is not an error has begun. May be called repeatedly. */
  readonly succeeded?: () => void;
  readonly end?: () => void;
}

/** Returns null for a path that says nothing about the use of the store, such as a login or a health check. */
export function openCall(path: string, emit: TrafficListener): Call | null {
  switch (path) {
    case KV.Range.path:
    case KV.RangeStream.path:
      return plainCall(emit, "read");
    case KV.Put.path:
      return singleWriteCall(
        emit,
        (decode) => ({ kind: "requestPut", value: decode(pb.PutRequest) }),
        (decode) => ({ kind: "responsePut", value: decode(pb.PutResponse) }),
      );
    case KV.DeleteRange.path:
      return singleWriteCall(
        emit,
        (decode) => ({ kind: "requestDeleteRange", value: decode(pb.DeleteRangeRequest) }),
        (decode) => ({ kind: "responseDeleteRange", value: decode(pb.DeleteRangeResponse) }),
      );
    case KV.Txn.path:
      return txnCall(
        emit,
        (decode) => decode(pb.TxnRequest),
        (decode) => decode(pb.TxnResponse),
      );
    case Lease.LeaseGrant.path:
      return leaseCall(emit);
    case Lease.LeaseKeepAlive.path:
      return keepaliveCall(emit);
    case Lease.LeaseRevoke.path:
      return revokeCall(emit);
    case Watch.Watch.path:
      return watchCall(emit);
    case Lock.Lock.path:
      return acquireCall(
        emit,
        (decode) => decode(LockRequest),
        (decode) => decode(LockResponse),
      );
    case Election.Campaign.path:
      return acquireCall(
        emit,
        (decode) => decode(CampaignRequest),
        (decode) => decode(CampaignResponse).leader,
      );
    case Lock.Unlock.path:
      return releaseCall(emit, (decode) => decode(UnlockRequest).key);
    case Election.Resign.path:
      return releaseCall(emit, (decode) => decode(ResignRequest).leader?.key);
    // Client libraries send these on their own, to log in, check the version or update their endpoints.
    case Auth.Authenticate.path:
    case Auth.AuthStatus.path:
    case Maintenance.Status.path:
    case Cluster.MemberList.path:
      return null;
    default:
      if (path.startsWith("/v2/keys")) emit({ kind: "unreadable", reason: "the v2 API" });
      return /^\/(etcdserverpb\.|v3electionpb\.|v2\/)/.test(path) ? plainCall(emit, "other") : null;
  }
}

function plainCall(emit: TrafficListener, traffic: TrafficKind): Call {
  return { succeeded: () => emit({ kind: "answered", traffic }) };
}

function singleWriteCall(
  emit: TrafficListener,
  requestOf: (decode: Decode) => pb.RequestOp["request"],
  responseOf: (decode: Decode) => NonNullable<pb.ResponseOp["response"]>,
): Call {
  return txnCall(
    emit,
    (decode) => pb.TxnRequest.create({ success: [{ request: requestOf(decode) }] }),
    (decode) => {
      const response = responseOf(decode);
      return { header: response.value.header, succeeded: true, responses: [{ response }] };
    },
  );
}

function txnCall(
  emit: TrafficListener,
  requestOf: (decode: Decode) => pb.TxnRequest,
  responseOf: (decode: Decode) => pb.TxnResponse,
): Call {
  let txn = pb.TxnRequest.create();
  return {
    request(decode) {
      txn = requestOf(decode);
      for (const attempt of attemptsOf(txn)) emit(attempt);
    },
    response(decode) {
      const result = responseOf(decode);
      const isWrite = hasWritten(result);
      emit({ kind: "answered", traffic: isWrite ? "write" : "read" });
      for (const effect of effectsOf(txn, result, result.header?.revision ?? null)) emit(effect);
      for (const attempt of attemptsOf(txn))
        emit(
          attempt.kind === "deleting" ? { ...attempt, kind: "delete-settled" } : { kind: "answered", traffic: "lock" },
        );
      if (isWrite) emit({ kind: "wrote" });
    },
  };
}

function leaseCall(emit: TrafficListener): Call {
  return {
    response(decode) {
      // The response to a grant starts with the same fields.
      const { id, ttl } = decode(pb.LeaseKeepAliveResponse);
      if (ttl <= 0) return;
      emit({ kind: "answered", traffic: "lease" });
      emit({ kind: "leased", lease: id, ttlMs: ttl * 1000 });
    },
  };
}

function keepaliveCall(emit: TrafficListener): Call {
  return {
    ...leaseCall(emit),
    request(decode) {
      let lease: bigint;
      try {
        lease = decode(pb.LeaseKeepAliveRequest).id;
      } catch {
        // No check needs this request, so one that only the member can decode must not make the traffic unreadable.
        return;
      }
      emit({ kind: "renewing", lease });
    },
  };
}

function revokeCall(emit: TrafficListener): Call {
  let lease = 0n;
  return {
    ...plainCall(emit, "other"),
    request(decode) {
      lease = decode(pb.LeaseRevokeRequest).id;
      emit({ kind: "revoking", lease });
    },
    response: () => emit({ kind: "revoked", lease }),
  };
}

function watchCall(emit: TrafficListener): Call {
  // A member confirms or refuses the watches of a stream in the order of their requests.
  const requested: KeyRange[] = [];
  const open = new Map<bigint, KeyRange>();
  const close = (id: bigint): void => {
    const watch = open.get(id);
    open.delete(id);
    if (watch !== undefined) emit({ kind: "watch-closed", watch });
  };
  return {
    request(decode) {
      const { requestUnion } = decode(pb.WatchRequest);
      if (requestUnion?.kind === "createRequest") requested.push(rangeOf(requestUnion.value));
      if (requested.length + open.size > PENDING_MAX) throw new Error("too many watches");
    },
    response(decode) {
      const { watchId, created, canceled } = decode(pb.WatchResponse);
      if (canceled && !created) close(watchId);
      if (!created) return;
      // The request is missing if it could not be decoded. No key is empty, so that range matches none.
      const watch = requested.shift() ?? { key: "", rangeEnd: "" };
      if (canceled) return;
      open.set(watchId, watch);
      emit({ kind: "answered", traffic: "watch" });
      emit({ kind: "watch-opened", watch });
    },
    end() {
      for (const id of open.keys()) close(id);
    },
  };
}

/** Lock and Campaign: the member puts the key NAME/LEASE, and responds once that is the oldest under NAME. */
function acquireCall(
  emit: TrafficListener,
  requestOf: (decode: Decode) => LockRequest,
  responseOf: (decode: Decode) => { readonly key: Uint8Array; readonly rev?: number } | null,
): Call {
  let waiting: { readonly key: string; readonly lease: bigint } | null = null;
  return {
    ...plainCall(emit, "lock"),
    request(decode) {
      const { name, lease } = requestOf(decode);
      waiting = { key: `${keyText(name)}/${lease.toString(16)}`, lease };
      emit({ kind: "asked", key: waiting.key });
      if (lease === 0n) emit({ kind: "unreadable", reason: "a lock whose lease the member chooses" });
      else emit({ kind: "queuing", ...waiting });
    },
    response(decode) {
      const held = responseOf(decode);
      if (held === null || waiting === null) return;
      const { key, rev: revision = null } = held;
      emit({ kind: "put", key: keyText(key), lease: waiting.lease, revision, asked: true, wasAbsent: false });
      waiting = null;
    },
    end() {
      // The member deletes the key of a caller that gives up.
      if (waiting !== null) emit({ kind: "deleting", key: waiting.key, rangeEnd: "" });
    },
  };
}

/** Unlock and Resign. They also succeed if the key is already gone, so their revision need not be the deletion's. */
function releaseCall(emit: TrafficListener, keyOf: (decode: Decode) => Uint8Array | undefined): Call {
  let key = "";
  return {
    ...plainCall(emit, "other"),
    request(decode) {
      key = keyText(keyOf(decode) ?? new Uint8Array());
      emit({ kind: "deleting", key, rangeEnd: "" });
    },
    response: () => emit({ kind: "deleted", key, rangeEnd: "", revision: null }),
  };
}
