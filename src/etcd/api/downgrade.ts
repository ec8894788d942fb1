/**
 * Maintenance.Downgrade: lowers the cluster version by one minor release, so that members of that release can use its
 * data.
 */
import type { GrpcServer } from "../../grpc/server.ts";
import { DowngradeAction, type DowngradeRequest, DowngradeResponse } from "../../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { grpcErrorOf, type MemberBackend, type RequestBackend } from "./backend-interfaces.ts";
import { CLUSTER_VERSION, DOWNGRADE_VERSION, minorOf } from "./version.ts";

export function serveDowngrade(server: GrpcServer, member: MemberBackend, requests: RequestBackend): void {
  server.unary(Maintenance.Downgrade, async (request) => {
    const { downgradeTarget, revision } = member.status;
    const error = validate(request, downgradeTarget) ?? (await execute(request, requests));
    if (error !== null) throw grpcErrorOf(error);
    // Report the version from before this request, because members apply the change asynchronously.
    const version = minorOf(downgradeTarget ?? CLUSTER_VERSION);
    return DowngradeResponse.create({ header: member.makeHeader(revision), version });
  });
}

function validate({ action, version }: DowngradeRequest, target: string | null): EtcdError | null {
  if (action === DowngradeAction.CANCEL) return target === null ? ETCD_ERRORS.noDowngrade : null;
  const requested = /^v?(\d+\.\d+)(\.\d+)?$/.exec(version)?.[1];
  if (requested === undefined) return ETCD_ERRORS.wrongDowngradeFormat;
  if (requested !== minorOf(DOWNGRADE_VERSION)) return ETCD_ERRORS.invalidDowngrade;
  return target === null ? null : ETCD_ERRORS.downgradeInProgress;
}

async function execute({ action }: DowngradeRequest, requests: RequestBackend): Promise<EtcdError | null> {
  if (action === DowngradeAction.VALIDATE) return null;
  return await requests.setDowngrade(action === DowngradeAction.ENABLE ? DOWNGRADE_VERSION : null);
}
