/** Drives a plan's load and faults against a running cluster. */

import { assert } from "../../../base/assert.ts";
import type { Prng } from "../../../base/prng.ts";
import { sum } from "../../../base/sum.ts";
import { parseEndpoint } from "../../../client/endpoints.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import type { TlsOptions } from "../../../env/node/streams-tls.ts";
import type { StreamNetwork } from "../../../env/streams.ts";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { Applications } from "../../apps/cluster/applications.ts";
import type { MeasuredApp } from "../../apps/metrics/summary.ts";
import type { AppRecord } from "../../apps/model/checks.ts";
import { AppObserver } from "../../apps/run/observer.ts";
import { RESTARTED, restartsEvent } from "../../checks/restarted.ts";
import type { Cluster, ClusterMember, LaunchedCluster, SpareMember } from "../../cluster/cluster.ts";
import { initialMemberNames } from "../../cluster/cluster.ts";
import { ExternalCluster } from "../../cluster/external-cluster.ts";
import { FaultController } from "../../faults/controller.ts";
import type { LoadProgressSource } from "../../faults/impact.ts";
import type { InjectionOptions } from "../../faults/injection.ts";
import { watchLeaders } from "../../faults/members/leaders.ts";
import { isLost, QuorumWatch } from "../../faults/members/lost.ts";
import { watchSnapshots } from "../../faults/members/snapshots.ts";
import { GeneratorPriority, hostScheduler } from "../../host/priority.ts";
import { accountedAsAdmin } from "../../load/account/admin.ts";
import { LoadDriver } from "../../load/driver.ts";
import type { LoadMember } from "../../load/kind.ts";
import type { LoadOptions } from "../../load/options.ts";
import type { PhaseRun } from "../../load/phase-runner.ts";
import { saturatedPhases } from "../../load/saturation.ts";
import { timedWatchers } from "../../metrics/latest-latencies.ts";
import { LiveMeter } from "../../metrics/live.ts";
import { type PhaseGroup, phaseGroups } from "../../model/alternation.ts";
import { hasFailedPreload } from "../../model/data-set.ts";
import { deniedChecks, type RunEvent } from "../../model/events.ts";
import { formatCount, formatDuration, formatRate } from "../../model/format.ts";
import { isExternal, isIdle, type Phase, type Plan, type PlannedFault, roleOf, SNAPSHOT } from "../../model/plan.ts";
import { isRaftGroup } from "../../model/roles.ts";
import { declares, traitsOf } from "../../model/store-traits.ts";
import type { PatternThread } from "../../patterns/thread.ts";
import { requestTimeoutMsOf } from "../../plan/effective-settings.ts";
import { Availability } from "../../policy/availability.ts";
import type { Registry } from "../../registry.ts";
import { errorsText } from "../../report/text/requests.ts";
import type { Precautions } from "../external/precautions.ts";
import { epochsOf } from "../history-size.ts";
import type { Progress } from "../hooks.ts";
import type { Journal } from "../journal.ts";
import { launchedSettings } from "../launch/extra-targets.ts";
import { runAudits } from "./audits.ts";
import { watchCatchUp } from "./catch-up.ts";
import type { DegradationContext } from "./degradation.ts";
import { verifyHealth } from "./health.ts";
import { HostMeter, type HostReadings } from "./host-meter.ts";
import { hungMembers } from "./hung-members.ts";
import type { LogWatch } from "./logged-failures.ts";
import { compareMetadata } from "./metadata.ts";
import { FaultsOnDemand, type InjectedFault } from "./on-demand.ts";
import { awaitRetransmissions, awaitStreams, recoveryMsOf, verifyRecovery } from "./recovery.ts";
import { watchReplacements } from "./replacements.ts";
import { RestoreRecorder } from "./restore.ts";
import { ServerMeter, type ServerReadings } from "./server-meter.ts";
import { lateWrites, settle } from "./settle.ts";

const STATUS_INTERVAL_MS = 200;
const EPOCHS_PER_AUDIT = 2;

