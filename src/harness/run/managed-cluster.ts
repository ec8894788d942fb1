/** A plan's cluster without faultline's load or checks: for `faultline up` and the library's `launchCluster`. */

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ToxiproxyClient } from "../../toxiproxy/client.ts";
import { initialMemberNames, type LaunchedCluster, type MemberExit } from "../cluster/cluster.ts";
import { FaultController } from "../faults/controller.ts";
import type { FaultResult } from "../faults/injection.ts";
import { watchLeaders } from "../faults/members/leaders.ts";
import { watchSnapshots } from "../faults/members/snapshots.ts";
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import type { BuildIdentity } from "../model/build.ts";
import type { RunEvent } from "../model/events.ts";
import { isBookkeeping } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { isExternal, type PlannedFault, SNAPSHOT } from "../model/plan.ts";
import { plannedPath, withProxies } from "../model/proxies.ts";
import { roundTripWarning } from "../model/round-trip-warning.ts";
import { topologyText } from "../model/topology.ts";
import { eventText } from "../report/text/event.ts";
import { RUN_FILES } from "../stored/run-files.ts";
import { RunError } from "./error.ts";
import { checkReportsDir, makeRunFolder } from "./folder.ts";
import { type Interruption, unlessInterrupted } from "./hooks.ts";
import { launchedSettings } from "./launch/extra-targets.ts";
import type { SystemUnderTest } from "./launch/launch.ts";
import { refuseImpossible } from "./launch/possible.ts";
import { type PlanRuntimeOptions, runtimeOfPlan } from "./launch/prepare.ts";
import { withCluster } from "./launch/with-cluster.ts";
import { Filler } from "./observe/filler.ts";
import type { Session } from "./observe/load.ts";
import { FaultsOnDemand, type InjectedFault } from "./observe/on-demand.ts";

interface ManagedClusterOptions extends Omit<PlanRuntimeOptions, "target" | "signal"> {
  readonly interruption: Interruption;
  /** Whether the cluster may get faults that its plan does not list, and so needs proxies. Default: true. */
  readonly injectsFaults?: boolean;
  /** Gets what the search of the members' logs finds, up to their exit. These events have no time. */
  readonly onLogEvent?: ((event: RunEvent) => void) | undefined;
}

/** The only phase of a cluster that has no plan file. */
export const HELD_PHASE = "up";

/** Builds the plan for a cluster that has no plan file. `settings` and `faults` use the plan file syntax. */
export function clusterPlanText(settings: object, faults: readonly object[] = []): string {
  // Only a plan with applications may have a phase without load.
  const load = "apps" in settings ? {} : { open: { ratePerSecond: 1 }, mix: { put: 1 } };
  const phase = { name: HELD_PHASE, duration: "24h", ...load };
  const inPhase = faults.map(({ duration = "10s", ...fault }: { duration?: unknown }) => ({
    ...fault,
    duration,
    phase: phase.name,
  }));
  return JSON.stringify({ name: "up", ...settings, phases: [phase], faults: inPhase });
}

/**
 * `withCluster` in a folder of its own, with faults on demand. Afterwards all faults are healed and the folder is
 * removed, except the logs after a crash, a logged failure or a failed launch, or if `body` has set `logsDestination`.
 */
export async function withManagedCluster<Result>(
  given: ManagedClusterOptions,
  body: (managed: ManagedCluster) => Promise<Result>,
): Promise<Result> {
  const { reportsDir, interruption } = given;
  const { target, members, seed } = given.plan;
  if (isExternal(target))
    throw new RunError("the target is an external cluster; expected a target that faultline can launch", "usage");
  // Leave auth disabled: the plan's users exist for its own load, and the application has no passwords for them.
  const withoutUsers = { ...given.plan, clients: { ...given.plan.clients, users: 0 } };
  const plan = given.injectsFaults === false ? withoutUsers : withProxies(withoutUsers);
  // Without a report, nothing would show the latency of syncs.
  const options = { ...given, plan, target, signal: interruption.signal, measuresSyncs: false };
  checkReportsDir(reportsDir);
  refuseImpossible({ ...options, withoutLoad: true });
  const runtime = await unlessInterrupted(runtimeOfPlan(options), interruption, "the cluster was up");
  const folder = join(
    reportsDir,
    makeRunFolder(reportsDir, `${given.plan.isOfTest ? given.plan.name : "up"}-${seed}`, new Date()),
  );
  options.log(`launching ${plural(members, "member")} of ${runtime.label}`);
  let managed: ManagedCluster | null = null;
  let hasLoggedFailure = false;
  const record = (event: RunEvent): void => {
    hasLoggedFailure ||= event.kind === "failure-logged";
    options.log(eventText(event));
    options.onLogEvent?.(event);
  };
  const cleanUp = (): void => {
    const hasFailed = managed === null ? interruption.by === null : managed.crashed.length > 0;
    // The message about a crash has named the log's present path.
    const destination = hasFailed ? undefined : managed?.logsDestination;
    if (destination !== undefined) moveLogs(folder, destination, options);
    clear(folder, destination === undefined && (hasFailed || hasLoggedFailure), options);
  };
  const logRecorder = { nowNs: () => 0, record };
  return await withCluster({ plan, via: runtime, folder, logRecorder, cleanUp }, interruption, async (subject) => {
    managed = new ManagedCluster(options, subject, folder, runtime.label);
    try {
      return await body(managed);
    } finally {
      await managed.close();
    }
  });
}

