/** Accounts for the requests that the `api` workload sends in order to see them refused. */
import { isStaleToken } from "../../../../client/login.ts";
import { classifyError, type ErrorClass, isDenied } from "../../../model/etcd-errors.ts";
import type { LoadMember, WorkloadContext } from "../../kind.ts";
import { ApiClient, type Ending } from "./client.ts";

const PROVOKED: readonly ErrorClass[] = [
  "key-not-found",
  "lease-not-found",
  "role-not-found",
  "compacted",
  "empty-watch-range",
  "unimplemented",
  "not-leader",
];

/** A client whose requests are never cancelled, and are accounted for only by `accounted`. */
export function provokingClient(
  member: LoadMember,
  context: WorkloadContext,
  login: WorkloadContext["login"],
): ApiClient {
  return new ApiClient(member, { ...context, login, accountant: undefined, canceller: undefined, isProbe: true });
}

/**
 * Sends one request through a `provokingClient`. It has a shape of its own, so that quick refusals do not dilute the
 * error rate of ordinary requests, and the recovery probe does not repeat it.
 */
export async function accounted(
  { accountant, nowNs }: WorkloadContext,
  { member }: ApiClient,
  shape: "permission-probe" | "change-of-rights" | "edge-watch",
  send: () => Promise<Ending>,
  isExpected: (reason: string) => boolean = isProvoked,
): Promise<Ending> {
  const request = { member, shape, startNs: nowNs() };
  const ending = await send();
  if (ending.kind === "ok") accountant.record(request, "ok");
  else accountant.record(request, isExpected(ending.reason) ? "expected" : ending.kind, ending.reason);
  return ending;
}

export function isProvoked(reason: string): boolean {
  return isDenied(reason) || isStaleToken(reason) || PROVOKED.includes(classifyError(reason));
}
