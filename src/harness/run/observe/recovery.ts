/** Decides how long a plan's cluster may take to recover from a fault, and verifies that it did. */

import { setTimeout as delay } from "node:timers/promises";
import { isTooManyRequests } from "../../../client/errors.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { EXPIRIES_PER_SECOND } from "../../checks/lease.ts";
import { RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { mayBeSilent } from "../../load/account/shapes.ts";
import { WORKLOAD_KINDS } from "../../load/catalogue.ts";
import type { LoadDriver } from "../../load/driver.ts";
import { Keys } from "../../load/keys.ts";
import { lacksSpace } from "../../load/outcomes.ts";
import type { ProbeResult, ProbeSettings } from "../../load/recovery/probe.ts";
import { isOfLoad, MIX, type RecoveryFailure, type ShapeTotal, WATCH_STREAM, WATCHERS } from "../../model/account.ts";
import { lastEffectNs } from "../../model/fault-spans.ts";
import { formatRoughDuration } from "../../model/format.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import { isExternal, type Plan } from "../../model/plan.ts";
import { mayReachQuota, quotaBytesOf } from "../../model/quota.ts";
import type { Registry } from "../../registry.ts";
import type { Journal } from "../journal.ts";
import { launchedSettings } from "../launch/extra-targets.ts";
import { type DegradationContext, measureDegradation } from "./degradation.ts";
import { failedReadsOfMix } from "./failed-reads.ts";
import { lastWrites } from "./written-keys.ts";

const RECOVERY_TIMEOUT_MIN_MS = 20_000;
/** The plan's deadline may be meant to provoke timeouts, and the probe sends many requests at once. */
const PROBE_DEADLINE_MIN_MS = 2000;
/** The interval at which what the members owe is checked, and progress is requested. */
const OUTSTANDING_POLL_MS = 100;
/** The number of the load's keys that are written again, and the same for a trial or an external cluster. */
const PROBED_KEYS = 64;
const PROBED_KEYS_FEW = 8;
const SCRAPE_TIMEOUT_MS = 5000;

/** The election timeout that the members are launched with, or etcd's default for an external cluster. */
export function electionTimeoutMsOf(plan: Plan, registry: Registry): number {
  return launchedSettings(plan, registry).electionTimeoutMs;
}

/** How long each step after the load waits for the cluster to recover. */
export function recoveryMsOf(plan: Plan, registry: Registry): number {
  return Math.max(RECOVERY_TIMEOUT_MIN_MS, RECOVERY_ELECTIONS * electionTimeoutMsOf(plan, registry));
}

/** Waits until TCP has retransmitted the packets that faults have dropped. The recovery time begins only then. */
export async function awaitRetransmissions({ journal, signal }: RecoveryContext): Promise<void> {
  const waitNs = (lastEffectNs(journal.events) ?? 0) - journal.nowNs();
  if (waitNs <= 0 || signal.aborted) return;
  journal.note(`waiting ${formatRoughDuration(waitNs)} for TCP to retransmit the packets that were dropped`);
  await delay(waitNs / 1e6, undefined, { signal }).catch(() => undefined);
}

/**
 * Whether the members have a quota that the store may have reached, so that writes may be rejected for lack of space.
 * `peakBytes` is the largest size of a database in the measured phases, if it is known.
 */
export function hasQuota(plan: Plan, registry: Registry, peakBytes?: number): boolean {
  const { quota } = launchedSettings(plan, registry);
  const isEndMeasured = plan.phases.at(-1)?.measured !== false;
  return quota !== undefined && mayReachQuota(quotaBytesOf(quota), isEndMeasured ? peakBytes : undefined);
}

/** Which errors of the recovery probe the plan asks for. */
export function toleranceOf(plan: Plan, registry: Registry): ProbeSettings["tolerates"] {
  const isLimited = isExternal(plan.target) || launchedSettings(plan, registry).hasRateLimit;
  // The load may have filled the store up to the plan's quota. Without the alarm, the store must accept writes.
  return (error, attempt) =>
    lacksSpace(error) ? hasQuota(plan, registry) && attempt.isStoreFull() : isTooManyRequests(error) && isLimited;
}

interface RecoveryContext extends Pick<DegradationContext, "healthyPeriod"> {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly journal: Journal;
  readonly signal: AbortSignal;
  readonly isTrial?: boolean;
}

/**
 * Waits until `members` have delivered what the load's streams still expect, and resolves with whether they have. If
 * not, it records a failed recovery probe, unless the run is interrupted.
 */
export async function awaitStreams(
  context: RecoveryContext,
  driver: LoadDriver,
  members: readonly string[],
): Promise<boolean> {
  const { plan, registry, journal, signal } = context;
  const startNs = journal.nowNs();
  const outstanding = (): readonly RecoveryFailure[] =>
    driver.outstanding(startNs).filter(({ member }) => members.includes(member));
  const polling = {
    clock: nodeClock,
    intervalMs: OUTSTANDING_POLL_MS,
    timeoutMs: recoveryMsOf(plan, registry),
    signal,
  };
  const isDone = await pollUntil(() => outstanding().length === 0, polling);
  const failures = isDone ? [] : outstanding();
  if (failures.length > 0 && !signal.aborted)
    journal.record({ atNs: journal.nowNs(), kind: "recovery-probed", startNs, members, shapes: [], failures });
  return failures.length === 0;
}

/**
 * Verifies that `members` serve the load again that ended at `endedNs`: its shapes and its keys, at its former latency.
 * These requests are not in the history. Records the result, unless the run is interrupted or its load has left nothing
 * to doubt. Resolves with whether one of them may have timed out, and so may still take effect.
 */
export async function verifyRecovery(
  context: RecoveryContext & { readonly cluster: Pick<Cluster, "scrape"> },
  driver: LoadDriver,
  members: readonly string[],
  endedNs: number,
): Promise<boolean> {
  const { plan, registry, journal, signal } = context;
  const startNs = journal.nowNs();
  const result = signal.aborted ? null : await probe(context, driver, members, endedNs);
  if (result === null) return false;
  const isServing = members.length > 0 && result.failures.length === 0 && !signal.aborted;
  const measuring = { ...context, clock: nodeClock, recoveryMs: recoveryMsOf(plan, registry) };
  const latency = isServing ? await measureDegradation(measuring, driver, members) : null;
  const wasDisarmed = journal.events.some(({ kind }) => kind === "alarm-disarmed");
  const dbBytes = wasDisarmed ? await largestDatabase(context.cluster, members, signal) : undefined;
  if (!signal.aborted)
    journal.record({
      atNs: journal.nowNs(),
      kind: "recovery-probed",
      startNs,
      members,
      ...result,
      ...(dbBytes !== undefined && { dbBytes }),
      ...(latency && { latency }),
    });
  const wasLoadContinued = latency !== null && latency.continuedNs > 0;
  return result.lastErrorNs !== undefined || result.failures.length > 0 || wasLoadContinued;
}

/** The size of the largest database in bytes. Undefined unless each of the members reports its size. */
async function largestDatabase(
  cluster: Pick<Cluster, "scrape">,
  members: readonly string[],
  signal: AbortSignal,
): Promise<number | undefined> {
  const scrapes = await Promise.all(members.map((member) => cluster.scrape(member, SCRAPE_TIMEOUT_MS, signal)));
  const sizes = scrapes.flatMap((scrape) => scrape?.dbBytes ?? []);
  return sizes.length > 0 && sizes.length === members.length ? Math.max(...sizes) : undefined;
}

/** A plugin may send a shape only to see it rejected, and a compaction would take other clients' history. */
function isProbed({ workload, shape, outcomes: { ok, failed, unknown } }: ShapeTotal, plan: Plan): boolean {
  if (shape === "compaction" && ok === 0 && isExternal(plan.target)) return false;
  const isBuiltIn = workload === WATCHERS || WORKLOAD_KINDS.some(({ name }) => name === workload);
  return isBuiltIn || ok + failed + unknown > 0 || mayBeSilent(shape);
}

/** Resolves with null for a run of only the mix, without faults or errors: each of its requests has shown enough. */
async function probe(
  { plan, registry, journal, isTrial }: RecoveryContext,
  driver: LoadDriver,
  members: readonly string[],
  endedNs: number,
): Promise<ProbeResult | null> {
  const totals = driver.recorder.account.totalsBefore(endedNs).filter(isOfLoad);
  const { ok, failed, unknown } = driver.progress();
  const hadErrors = failed + unknown > 0 || totals.some(({ outcomes }) => outcomes.failed + outcomes.unknown > 0);
  const isDoubted = hadErrors || journal.events.some(({ kind }) => kind === "fault-injected");
  const isOnlyMix = totals.every(
    ({ workload, outcomes }) => workload === MIX || (workload === WATCHERS && outcomes.expected === 0),
  );
  if (!isDoubted && isOnlyMix) return null;
  const sum = (wanted: string): number =>
    totals.reduce((all, { shape, outcomes }) => all + (shape === wanted ? outcomes.ok : 0), 0);
  const requests = totals.filter(({ shape }) => shape !== WATCH_STREAM);
  const keys = isTrial || isExternal(plan.target) ? PROBED_KEYS_FEW : PROBED_KEYS;
  return await driver.probeRecovery(members, {
    shapes: [
      ...OPERATION_CLASSES.filter((name) => plan.phases.some(({ mix }) => (mix[name] ?? 0) > 0)),
      ...requests.filter((total) => isProbed(total, plan)).map(({ shape }) => shape),
    ],
    reads: failedReadsOfMix(driver.recorder.operations, new Keys(plan.keys), plan.keys.perRange),
    writes: isDoubted ? lastWrites(driver.recorder.operations, keys, driver.isKeyOfMix) : [],
    // A cluster that others use gets no burst that its plan did not ask for.
    isThorough: isDoubted && !isExternal(plan.target),
    isPaced: isExternal(plan.target),
    servedPerSecond: requests.reduce((all, { outcomes }) => all + outcomes.ok, ok) / (endedNs / 1e9),
    // Whole streaks cost more CPU time than most trials' load, and the many trials of a series add up to as much.
    isBrief: isTrial,
    deadlineMs: Math.max(plan.clients.deadlineMs, PROBE_DEADLINE_MIN_MS),
    timeoutMs: recoveryMsOf(plan, registry),
    expiryBacklogMs: Math.ceil((Math.max(0, sum("lease-grant") - sum("lease-revoke")) / EXPIRIES_PER_SECOND) * 1000),
    tolerates: toleranceOf(plan, registry),
  });
}
