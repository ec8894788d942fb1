/**
 * Warns of the members' settings that forbid the plan's own requests. A correct store refuses those, which the run
 * would report as a liveness failure.
 */
import { clientUser } from "../cluster/credentials.ts";
import { proposalBytes } from "../cluster/proposal-size.ts";
import { putRequest, txnRequest } from "../load/call-messages.ts";
import { API } from "../load/kinds/api/kind.ts";
import type { Call } from "../model/calls.ts";
import { isExternal, type Plan } from "../model/plan.ts";
import { type EffectiveSettings, effectiveSettings } from "../plan/effective-settings.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";
import { launchedSettings } from "./launch/extra-targets.ts";
import { largestValueBytes, type PlannedRequests, plannedRequests } from "./planned-requests.ts";

/** A flag that limits each request, and how much of it a request needs. */
interface RequestLimit {
  readonly flag: string;
  readonly of: (settings: EffectiveSettings) => number | undefined;
  readonly need: (call: Call, requests: PlannedRequests, plan: Plan) => number;
  /** Set if the need grows with the size of the values. */
  readonly isBytes?: true;
}

/** What etcd-ts charges for finding and loading a key, besides the key and its value. */
const LOADED_KEY_BYTES = 528;

const LIMITS: readonly RequestLimit[] = [
  { flag: "max-request-bytes", of: ({ maxRequestBytes }) => maxRequestBytes, need: writtenBytes, isBytes: true },
  { flag: "max-txn-ops", of: ({ maxTxnOps }) => maxTxnOps, need: operationsOf },
  { flag: "max-txn-read-bytes", of: ({ maxTxnReadBytes }) => maxTxnReadBytes, need: readBytes, isBytes: true },
];

/** One line for each such setting. A plan's settings do not reach a cluster that is already running. */
export function forbiddenRequestWarnings(plan: Plan, registry: Registry): readonly string[] {
  if (isExternal(plan.target)) return [];
  const settings = launchedSettings(plan, registry);
  return [
    ...limitWarnings(plan, registry, settings),
    ...connectionWarnings(plan, settings),
    ...(settings.isGatewayDisabled && settingsOf(plan, API)?.gateway === true
      ? [refusal("`api`", "enable-grpc-gateway is false", "enable the gateway, or remove `api.gateway`")]
      : []),
  ];
}

function limitWarnings(plan: Plan, registry: Registry, settings: EffectiveSettings): readonly string[] {
  // Every request of a valid plan is within the defaults.
  const changed = LIMITS.filter(({ of }) => of(settings) !== of(effectiveSettings({})));
  const planned = changed.length === 0 ? [] : plannedRequests(plan, registry);
  return changed.flatMap(({ flag, of, need, isBytes }) => {
    const limit = of(settings) ?? Infinity;
    const refused = planned
      .map((one) => ({ ...one, needed: Math.max(0, ...one.calls.map((call) => need(call, one, plan))) }))
      .filter(({ needed }) => needed > Math.max(0, limit));
    if (refused.length === 0) return [];
    const raise = `raise it to ${Math.max(...refused.map(({ needed }) => needed))} or more`;
    const mayShrink = isBytes && refused.every(({ hasPlanValues }) => hasPlanValues);
    const sources = refused.map(({ source }) => `\`${source}\``).join(", ");
    return refusal(sources, `${flag} is ${limit}`, mayShrink ? `${raise}, or lower \`keys.valueBytes\`` : raise);
  });
}

/** Watchers, workloads and the harness open further connections, so a higher limit may still be too low. */
function connectionWarnings({ clients }: Plan, { maxClientConnections = Infinity }: EffectiveSettings): string[] {
  const connections = Math.max(clients.connectionsPerMember, clients.workers ?? 1);
  if (connections <= maxClientConnections) return [];
  const remedy = `raise it well above the ${connections} connections that the mix alone opens to each member`;
  return [refusal("`clients`", `max-client-connections is ${maxClientConnections}`, remedy)];
}

function refusal(sources: string, cause: string, remedy: string): string {
  return `the members will refuse requests of ${sources}, because ${cause}: ${remedy}`;
}

/** A delete is smaller than the put of its key. */
function writtenBytes(call: Call, _: PlannedRequests, { clients: { users = 0 } }: Plan): number {
  const username = users > 0 ? clientUser(users - 1) : "";
  if (call.kind === "put") return proposalBytes({ put: putRequest(call) }, username);
  return call.kind === "txn" ? proposalBytes({ txn: txnRequest(call) }, username) : 0;
}

/** As etcd counts them: the longest of a transaction's three lists, plus what its nested transactions need. */
function operationsOf(call: Call): number {
  if (call.kind !== "txn") return 0;
  const { compare, success, failure } = call;
  const nested = Math.max(0, ...[...success, ...failure].map(operationsOf));
  return Math.max(compare.length, success.length, failure.length) + nested;
}

/** Only a transaction that reads one of the plan's values is known to load that much. */
function readBytes(call: Call, { hasPlanValues }: PlannedRequests, { keys }: Plan): number {
  const read = call.kind === "txn" && [...call.success, ...call.failure].find(({ kind }) => kind === "range");
  if (!hasPlanValues || !read || read.kind !== "range") return 0;
  return LOADED_KEY_BYTES + Buffer.byteLength(read.key) + largestValueBytes(keys);
}