export interface LoadContext {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly cluster: Cluster;
  /** They are started just before the first phase. */
  readonly apps?: Applications | undefined;
  /** Absent for an external cluster, which has no applications. */
  readonly patterns?: PatternThread | undefined;
  /** Absent if the members' logs are not searched. */
  readonly logs?: LogWatch | undefined;
  /** The network used to dial each member's `clientEndpoint`. */
  readonly network: StreamNetwork;
  /** What `network` was made with, if it speaks TLS. */
  readonly tls?: TlsOptions | undefined;
  readonly prng: Prng;
  readonly journal: Journal;
  readonly signal: AbortSignal;
  readonly progress: Progress;
  /** A folder on the members' disk, used to detect disk stalls. If absent, stalls are not detected. */
  readonly diskFolder?: string | undefined;
  /** The interval between scrapes of each member's /metrics. Default: 2 s. */
  readonly scrapeEveryMs?: number;
  /** Receives every event of the load as it happens. */
  readonly onEvent?: ((event: RunEvent, cluster: Cluster) => void) | undefined;
  /** Records snapshot transfers in every plan with faults, even if none waits for one. Default: false. */
  readonly recordsSnapshots?: boolean | undefined;
  /** A CPU profile covers whole seconds of one phase, so phases do not alternate while profiles are taken. */
  readonly isProfiled?: boolean;
  /** Whether the run is one of many short ones, as in a hunt. Default: false. */
  readonly isTrial?: boolean;
  /** See `LoadLimits`. */
  readonly maxRate?: number | undefined;
  /** Takes the place of the first phase, which must be the only one, and of its faults. */
  readonly session?: ((session: Session) => Promise<void>) | undefined;
  /** Awaited before each phase, with its faults in place, and after the last, so that two loads can keep in step. */
  readonly inStep?: (() => Promise<void>) | undefined;
  /** Called once all clients are connected, before the first request. `readings` returns what is measured so far. */
  readonly opened?: (driver: LoadDriver, live: LiveMeter, readings: () => ServerReadings & HostReadings) => void;
  /** Absent unless the cluster is external. */
  readonly precautions?: Precautions | undefined;
  /** The period before the first fault, if the recorder has released it. */
  readonly healthyPeriod?: DegradationContext["healthyPeriod"];
}

/** A running cluster whose user supplies the load and decides on the faults. */
export interface Session {
  readonly cluster: LaunchedCluster;
  readonly apps: Applications | undefined;
  readonly journal: Pick<Journal, "nowNs" | "record">;
  /** Injects a fault, which stays until it is healed or the session ends. Rejects with `RunError`. */
  inject(planned: PlannedFault): Promise<InjectedFault>;
}

export interface LoadResult extends ServerReadings, HostReadings {
  readonly driver: LoadDriver;
  readonly appRecords: readonly AppRecord[];
  readonly measuredApps: readonly MeasuredApp[];
  readonly unsent: number;
  /** For how long the load generator had real-time priority. */
  readonly realTimeNs: number;
  /** The phases in which the load generator was saturated, which limits what the metrics say about the store. */
  readonly saturated: ReturnType<typeof saturatedPhases>;
}

/**
 * Runs the load and faults phase by phase. Then, unless interrupted, waits for members to converge and watchers to
 * catch up, and makes the final reads. The returned driver is closed; only its records remain usable.
 */
export function runLoad(context: LoadContext): Promise<LoadResult> {
  const signal = AbortSignal.any([context.signal, context.journal.endedEarly]);
  return driveLoad({ ...context, signal, storeLost: new AbortController() });
}

interface Driving extends LoadContext {
  /** Aborted after the last phase if a crash has cost the store its quorum. */
  readonly storeLost: AbortController;
}

function lastStepsSignal({ signal, storeLost }: Driving): AbortSignal {
  return AbortSignal.any([signal, storeLost.signal]);
}

/** The callbacks with which the load ends the run, and what ends the waits of its workloads. */
function endingsOf(context: Driving): Pick<LoadOptions, "onLimit" | "onShortfall" | "workloadSignal" | "isLost"> {
  const { journal, cluster } = context;
  return {
    workloadSignal: lastStepsSignal(context),
    isLost: (member) => cluster.launched !== null && isLost(cluster.launched, member),
    // The caller of the recorder must return first, since it may be in the middle of a request.
    onLimit: (limit) => queueMicrotask(() => journal.endEarly("limit", `the history reached its limit of ${limit}`)),
    onShortfall: (reason) => journal.endEarly("limit", reason),
  };
}

