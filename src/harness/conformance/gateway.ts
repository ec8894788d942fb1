/** The rows of `--gateway`: one that finds the JSON gateway, and a copy of each row that can go through it. */
import { GrpcError } from "../../grpc/status.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { MalformedResponse } from "../load/gateway-response.ts";
import { errorText } from "./exchange.ts";
import { RowEnded, type RowObservation } from "./result.ts";
import { groupOf, type Row, row } from "./row.ts";

const GROUP = "gateway";

const GRPC_ONLY: readonly string[] = [
  // The gateway has no path for these calls.
  "range.stream",
  "maintenance.health",
  // These send further requests on a watch stream that has already responded.
  "watch.cancel",
  "watch.chosen-id",
  "watch.progress-request",
  "delivery.progress-not-ahead",
  "delivery.progress-not-behind",
  // These would wait for seconds, and send nothing that the other rows do not.
  "lease.expiry",
  "lease.renewal",
];

/** While authentication is enabled, etcd's gateway refuses a caller whose certificate has a common name. */
const ENABLE_AUTH: readonly string[] = ["auth.login", "auth.permissions"];

/** The other rows of the group run only if this one is supported. */
export const GATEWAY_SERVED: Row = row(`${GROUP}.served`, "The client port serves the JSON gateway", {}, async (t) => {
  const request = { ...t.all, serializable: true };
  // A server that has only gRPC may refuse HTTP/1.1 in any way, even by silence. One error could be an accident.
  const first = await t.attempt(KV.Range, request);
  const response = first instanceof GrpcError ? await t.attempt(KV.Range, request) : first;
  if (response instanceof GrpcError && !(response instanceof MalformedResponse))
    throw new RowEnded("unsupported", `no JSON gateway responds, so its rows are left out: ${errorText(response)}`);
  t.check(KV.Range, request, null, response);
});

export function isGatewayRow(one: Pick<Row, "id">): boolean {
  return groupOf(one) === GROUP;
}

/** The ID of the row that a copy repeats, or else the row's own. */
export function originalId({ id }: Pick<Row, "id">): string {
  return isGatewayRow({ id }) && id !== GATEWAY_SERVED.id ? id.slice(GROUP.length + 1) : id;
}

/** Outages and secured clusters test the store rather than its API, and kube-apiserver never uses the gateway. */
export function gatewayRowsOf(rows: readonly Row[]): readonly Row[] {
  const copies = rows
    .filter(({ id, outage, security }) => outage === undefined && security === undefined && !GRPC_ONLY.includes(id))
    .map((original): Row => {
      const { kubernetes: _, ...shared } = original;
      // HashKV shared the path of Hash until a patch release of 3.5 (etcd pull requests 16464 and 16490).
      const later = original.id === "maintenance.hash-kv" ? { since: 6 } : {};
      return { ...shared, ...later, id: `${GROUP}.${original.id}`, original };
    });
  return [GATEWAY_SERVED, ...copies];
}

/** Why a copy cannot run on a cluster, or null. */
export function whyRefusedByGateway({ original }: Row, hasCertificate: boolean): string | null {
  const isRefused = hasCertificate && original !== undefined && ENABLE_AUTH.includes(original.id);
  return isRefused ? "the gateway takes no login from a caller with a certificate" : null;
}

/** Why a copy would only repeat the failure of another row, or null. A crash always counts. */
export function whyRedundant(copy: Row, observations: ReadonlyMap<Row, RowObservation>): string | null {
  if (copy.original === undefined || observations.get(copy)?.crashes !== undefined) return null;
  // A row that never ran shows nothing. On a previous build, it would otherwise excuse the new one's failures.
  const served = observations.get(GATEWAY_SERVED)?.status;
  if (served === "unsupported" || served === "wrong") return `${GATEWAY_SERVED.id} does not pass`;
  const original = observations.get(copy.original);
  const hasFailed = original !== undefined && original.status !== "supported" && original.cause !== "stopped";
  return hasFailed ? "the same row does not pass over gRPC" : null;
}
