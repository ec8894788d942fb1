/** The etcdserverpb.Maintenance gRPC service. */
import { AssertionError } from "../../base/assert.ts";
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Clock } from "../../env/clock.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { MoveLeaderResponse, StatusResponse } from "../../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { alarmText } from "./alarm-text.ts";
import { type Authorizer, grpcErrorOf, type MemberBackend, type RequestBackend, unwrap } from "./backend-interfaces.ts";
import { serveDowngrade } from "./downgrade.ts";
import { SnapshotStreams } from "./snapshot.ts";
import { SERVER_VERSION, STORAGE_VERSION } from "./version.ts";

export interface MaintenanceOptions {
  /** The backend quota, or null if unlimited. */
  readonly quotaBytes: number | null;
  readonly clock: Clock;
}

/** Registers the Maintenance methods. Status reports this member's local view, without contacting its peers. */
export function serveMaintenance(
  server: GrpcServer,
  member: MemberBackend,
  requests: RequestBackend,
  callers: Authorizer,
  { quotaBytes, clock }: MaintenanceOptions,
): void {
  const snapshots = new SnapshotStreams(requests, callers, clock);
  server.unary(Maintenance.Alarm, async (request) => unwrap(await requests.alarm(request)));
  server.unary(Maintenance.Defragment, async () => unwrap(await requests.defragment().catch(throwReason)));
  server.streaming(Maintenance.Snapshot, (stream) => snapshots.accept(stream));
  server.unary(Maintenance.Hash, async () => unwrap(await requests.hash()));
  server.unary(Maintenance.HashKV, async (request) => unwrap(await requests.hashKv(request)));
  serveDowngrade(server, member, requests);
  server.unary(Maintenance.Status, async () => {
    const error = await member.whenServing();
    if (error !== null) throw grpcErrorOf(error);
    return statusOf(member, quotaBytes);
  });
  server.unary(Maintenance.MoveLeader, async ({ targetId }) => {
    const error = await member.moveLeader(targetId as MemberId);
    if (error !== null) throw grpcErrorOf(error);
    // etcd sends this response without a header.
    return MoveLeaderResponse.create();
  });
}

/**
 * Reports a disk error to the client with its own message, as etcd does. The store is unchanged. Failed assertions are
 * rethrown.
 */
function throwReason(error: unknown): never {
  if (error instanceof AssertionError) throw error;
  throw new GrpcError(StatusCode.UNKNOWN, error instanceof Error ? error.message : String(error));
}

function statusOf(member: MemberBackend, quotaBytes: number | null): StatusResponse {
  const { leader, term, commitIndex, appliedIndex, revision, sizeBytes, sizeInUseBytes, alarms } = member.status;
  const { downgradeTarget } = member.status;
  const errors = leader === NO_MEMBER ? [ETCD_ERRORS.noLeader.message] : [];
  return StatusResponse.create({
    header: member.makeHeader(revision),
    version: SERVER_VERSION,
    storageVersion: downgradeTarget ?? STORAGE_VERSION,
    dbSize: sizeBytes,
    dbSizeInUse: sizeInUseBytes,
    dbSizeQuota: quotaBytes ?? 0,
    leader,
    raftTerm: term,
    raftIndex: commitIndex,
    raftAppliedIndex: appliedIndex,
    isLearner: member.isLearner,
    downgradeInfo: { enabled: downgradeTarget !== null, targetVersion: downgradeTarget ?? "" },
    errors: [...errors, ...alarms.map(alarmText)],
  });
}