async function driveLoad(context: Driving): Promise<LoadResult> {
  const { plan, cluster, prng, signal, journal, maxRate } = context;
  journal.startLoad();
  const { originMs, nowNs } = journal;
  const meter = new ServerMeter({ cluster, clock: nodeClock, nowNs, scrapeEveryMs: context.scrapeEveryMs });
  const live = new LiveMeter();
  const availability = new Availability(initialMemberNames(cluster));
  const record = (event: RunEvent): void => {
    journal.record(event);
    meter.happened(event);
    live.happened(event);
    availability.advance(event);
    context.onEvent?.(event, cluster);
    driver?.roster.onEvent(event);
    controller?.onEvent(event);
  };
  let driver: LoadDriver | null = null;
  const restores = new RestoreRecorder({ driver: () => driver as LoadDriver, apps: () => observer, context, record });
  const controller = controllerOf(context, {
    ...adminOptionsOf(context, () => driver),
    ...writeProgressOf(() => driver),
    nowNs,
    record,
    onset: meter,
    restoreListener: restores,
    isLoadIdle: () => live.isIdle(plan.phases, nowNs()),
    recordCustom: (...entry) => driver?.recordCustom(...entry),
    putLarge: (members) => driver?.putLarge(members) ?? false,
  });
  const watchingEnd = new AbortController();
  const watching = watchMembers(context, availability, record, restores.hasLostCluster, watchingEnd.signal);
  const runs: PhaseRun[] = [];
  const host = new HostMeter(context);
  let display: NodeJS.Timeout | undefined;
  const observer = observerOf(context);
  try {
    driver = await LoadDriver.open({
      members: cluster.members.map(loadMember),
      spares: cluster.launched?.spares.map(loadMember) ?? [],
      plan,
      ...traitsOf(plan.target),
      workloads: context.registry.workloads,
      network: context.network,
      tls: context.tls,
      logins: cluster.logins,
      writeBudget: context.precautions?.guard?.budget,
      rootPrefix: context.precautions?.rootPrefix,
      maxRate,
      clock: nodeClock,
      originMs,
      prng: prng.fork(),
      signal,
      onEvent: record,
      ...endingsOf(context),
      leader: async () => (await cluster.leader())?.member ?? null,
    });
    const opened = driver;
    context.opened?.(opened, live, () => ({ ...meter.readings(), ...host.readings(opened.workerStalls) }));
    if (plan.keys.preload === true) await preload(context, opened, live);
    display = setInterval(() => showProgress(opened, live, context), STATUS_INTERVAL_MS);
    const realTimeNs = await runPhases(context, opened, controller, observer, availability, runs);
    await finishWorkloads(context, driver, watchingEnd.signal);
    await context.precautions?.finish();
    const ofApps = await afterLoad(context, driver, observer, runs);
    const hostReadings = await host.finish(driver.workerStalls);
    const ofRuns = { unsent: sum(runs.map(({ unsent }) => unsent)), saturated: saturatedPhases(plan.phases, runs) };
    return { driver, ...(await readOut(context, meter)), ...hostReadings, ...ofApps, ...ofRuns, realTimeNs };
  } finally {
    clearInterval(display);
    watchingEnd.abort();
    await observer?.close();
    await host.stop();
    await Promise.all([meter.stop(), watching]);
    driver?.close();
    context.progress.end();
  }
}

/** The last steps of the workloads and the applications wait for the store, so they end if a crash has stopped it. */
async function finishWorkloads({ cluster, storeLost }: Driving, driver: LoadDriver, ended: AbortSignal): Promise<void> {
  if (cluster.launched !== null) {
    const quorum = new QuorumWatch(cluster.launched);
    quorum.signal.addEventListener("abort", () => storeLost.abort());
    ended.addEventListener("abort", () => quorum.stop());
  }
  await driver.finish();
}

function observerOf(context: Driving): AppObserver | undefined {
  const { apps, patterns, prng } = context;
  if (apps === undefined) return undefined;
  assert(patterns !== undefined, "applications run beside a launched cluster");
  return new AppObserver({ ...context, apps, patterns, prng: prng.fork(), signal: lastStepsSignal(context) });
}