/** A running cluster whose leaders and exits are logged, and into which faults can be injected. */
export class ManagedCluster implements Session {
  readonly apps: Session["apps"];
  readonly cluster: LaunchedCluster;
  readonly journal: Session["journal"];
  readonly folder: string;
  /** The target's display name, such as "etcd-ts". */
  readonly label: string;
  readonly build: BuildIdentity;
  /** The folder that gets the members' logs once they have stopped. */
  logsDestination: string | undefined;
  readonly #options: ManagedClusterOptions;
  readonly #originMs = performance.now();
  readonly #stopping = new AbortController();
  readonly #filler: Filler;
  readonly #controller: FaultController;
  readonly #onDemand: FaultsOnDemand;
  readonly #crashed: string[] = [];
  readonly #watching: Promise<unknown>;

  constructor(options: ManagedClusterOptions, subject: SystemUnderTest, folder: string, label: string) {
    const [cluster, apps] = [subject.cluster as LaunchedCluster, subject.apps];
    this.apps = apps;
    const { plan, registry, log } = options;
    this.cluster = cluster;
    this.folder = folder;
    this.label = label;
    this.build = subject.build;
    this.#options = options;
    const storeSettings = launchedSettings(plan, registry);
    this.#filler = new Filler(cluster, storeSettings.maxRequestBytes);
    const nowNs = (): number => Math.round((performance.now() - this.#originMs) * 1e6);
    const record = (event: RunEvent): void => {
      this.#controller.onEvent(event);
      if (!isBookkeeping(event)) log(eventText(event));
    };
    this.journal = { nowNs, record };
    const toxiproxy = new ToxiproxyClient(cluster.proxyUrl, cluster.proxyToken);
    const { putLarge } = this.#filler;
    const { seed, topology } = plan;
    const { roundTrips = [] } = subject;
    if (topology !== undefined) log(`sites: ${topologyText(topology, initialMemberNames(cluster), roundTrips)}`);
    const warning = roundTripWarning(roundTrips, plannedPath(plan));
    if (warning !== null) log(`warning: ${warning}`);
    const injecting = { kinds: registry.faults, apps, cluster, topology, toxiproxy, putLarge, seed, nowNs, record };
    this.#controller = new FaultController({ ...injecting, storeSettings, proxy: plan.proxy });
    this.#onDemand = new FaultsOnDemand(this.#controller, this.#stopping.signal);
    cluster.onStart((member, pid) => log(`${member} restarted (pid ${pid})`));
    cluster.onExit((exit) => {
      if (exit.planned) return;
      if (exit.crashed) this.#crashed.push(exit.member);
      log(exitText(exit, join(folder, RUN_FILES.logs)));
    });
    const watch = { cluster, nowNs, record, signal: this.#stopping.signal };
    const awaitsSnapshot = plan.faults.some(({ after }) => after === SNAPSHOT);
    this.#watching = Promise.all([watchLeaders(watch), awaitsSnapshot ? watchSnapshots(watch) : null]);
  }

  /** The names of the members that have crashed. */
  get crashed(): readonly string[] {
    return this.#crashed;
  }

  /** Goes through the plan's phases once and injects their faults on schedule. An abort heals them at once. */
  async runFaults(signal: AbortSignal): Promise<readonly FaultResult[]> {
    const { plan, log } = this.#options;
    const results: FaultResult[] = [];
    for (const group of phaseGroups(plan.phases)) {
      const [phase] = group;
      if (signal.aborted) break;
      log(`phase ${group.map(({ name }) => name).join(" / ")}`);
      const planned = plan.faults.filter((fault) => fault.phase === phase.name);
      const wait = (): Promise<void> => delay(groupDurationMs(group), undefined, { signal }).catch(() => undefined);
      results.push(...(await this.#controller.runPhase(phase, planned, signal, wait)));
    }
    return results;
  }

  /** Injects one fault, which `close` heals at the latest. Rejects with `RunError` if it cannot be injected. */
  inject(planned: PlannedFault): Promise<InjectedFault> {
    return this.#onDemand.inject(planned);
  }

  /** Heals all faults and stops watching the cluster. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#onDemand.close();
    await this.#watching;
    this.#filler.close();
  }
}

export function moveLogs(folder: string, destination: string, { log }: ManagedClusterOptions): void {
  const logs = join(folder, RUN_FILES.logs);
  if (!existsSync(logs)) return;
  mkdirSync(destination, { recursive: true });
  for (const name of readdirSync(logs)) renameSync(join(logs, name), join(destination, name));
  log(`the logs are kept in ${destination}`);
}

export function clear(folder: string, keepsLogs: boolean, { keep, log }: ManagedClusterOptions): void {
  if (keep) return;
  rmSync(keepsLogs ? join(folder, RUN_FILES.data) : folder, { recursive: true, force: true });
  if (keepsLogs) log(`the logs are kept in ${join(folder, RUN_FILES.logs)}`);
}

export function exitText({ member, code, signal, crashed }: MemberExit, logs: string): string {
  const how = signal === null ? `exited with code ${code}` : `was terminated by ${signal}`;
  const next = crashed ? `it crashed and stays down; see ${join(logs, `${member}.log`)}` : "restarting it";
  return `${member} ${how}: ${next}`;
}
