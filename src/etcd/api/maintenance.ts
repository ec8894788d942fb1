import { AssertionError } from "../../base/assert.ts";
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Clock } from "../../env/clock.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { MoveLeaderResponse, StatusResponse } from "../../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { alarmText } from "./alarm-text.ts";
import {
  grpcErrorOf,
  type ServedCallers,
  type ServedMember,
  type ServedRequests,
  unwrap,
} from "./backend-interfaces.ts";
import { serveDowngrade } from "./downgrade.ts";
import { SnapshotStreams } from "./snapshot.ts";
import { SERVER_VERSION, STORAGE_VERSION } from "./version.ts";

export interface MaintenanceOptions {
  /** Null: none. */
  readonly quotaBytes: number | null;
  readonly clock: Clock;
}

/** etcdserverpb.Maintenance: what this member says of itself, without asking anybody, and leadership handed over. */
export function serveMaintenance(
  server: GrpcServer,
  member: ServedMember,
  requests: ServedRequests,
  callers: ServedCallers,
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
    const refusal = await member.whenServing();
    if (refusal !== null) throw grpcErrorOf(refusal);
    return statusOf(member, quotaBytes);
  });
  server.unary(Maintenance.MoveLeader, async ({ targetId }) => {
    const refusal = await member.moveLeader(targetId as MemberId);
    if (refusal !== null) throw grpcErrorOf(refusal);
    // Without a header, as in etcd.
    return MoveLeaderResponse.create();
  });
}

/** The disk's, in its own words, as by etcd: the store has stayed as it was. A broken invariant is no reason to go on. */
function throwReason(error: unknown): never {
  if (error instanceof AssertionError) throw error;
  throw new GrpcError(StatusCode.UNKNOWN, error instanceof Error ? error.message : String(error));
}

function statusOf(member: ServedMember, quotaBytes: number | null): StatusResponse {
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