/** Takes the last readings, and records the restarts that they show if the plan checks for them. */
async function readOut({ plan, journal }: LoadContext, meter: ServerMeter): Promise<ServerReadings> {
  const readings = await meter.stop();
  if (plan.checks.includes(RESTARTED.name)) journal.record(restartsEvent(meter.restarts(), journal.nowNs()));
  return readings;
}

/** The faults are set up before the driver exists. */
function writeProgressOf(
  driver: () => LoadDriver | null,
): Pick<LoadProgressSource, "acknowledgedWrites" | "unservedWrites"> {
  return {
    acknowledgedWrites: () => driver()?.recorder.acknowledgedWrites ?? 0,
    unservedWrites: () => driver()?.recorder.unservedWrites ?? { failed: 0, waitingSinceNs: Infinity },
  };
}

function requestDumps({ cluster, journal, logs }: LoadContext, { recorder }: LoadDriver): void {
  const members = cluster.members.map(({ name }) => name);
  for (const member of hungMembers(members, journal.events, recorder.lists().locks))
    if (cluster.launched?.dumpAtStop?.(member)) logs?.expectDump(member);
}

/** Records leaders, snapshot transfers and members that have caught up or been replaced, until `signal` aborts. */
async function watchMembers(
  { plan, cluster, journal: { nowNs }, recordsSnapshots, maxRate }: LoadContext,
  availability: Availability,
  record: (event: RunEvent) => void,
  isReplaced: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const awaitsSnapshot = plan.faults.some(
    ({ after, until }) => after === SNAPSHOT || until === SNAPSHOT || recordsSnapshots === true,
  );
  // Only Raft has an applied index. In another store, a member is back once it has the others' revision.
  const role = roleOf(plan.target);
  const usesRevisions = role?.mayLose !== undefined && !isRaftGroup(role);
  const positions = usesRevisions ? { appliedIndexes: () => cluster.revisions() } : cluster;
  const mayBeReplaced = cluster instanceof ExternalCluster && !declares(plan.target, "backend-member-ids");
  await Promise.all([
    mayBeReplaced && watchReplacements({ cluster, nowNs, record }, signal),
    watchLeaders({ cluster, nowNs, record, isReplaced, isSparing: maxRate !== undefined, signal }),
    watchCatchUp({ cluster: positions, availability, record, clock: nodeClock, nowNs }, signal),
    awaitsSnapshot && cluster.launched !== null && watchSnapshots({ cluster: cluster.launched, nowNs, record, signal }),
  ]);
}

/** Creates the plan's keys with a progress line, and keeps those writes out of the live metrics. */
async function preload(context: LoadContext, driver: LoadDriver, live: LiveMeter): Promise<void> {
  const { plan, progress } = context;
  const { count } = plan.keys;
  const display = setInterval(() => {
    const { ok, perSecond } = driver.progress();
    if (ok > 0)
      progress.status(
        `preload: ${formatCount(Math.min(ok, count))} of ${formatCount(count)} keys, ${formatRate(perSecond)}`,
      );
  }, STATUS_INTERVAL_MS);
  await driver.preload(isExternal(plan.target)).finally(() => clearInterval(display));
  live.skip(driver.recorder.operations);
}

/** Audits the cluster from now on if the run is checked in epochs. Returns the function that ends that. */
function startAudits(context: LoadContext, driver: LoadDriver, availability: Availability): () => Promise<void> {
  const { plan, registry, cluster, journal } = context;
  const epochs = epochsOf(plan, registry);
  if (epochs === null) return async () => {};
  const { record, nowNs } = journal;
  const ended = new AbortController();
  const signal = AbortSignal.any([context.signal, ended.signal]);
  const options = {
    everyMs: EPOCHS_PER_AUDIT * epochs.everyMs,
    cluster: plan.checks.includes("hashes") ? cluster : null,
    readBack: plan.checks.includes("linearizable") ? driver.newReadBack() : null,
    compareMetadata: (mustServe: (member: string) => boolean) =>
      compareMetadata({ ...context, signal, recorder: driver.recorder, isFinal: false }, mustServe),
    availability,
    record,
    recordCustom: driver.recordCustom,
    clock: nodeClock,
    nowNs,
  };
  const audits = runAudits(options, signal).catch((error: Error) =>
    record({ atNs: nowNs(), kind: "harness-broke", reason: `an audit failed: ${error.message}` }),
  );
  return async () => {
    ended.abort();
    await audits;
  };
}

