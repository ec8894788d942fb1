/** Builds a run's history header and its samples.json. */

import { failoversOf } from "../../apps/metrics/locks.ts";
import { summarizeApps } from "../../apps/run/summaries.ts";
import { disruptionsOf } from "../../checks/liveness/disruptions.ts";
import { RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import { Stalls } from "../../checks/liveness/stalls.ts";
import { initialMemberNames } from "../../cluster/cluster.ts";
import type { LoadDriver } from "../../load/driver.ts";
import { LEASES } from "../../load/kinds/leases/kind.ts";
import { hasHealthyInterval } from "../../metrics/healthy.ts";
import { plannedIntervalNames } from "../../metrics/known.ts";
import { withSaturationCauses } from "../../metrics/limits.ts";
import { DELAY_REVISION, LATENCY_REVISION } from "../../metrics/method.ts";
import { hasOpenLoopInterval } from "../../metrics/open-loop.ts";
import { placesOf, plannedMembers } from "../../metrics/places.ts";
import { hasCompleteWatchers } from "../../metrics/received-events.ts";
import type { SamplesSettings } from "../../metrics/run-tallies.ts";
import { samplesOf } from "../../metrics/samples.ts";
import type { RunFacts } from "../../metrics/summaries.ts";
import { percentilesIn, readThresholds } from "../../metrics/thresholds.ts";
import { warmingQualifiers } from "../../metrics/warm-up.ts";
import { keysPerRange } from "../../model/data-set.ts";
import { type HistoryHeader, sharesEvents } from "../../model/history.ts";
import { isContention } from "../../model/host-stalls.ts";
import { type Plan, roleOf } from "../../model/plan.ts";
import { hasProxyContainer, plannedPath } from "../../model/proxies.ts";
import { withQualifiers } from "../../model/qualifiers.ts";
import { isRaftGroup } from "../../model/roles.ts";
import type { Environment, Samples } from "../../model/samples.ts";
import type { ServerSamples } from "../../model/server.ts";
import { traitsField, traitsOf } from "../../model/store-traits.ts";
import { longestRttMs, rttMsBetween } from "../../model/topology.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import type { Journal } from "../journal.ts";
import type { SystemUnderTest } from "../launch/launch.ts";
import type { HostReadings } from "../observe/host-meter.ts";
import { type LoadResult, sharesStore } from "../observe/load.ts";
import { electionTimeoutMsOf } from "../observe/recovery.ts";
import { outsideRestartsOf } from "./outside-restarts.ts";

export interface Recorded {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly command: string;
  readonly version: string;
  readonly label?: string | undefined;
  readonly profile?: boolean | undefined;
  readonly subject: SystemUnderTest;
  readonly load: LoadResult;
  readonly journal: Journal;
}

export function headerOf(
  run: string,
  plan: Plan,
  registry: Registry,
  driver: LoadDriver,
  { cluster }: SystemUnderTest,
): HistoryHeader {
  const hasUnrecordedWrites = registry.workloads.some(
    (kind) => !kind.recordsAllWrites && settingsOf(plan, kind) !== null,
  );
  const watchers = plan.clients.watchersPerMember * plan.members;
  const needsCompactRecords = registry.workloads.some(
    (kind) => settingsOf(plan, kind) !== null && kind.needsCompactRecords?.(plan),
  );
  return {
    type: "history",
    version: needsCompactRecords || sharesEvents(watchers) ? 3 : 1,
    run,
    members: initialMemberNames(cluster),
    initialRevision: driver.initialRevision,
    watchers,
    watchEventsLost: 0,
    ...(sharesStore(plan) || hasUnrecordedWrites ? { exclusive: false } : {}),
    ...traitsField(traitsOf(plan.target)),
  };
}

/** Describes the host and the cluster. `saturated` is known only after the load. */
export function environmentOf(
  { subject, version, label, profile }: Pick<Recorded, "subject" | "version" | "label" | "profile">,
  saturated: LoadResult["saturated"] = [],
): Environment {
  const { cluster, machine, build, otherBuilds = [], buildName, roundTrips } = subject;
  return {
    ...withQualifiers(machine, profile === true ? [...saturated, { kind: "profiled" }] : saturated),
    faultlineVersion: version,
    target: subject.description,
    build,
    ...(otherBuilds.length > 0 && { otherBuilds }),
    ...(buildName === undefined ? {} : { buildName }),
    ...(label === undefined ? {} : { label }),
    proxy: cluster.proxyVersion,
    path: plannedPath(subject.plan),
    ...(hasProxyContainer(subject.plan) && { hasProxyContainer: true }),
    ...(roundTrips && { roundTrips }),
    latencyRevision: LATENCY_REVISION,
    delayRevision: DELAY_REVISION,
  };
}

export function samplesSettingsOf(plan: Plan): SamplesSettings {
  return {
    phases: plan.phases,
    keysPerRange: keysPerRange(plan.keys),
    members: plannedMembers(plan),
    siteRttMs: longestRttMs(plan.topology),
    ...(formsQuorum(plan) && { minRttMsBetween: (one, other) => minRttMsBetween(plan, one, other) }),
    watcherCount: plan.clients.watchersPerMember * plan.members,
    watchedMembers: hasCompleteWatchers(plan) ? plannedMembers(plan) : [],
    placesOf: (member) => placesOf(plan, member),
    hasHealthyInterval: hasHealthyInterval(plan),
    hasOpenLoopInterval: hasOpenLoopInterval(plan),
    hasAbandonedTtl: settingsOf(plan, LEASES)?.abandonedTtlSeconds !== undefined,
    // A test's thresholds can name any interval.
    ...(!plan.isOfTest && { plannedIntervals: plannedIntervalNames(plan) }),
    percentiles: percentilesIn(readThresholds(plan).thresholds),
  };
}

/** A proxy, or a store on a shared database, asks none of the other processes that serve clients. */
function formsQuorum({ target }: Plan): boolean {
  const role = roleOf(target);
  return role === undefined || isRaftGroup(role);
}

/** Shopify's Toxiproxy rounds a round trip to whole milliseconds. */
function minRttMsBetween(plan: Plan, one: string, other: string): number {
  const rttMs = plan.topology === undefined ? 0 : rttMsBetween(plan.topology, one, other);
  return plannedPath(plan) === "toxiproxy" ? Math.round(rttMs) : rttMs;
}

/** What a run's metrics need besides its history, as plain data. */
export interface Measurements
  extends Omit<HostReadings, "hiddenCpuLimit" | "cpuWithheld">,
    Omit<RunFacts, keyof HostReadings>,
    Pick<Samples, "outsideRestarts"> {
  readonly server: ServerSamples;
  readonly realTimeNs: number;
}

export function measurementsOf(
  run: string,
  recorded: Omit<Recorded, "load"> & { readonly load: Omit<LoadResult, "driver" | "appRecords" | "measuredApps"> },
): Measurements {
  const { plan, registry, command, subject, load, journal } = recorded;
  const { unsent, cpu, server, starvation, cpuSaturation, hiddenCpuLimit, realTimeNs } = load;
  const { events } = journal;
  const electionTimeoutNs = electionTimeoutMsOf(plan, registry) * 1e6;
  const recoveryNs = RECOVERY_ELECTIONS * electionTimeoutNs;
  const members = initialMemberNames(subject.cluster);
  // Members with a CPU limit of their own may be slow because of that, whatever the host withholds.
  const throttled = plan.resources.cpus === null ? load.cpuWithheld : [];
  return {
    run,
    command,
    startedAt: journal.startedAt.toISOString(),
    durationNs: journal.nowNs(),
    environment: {
      ...environmentOf(recorded, load.saturated),
      ...(hiddenCpuLimit !== undefined && { hiddenCpuLimit }),
    },
    events,
    electionTimeoutNs,
    disrupted: disruptionsOf(events, members, plan.faults, recoveryNs).spans.spans,
    stalled: new Stalls(starvation, recoveryNs).all.spans,
    throttled,
    unsent,
    cpu,
    server,
    ...outsideRestartsOf(plan, server),
    starvation,
    cpuSaturation,
    realTimeNs,
  };
}

/** Completes what `summarize` computes from the history, whole or in segments. */
export function samplesWith(measurements: Measurements, summarize: (facts: RunFacts) => Samples): Samples {
  const { starvation, cpuSaturation, realTimeNs, outsideRestarts } = measurements;
  const samples = withSaturationCauses(summarize(measurements));
  const environment = withQualifiers(samples.environment, warmingQualifiers(samples));
  return {
    ...samples,
    ...(outsideRestarts && { outsideRestarts }),
    environment,
    starvation,
    cpuSaturation,
    realTimeNs,
  };
}

/** Computes the metrics of a run that has just ended, from its whole history. */
export function samplesOfRun(run: string, recorded: Recorded): Samples {
  const { plan, load, journal } = recorded;
  const { operations, watchEvents, watchers, account, leases, timings } = load.driver.recorder;
  const { events } = journal;
  const samples = samplesWith(measurementsOf(run, recorded), (facts) =>
    samplesOf(
      { ...facts, ...samplesSettingsOf(plan), watchers, entries: account.entries, leases, timings },
      operations,
      watchEvents,
    ),
  );
  const failovers = (plan.apps ?? []).flatMap(({ name }) => {
    const all = failoversOf(
      load.appRecords.filter(({ app }) => app === name),
      events,
    );
    return all.length === 0 ? [] : { app: name, count: all.length, maxNs: Math.max(...all) };
  });
  const [restore] = events
    .filter((event) => event.kind === "cluster-restored")
    .map(({ lostWrites, lostRevisions, downtimeNs }) => ({ lostWrites, lostRevisions, downtimeNs }));
  return {
    ...samples,
    ...applicationsOf(recorded, samples.durationNs),
    ...(failovers.length > 0 && { failovers }),
    ...(restore && { restore }),
  };
}

function applicationsOf(recorded: Recorded, durationNs: number): Pick<Samples, "applications"> {
  const { plan, registry, subject, load, journal } = recorded;
  if (load.measuredApps.length === 0) return {};
  const members = initialMemberNames(subject.cluster);
  const electionTimeoutMs = electionTimeoutMsOf(plan, registry);
  const run = { plan, members, electionTimeoutMs, events: journal.events, durationNs };
  const stalls = load.starvation.filter((stall) => !isContention(stall));
  return { applications: summarizeApps(load.measuredApps, load.appRecords, run, stalls) };
}
