/** A plan's cluster without faultline's load or checks: for `faultline up` and the library's `launchCluster`. */

import { once } from "node:events";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ToxiproxyClient } from "../../toxiproxy/client.ts";
import { initialMemberNames, type LaunchedCluster, type MemberExit } from "../cluster/cluster.ts";
import { FaultController } from "../faults/controller.ts";
import { type FaultResult, Injection, type InjectionOptions } from "../faults/injection.ts";
import { watchLeaders } from "../faults/members/leaders.ts";
import { watchSnapshots } from "../faults/members/snapshots.ts";
import { RUN_FILES } from "../history/run-files.ts";
import { groupDurationMs, phaseGroups } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { isExternal, type PlannedFault, SNAPSHOT } from "../model/plan.ts";
import { topologyText } from "../model/topology.ts";
import { eventText } from "../report/text/event.ts";
import { RunError } from "./error.ts";
import { Filler } from "./filler.ts";
import { checkReportsDir, makeRunFolder } from "./folder.ts";
import { type Interruption, unlessInterrupted } from "./hooks.ts";
import { type PlanRuntimeOptions, runtimeOfPlan } from "./plan-runtime.ts";
import { withCluster } from "./with-cluster.ts";

interface ManagedClusterOptions extends Omit<PlanRuntimeOptions, "target" | "signal"> {
  readonly interruption: Interruption;
}

/** A fault that stays active until it is healed. */
export interface InjectedFault {
  readonly members: readonly string[];
  readonly description: string;
  /** Undoes the fault. Later calls return the same result. */
  heal(): Promise<FaultResult>;
}

/** Builds the plan for a cluster that has no plan file. `settings` and `faults` use the plan file syntax. */
export function clusterPlanText(settings: object, faults: readonly object[] = []): string {
  const phase = { name: "up", open: { ratePerSecond: 1 }, duration: "24h", mix: { put: 1 } };
  const inPhase = faults.map((fault) => ({ duration: "10s", ...fault, phase: phase.name }));
  return JSON.stringify({ ...settings, name: "up", phases: [phase], faults: inPhase });
}

/**
 * `withCluster` in a folder of its own, with faults on demand. Afterwards all faults are healed and the folder is
 * removed, except the logs after a crash or a failed launch.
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
  const plan = { ...given.plan, clients: { ...given.plan.clients, users: 0 } };
  const options = { ...given, plan, target, signal: interruption.signal };
  checkReportsDir(reportsDir);
  const runtime = await unlessInterrupted(runtimeOfPlan(options), interruption, "the cluster was up");
  const folder = join(reportsDir, makeRunFolder(reportsDir, `up-${seed}`, new Date()));
  options.log(`launching ${plural(members, "member")} of ${runtime.label}`);
  let managed: ManagedCluster | null = null;
  const cleanUp = (): void =>
    clear(folder, managed === null ? interruption.by === null : managed.crashed.length > 0, options);
  return await withCluster({ plan, via: runtime, folder, cleanUp }, interruption, async ({ cluster }) => {
    managed = new ManagedCluster(options, cluster as LaunchedCluster, folder, runtime.label);
    try {
      return await body(managed);
    } finally {
      await managed.close();
    }
  });
}

/** `withManagedCluster` for a caller whose use of the cluster is not one function: it lasts until `stop`. */
export function holdCluster(
  options: Omit<ManagedClusterOptions, "interruption">,
): Promise<{ readonly managed: ManagedCluster; readonly stop: () => Promise<void> }> {
  const interruption = { signal: new AbortController().signal, by: null, again: new Promise<never>(() => undefined) };
  const released = new AbortController();
  return new Promise((resolve, reject) => {
    const stop = (): Promise<void> => {
      released.abort();
      return stopped;
    };
    const stopped = withManagedCluster({ ...options, interruption }, async (managed) => {
      resolve({ managed, stop });
      await once(released.signal, "abort");
    });
    stopped.catch(reject);
  });
}

/** A running cluster whose leaders and exits are logged, and into which faults can be injected. */
export class ManagedCluster {
  readonly cluster: LaunchedCluster;
  readonly folder: string;
  /** The target's display name, such as "etcd-ts". */
  readonly label: string;
  readonly #options: ManagedClusterOptions;
  readonly #originMs = performance.now();
  readonly #stopping = new AbortController();
  readonly #filler: Filler;
  readonly #injecting: InjectionOptions;
  readonly #controller: FaultController;
  readonly #active = new Set<Promise<InjectedFault>>();
  readonly #crashed: string[] = [];
  readonly #watching: Promise<unknown>;

  constructor(options: ManagedClusterOptions, cluster: LaunchedCluster, folder: string, label: string) {
    const { plan, registry, log } = options;
    this.cluster = cluster;
    this.folder = folder;
    this.label = label;
    this.#options = options;
    this.#filler = new Filler(cluster);
    const nowNs = (): number => Math.round((performance.now() - this.#originMs) * 1e6);
    const record = (event: RunEvent): void => {
      this.#controller.onEvent(event);
      log(eventText(event));
    };
    const toxiproxy = new ToxiproxyClient(cluster.proxyUrl);
    const { putLarge } = this.#filler;
    const { seed, topology } = plan;
    if (topology !== undefined) log(`sites: ${topologyText(topology, initialMemberNames(cluster))}`);
    this.#injecting = { kinds: registry.faults, cluster, topology, toxiproxy, putLarge, seed, nowNs, record };
    this.#controller = new FaultController(this.#injecting);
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
  async inject(planned: PlannedFault): Promise<InjectedFault> {
    if (this.#stopping.signal.aborted) throw new RunError("the cluster has been stopped", "usage");
    const forget = (): boolean => this.#active.delete(injecting);
    const injecting: Promise<InjectedFault> = this.#inject(planned, forget);
    this.#active.add(injecting);
    return await injecting;
  }

  /** Heals all faults and stops watching the cluster. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await Promise.allSettled([...this.#active].map(async (fault) => await (await fault).heal()));
    await this.#watching;
    this.#filler.close();
  }

  async #inject(planned: PlannedFault, forget: () => void): Promise<InjectedFault> {
    const injection = await Injection.begin(planned, this.#injecting, this.#stopping.signal);
    let healed: Promise<FaultResult> | null = null;
    const heal = (): Promise<FaultResult> => {
      healed ??= injection.end(AbortSignal.abort()).finally(forget);
      return healed;
    };
    const { active } = injection;
    if (active !== null) return { members: active.members, description: active.description, heal };
    throw new RunError(`fault ${planned.fault.kind}: ${(await heal()).unverified?.reason}`, "environment");
  }
}

function clear(folder: string, keepsLogs: boolean, { keep, log }: ManagedClusterOptions): void {
  if (keep) return;
  rmSync(keepsLogs ? join(folder, RUN_FILES.data) : folder, { recursive: true, force: true });
  if (keepsLogs) log(`the logs are kept in ${join(folder, RUN_FILES.logs)}`);
}

function exitText({ member, code, signal, crashed }: MemberExit, logs: string): string {
  const how = signal === null ? `exited with code ${code}` : `was terminated by ${signal}`;
  const next = crashed ? `it crashed and stays down; see ${join(logs, `${member}.log`)}` : "restarting it";
  return `${member} ${how}: ${next}`;
}