/** Runs the phases with their faults and adds them to `runs`. Resolves with the time at real-time priority, in ns. */
async function runPhases(
  context: LoadContext,
  driver: LoadDriver,
  controller: FaultController | null,
  observer: AppObserver | undefined,
  availability: Availability,
  runs: PhaseRun[],
): Promise<number> {
  if (hasFailedPreload(context.journal.events)) return 0;
  await observer?.start();
  if (context.session !== undefined) return await runSession(context, driver, controller);
  const { plan, signal } = context;
  // With workers, this thread does not send the operation mix.
  const priority = new GeneratorPriority(nodeClock, (plan.clients.workers ?? 1) === 1 ? hostScheduler() : null);
  const endAudits = startAudits(context, driver, availability);
  try {
    for (const group of phaseGroups(plan.phases)) {
      if (signal.aborted || driver.hasCrashed) break;
      const [phase] = group;
      // A closed loop has no schedule to keep, and would take a whole core from the members.
      await priority.want(phase.loop.kind === "open" && !isIdle(phase));
      const load = async (until?: AbortSignal): Promise<void> =>
        void runs.push(...(await runGroup(driver, group, context, until)));
      const planned = plan.faults.filter((fault) => fault.phase === phase.name);
      if (controller === null) await load();
      else await controller.runPhase(phase, planned, signal, load);
    }
  } finally {
    await Promise.all([priority.stop(), endAudits()]);
  }
  return priority.realTimeNs;
}

/** Like `runPhases`, for a session. It runs in the caller's process, whose priority stays as it is. */
async function runSession(context: LoadContext, driver: LoadDriver, controller: FaultController | null): Promise<0> {
  const {
    plan,
    cluster: { launched },
    apps,
    journal,
    signal,
  } = context;
  assert(controller !== null && launched !== null, "a session has a launched cluster");
  const faults = new FaultsOnDemand(controller, signal);
  await driver.idleDuring(plan.phases[0] as Phase, async () => {
    await context.session?.({ cluster: launched, apps, journal, inject: (planned) => faults.inject(planned) });
    await faults.close();
  });
  return 0;
}

/**
 * Settles the cluster, cleans up after the workloads, examines the applications and probes recovery. Adds the final
 * reads to `runs`, and resolves with what was observed of the applications.
 */
async function afterLoad(
  context: LoadContext,
  driver: LoadDriver,
  observer: AppObserver | undefined,
  runs: PhaseRun[],
): Promise<Pick<LoadResult, "appRecords" | "measuredApps">> {
  const { plan, registry, journal, signal, progress } = context;
  await context.inStep?.();
  await awaitRetransmissions(context);
  const checks = plan.checks.filter((name) => !deniedChecks(journal.events).some(({ check }) => check === name));
  const settling = { ...context, checks, recoveryMs: recoveryMsOf(plan, registry) };
  const settled = signal.aborted ? null : await settle(settling, driver, sharesStore(plan));
  if (settled !== null) runs.push(settled.finalReads);
  const members = settled?.recovered ?? [];
  const isResponsive = (member: string): boolean => settled?.responsive.includes(member) === true;
  await compareMetadata({ ...context, recorder: driver.recorder, isFinal: true }, isResponsive);
  const areStreamsServed = await awaitStreams(context, driver, members);
  // The requests of the cleanup are not part of the load.
  const endedNs = journal.nowNs();
  if (isExternal(plan.target)) {
    // A write of unknown outcome could still take effect after the cleanup, and would leave a key behind.
    if (hasUnknownOutcome(driver)) await lateWrites(plan, progress);
    await driver.cleanUp();
  }
  driver.endWorkloads(plan.faults.length > 0 ? timedWatchers(plan) : 0);
  const appRecords = hasFailedPreload(journal.events) ? [] : ((await observer?.finish()) ?? []);
  // The probe comes last, because its writes could refresh a stale cache in a member or an application.
  const isProbed = areStreamsServed && !hasFailedPreload(journal.events);
  const hadErrors = isProbed && (await verifyRecovery(context, driver, members, endedNs));
  if (isExternal(plan.target) && hadErrors) await lateWrites(plan, progress);
  await verifyHealth(context);
  requestDumps(context, driver);
  return { appRecords, measuredApps: observer?.measured ?? [] };
}

