/** Compares the members' health endpoints, on which a kubelet acts, with what their clients get. */
import { namedPrng } from "../../../base/named-prng.ts";
import type { Clock } from "../../../env/clock.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { clientOf } from "../../cluster/client.ts";
import type { Cluster, ClusterMember, LaunchedCluster } from "../../cluster/cluster.ts";
import { readSection } from "../../cluster/metadata/read.ts";
import { votersOf } from "../../faults/members/learners.ts";
import type { HttpResponse } from "../../host/member-http.ts";
import { isRefusedCall, isUnimplementedCall } from "../../load/outcomes.ts";
import { classifyError, isLoginRefused } from "../../model/etcd-errors.ts";
import type { HealthExcuse, HealthMismatch } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";
import type { Journal } from "../journal.ts";
import { whyUnlisted } from "./metadata.ts";
import { recoveryMsOf } from "./recovery.ts";

/** A kubelet's default timeout. The read gets the same, so that slowness alone fails both or neither. */
const TIMEOUT_MS = 1000;
const POLL_MS = 250;
const REASON_MAX_CHARACTERS = 200;

interface HealthContext {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly cluster: Cluster;
  readonly journal: Journal;
  readonly signal: AbortSignal;
}

/** The requests to one member. */
export interface HealthQueries {
  readonly member: string;
  readonly path: string;
  /** Rejects if no response arrives. */
  health(): Promise<HttpResponse>;
  /** Resolves with the error of a linearizable read, or with null. */
  read(): Promise<Error | null>;
  /** Resolves with null if the alarms cannot be listed. */
  hasAlarm(): Promise<boolean | null>;
}

/** Null if the endpoint agrees with the read. */
type ProbeResult = HealthMismatch | HealthExcuse | null;

interface Waiting {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Probes each running voter that has a health endpoint, and records the result unless the run is interrupted. */
export async function verifyHealth(context: HealthContext): Promise<void> {
  const { plan, registry, cluster, journal, signal } = context;
  if (cluster.launched === null || signal.aborted) return;
  // The endpoint of etcd 3.4 makes a write, and is right to fail on a member that serves only reads.
  const unserved = journal.events.find((event) => event.kind === "converged")?.unserved ?? {};
  const all = [...(cluster.launched.roles?.values() ?? [cluster.launched])].flatMap((role) =>
    votersOf(role)
      .filter(({ name, pid }) => pid !== null && unserved[name] !== "writes")
      .flatMap((member) => queriesOf(role, member, context) ?? []),
  );
  if (all.length === 0) return;
  const startNs = journal.nowNs();
  const waiting = { clock: nodeClock, timeoutMs: recoveryMsOf(plan, registry), signal };
  const results = await Promise.all(all.map((queries) => probeHealth(queries, waiting)));
  if (signal.aborted) return;
  const members = all.map(({ member }) => member);
  const mismatches = results.filter((result) => result !== null && "reason" in result);
  const excused = results.filter((result) => result !== null && "excuse" in result);
  journal.record({ atNs: journal.nowNs(), kind: "health-probed", startNs, members, mismatches, excused });
}

/** Resolves as soon as the endpoint agrees with a read or is excused, or with the last mismatch at the timeout. */
export async function probeHealth(queries: HealthQueries, waiting: Waiting): Promise<ProbeResult> {
  let last = await attempt(queries);
  const isSettled = (): boolean => last === null || "excuse" in last;
  if (isSettled()) return last;
  const retry = async (): Promise<boolean> => {
    last = await attempt(queries);
    return isSettled();
  };
  await pollUntil(retry, { ...waiting, intervalMs: POLL_MS });
  return last;
}

async function attempt(queries: HealthQueries): Promise<ProbeResult> {
  const { member, health, read } = queries;
  const [response, readError] = await Promise.all([health().catch((error: Error) => error), read()]);
  // The endpoint has no login, so it cannot know that the store refuses one.
  if (readError !== null && isLoginRefused(readError.message)) return { member, excuse: "login" };
  const mismatch = mismatchOf(queries, response, readError);
  // An alarm of any member makes every member report itself unhealthy, although NOSPACE leaves the reads working. It
  // does not explain an endpoint that is missing or silent.
  if (mismatch === null || response instanceof Error || response.status < 500) return mismatch;
  const hasAlarm = await queries.hasAlarm();
  if (hasAlarm === null) return { ...mismatch, isAlarmUnknown: true };
  return hasAlarm ? { member, excuse: "alarm" } : mismatch;
}

function mismatchOf(
  { member, path }: HealthQueries,
  response: HttpResponse | Error,
  readError: Error | null,
): HealthMismatch | null {
  // A kubelet reads only the status.
  const isHealthy = !(response instanceof Error) && response.status >= 200 && response.status < 400;
  if (isHealthy === (readError === null)) return null;
  const mismatch = (text: string, hasTimedOut: boolean): HealthMismatch => {
    return {
      member,
      path,
      isHealthy,
      reason: text.replace(/\s+/g, " ").trim().slice(0, REASON_MAX_CHARACTERS),
      hasTimedOut,
    };
  };
  if (readError !== null) return mismatch(readError.message, !isRefusedCall(readError));
  if (response instanceof Error) return mismatch(response.message, !("code" in response));
  // etcd gives up on its own request with 503, and in 3.4 does not say why.
  const body = response.body.toString();
  const mayBeTimeout = response.status === 503 && (!body.includes('"reason"') || classifyError(body) === "timeout");
  return mismatch(`HTTP ${response.status} ${body}`, mayBeTimeout);
}

function queriesOf(role: LaunchedCluster, member: ClusterMember, context: HealthContext): HealthQueries | null {
  const { name } = member;
  const endpoint = role.healthEndpoint?.(name) ?? null;
  if (endpoint === null) return null;
  return {
    member: name,
    path: endpoint.path,
    health: () => endpoint.request(TIMEOUT_MS),
    async read() {
      let failure: Error | null = null;
      await role.servesLinearizable(name, TIMEOUT_MS, (error) => {
        failure = error;
      });
      return failure;
    },
    hasAlarm: () => hasAlarm(role, member, context),
  };
}

async function hasAlarm(role: LaunchedCluster, member: ClusterMember, context: HealthContext): Promise<boolean | null> {
  const { plan, registry, signal } = context;
  if (whyUnlisted("alarms", plan) !== null) return false;
  const settings = { tls: role.tls, prng: namedPrng(plan.seed, "health"), user: role.logins?.operator, pinned: true };
  const client = clientOf([member.directClientEndpoint], settings);
  try {
    // This includes a login, which can take far longer than a kubelet waits.
    return (await readSection(client, "alarms", { timeoutMs: recoveryMsOf(plan, registry), signal })).size > 0;
  } catch (error) {
    return isUnimplementedCall(error) ? false : null;
  } finally {
    client.close();
  }
}
