/** Maintenance.Downgrade: the cluster's version goes down by one, so that members of that release may take its data over (2.11). */
import type { GrpcServer } from "../../grpc/server.ts";
import { DowngradeAction, type DowngradeRequest, DowngradeResponse } from "../../proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { grpcErrorOf, type ServedMember, type ServedRequests } from "./backend-interfaces.ts";
import { CLUSTER_VERSION, DOWNGRADE_VERSION, minorOf } from "./version.ts";

export function serveDowngrade(server: GrpcServer, member: ServedMember, requests: ServedRequests): void {
  server.unary(Maintenance.Downgrade, async (request) => {
    const { downgradeTarget, revision } = member.status;
    const refusal = whyRefused(request, downgradeTarget) ?? (await carryOut(request, requests));
    if (refusal !== null) throw grpcErrorOf(refusal);
    // As it was when it was asked: the members follow.
    const version = minorOf(downgradeTarget ?? CLUSTER_VERSION);
    return DowngradeResponse.create({ header: member.makeHeader(revision), version });
  });
}

function whyRefused({ action, version }: DowngradeRequest, target: string | null): EtcdError | null {
  if (action === DowngradeAction.CANCEL) return target === null ? ETCD_ERRORS.noDowngrade : null;
  const asked = /^v?(\d+\.\d+)(\.\d+)?$/.exec(version)?.[1];
  if (asked === undefined) return ETCD_ERRORS.wrongDowngradeFormat;
  if (asked !== minorOf(DOWNGRADE_VERSION)) return ETCD_ERRORS.invalidDowngrade;
  return target === null ? null : ETCD_ERRORS.downgradeInProgress;
}

async function carryOut({ action }: DowngradeRequest, requests: ServedRequests): Promise<EtcdError | null> {
  if (action === DowngradeAction.VALIDATE) return null;
  return await requests.setDowngrade(action === DowngradeAction.ENABLE ? DOWNGRADE_VERSION : null);
}