async function runGroup(
  driver: LoadDriver,
  group: PhaseGroup,
  context: LoadContext,
  until: AbortSignal | undefined,
): Promise<readonly PhaseRun[]> {
  await context.inStep?.();
  if (group.length > 1 && context.isProfiled !== true) return await driver.alternate(group);
  const runs: PhaseRun[] = [];
  for (const phase of group)
    if (!context.signal.aborted && !driver.hasCrashed) runs.push(await driver.runPhase(phase, until));
  return runs;
}

/** Whether any request has an unknown outcome. True after the first epoch, whose records are no longer in memory. */
function hasUnknownOutcome(driver: LoadDriver): boolean {
  const { operations, reserved, epochStartNs } = driver.recorder;
  if (epochStartNs > 0) return true;
  for (let row = 0; row < operations.length; row++) if (operations.isUnknown(row)) return true;
  return reserved.some(({ record }) => record?.outcome.kind === "unknown");
}

function loadMember({
  name,
  clientEndpoint,
  directClientEndpoint: metricsUrl,
}: ClusterMember | SpareMember): LoadMember {
  const { address, secure } = parseEndpoint(clientEndpoint);
  return { name, address, scheme: secure ? "https" : "http", metricsUrl };
}

/** Creates the fault controller. Returns null for a cluster that cannot have faults: see `Cluster.launched`. */
function controllerOf(
  { plan, registry, apps, cluster: { launched } }: LoadContext,
  load: Omit<InjectionOptions, "kinds" | "cluster" | "toxiproxy" | "seed">,
): FaultController | null {
  if (launched === null) return null;
  const toxiproxy = new ToxiproxyClient(launched.proxyUrl, launched.proxyToken);
  const { seed, topology, proxy } = plan;
  return new FaultController({
    kinds: registry.faults,
    cluster: launched,
    apps,
    toxiproxy,
    proxy,
    seed,
    topology,
    ...load,
  });
}

/** What the faults need to give their administrative requests a verdict, and to count them in the load's account. */
function adminOptionsOf(
  { plan, registry, journal }: LoadContext,
  driverOf: () => LoadDriver | null,
): Pick<InjectionOptions, "storeSettings" | "accountFor"> {
  const storeSettings = launchedSettings(plan, registry);
  const timing = { clock: nodeClock, nowNs: () => journal.nowNs(), deadlineMs: requestTimeoutMsOf(storeSettings) };
  return {
    storeSettings,
    accountFor(member) {
      const account = driverOf()?.recorder.account;
      return account && accountedAsAdmin(member, { ...timing, account });
    },
  };
}

/** Whether other clients may be writing to the store during the run. */
export function sharesStore(plan: Plan): boolean {
  return isExternal(plan.target) || plan.apps !== undefined;
}

/** The line is cut at the width of the terminal, so the errors come early and the other totals last. */
function showProgress(driver: LoadDriver, live: LiveMeter, { plan, progress, journal }: LoadContext): void {
  live.update(driver.recorder.operations, journal.nowNs());
  const { phase, elapsedMs, durationMs, perSecond, ok, inFlight } = driver.progress();
  if (phase === null) return;
  const seconds = `${(elapsedMs / 1000).toFixed(0)}/${(durationMs / 1000).toFixed(0)} s`;
  const errors = live.errors === 0 ? "" : `, ${errorsText(live.errors, live.timeouts)}`;
  const faults = live.faults.size === 0 ? "" : ` [${[...live.faults].join(", ")}]`;
  const latency = live.recent && `, p50 ${formatDuration(live.recent.p50Ns)}, p99 ${formatDuration(live.recent.p99Ns)}`;
  const load = `: ${formatRate(perSecond)}${errors}${latency ?? ""}, ${formatCount(ok)} ok, ${formatCount(inFlight)} in flight`;
  // Zeros for a plan without a load of its own would read as an outage of its applications.
  progress.status(
    `${phase} ${seconds}${faults}${plan.phases.every(isIdle) && ok + inFlight + live.errors === 0 ? "" : load}`,
  );
}
