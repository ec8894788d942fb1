/**
 * Finds the members' settings that forbid the plan's own requests, for a warning before the run and for its verdict. A
 * correct store refuses those requests.
 */
import { clientUser } from "../cluster/credentials.ts";
import { proposalBytes } from "../cluster/proposal-size.ts";
import { putRequest, txnRequest } from "../load/call-messages.ts";
import { WORKLOAD_KINDS } from "../load/catalogue.ts";
import { API } from "../load/kinds/api/kind.ts";
import type { Call } from "../model/calls.ts";
import type { LimitFlag } from "../model/etcd-errors.ts";
import { isExternal, type Plan } from "../model/plan.ts";
import { type ExceededLimit, PROBE_SOURCE } from "../model/request-limits.ts";
import { type EffectiveSettings, effectiveSettings } from "../plan/effective-settings.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";
import { launchedSettings } from "./launch/extra-targets.ts";
import { largestValueBytes, type PlannedRequests, plannedRequests } from "./planned-requests.ts";

/** A flag that limits each request, and how much of it a request needs. */
interface RequestLimit {
  readonly flag: LimitFlag;
  readonly of: (settings: EffectiveSettings) => number | undefined;
  readonly need: (call: Call, requests: PlannedRequests, plan: Plan) => number;
  /** At least what any request of the recovery probe needs. */
  readonly probeNeed: number;
  /** Set if the need grows with the size of the values. */
  readonly isBytes?: true;
}

/** What etcd-ts charges for finding and loading a key, besides the key and its value. */
const LOADED_KEY_BYTES = 528;

const LIMITS: readonly RequestLimit[] = [
  {
    flag: "max-request-bytes",
    of: ({ maxRequestBytes }) => maxRequestBytes,
    need: writtenBytes,
    probeNeed: 1024,
    isBytes: true,
  },
  { flag: "max-txn-ops", of: ({ maxTxnOps }) => maxTxnOps, need: operationsOf, probeNeed: 3 },
  {
    flag: "max-txn-read-bytes",
    of: ({ maxTxnReadBytes }) => maxTxnReadBytes,
    need: readBytes,
    probeNeed: 1024,
    isBytes: true,
  },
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

/**
 * The limits under which the store may refuse requests of the run. Any request that needs a part of an unknown limit
 * may exceed it, and a plugin's requests may exceed any limit that is not the default.
 */
export function exceededLimits(plan: Plan, registry: Registry): readonly ExceededLimit[] {
  const settings = launchedSettings(plan, registry);
  const { hasUnknownLimits } = settings;
  const limits = hasUnknownLimits ? LIMITS : changedLimits(settings);
  const planned = limits.length === 0 ? [] : plannedRequests(plan, registry);
  const unpredictable = registry.workloads.filter((kind) => hasUnknownLimits || !WORKLOAD_KINDS.includes(kind));
  return limits.map((limit) => {
    const value = hasUnknownLimits ? null : (limit.of(settings) ?? null);
    const sources = [
      ...exceeding(planned, limit, value ?? 0, plan).map(({ source }) => source),
      ...unpredictable.map(({ name }) => name),
      ...(value === null || value < limit.probeNeed ? [PROBE_SOURCE] : []),
    ];
    return { flag: limit.flag, value, sources };
  });
}

/** Every request of a valid plan is within the defaults. */
function changedLimits(settings: EffectiveSettings): readonly RequestLimit[] {
  return LIMITS.filter(({ of }) => of(settings) !== of(effectiveSettings({})));
}

function exceeding(planned: readonly PlannedRequests[], { need }: RequestLimit, value: number, plan: Plan) {
  return planned
    .map((one) => ({ ...one, needed: Math.max(0, ...one.calls.map((call) => need(call, one, plan))) }))
    .filter(({ needed }) => needed > Math.max(0, value));
}

function limitWarnings(plan: Plan, registry: Registry, settings: EffectiveSettings): readonly string[] {
  const changed = changedLimits(settings);
  const planned = changed.length === 0 ? [] : plannedRequests(plan, registry);
  return changed.flatMap((one) => {
    const { flag, of, isBytes } = one;
    const limit = of(settings) ?? Infinity;
    const refused = exceeding(planned, one, limit, plan);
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
