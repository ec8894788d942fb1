/** The library's `launchCluster`: a cluster for an application's own tests, with faults on demand. */

import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { waitForLeader } from "../harness/faults/members/leaders.ts";
import type { PlanFlags, PlannedFault } from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { asRunError, RunError } from "../harness/run/error.ts";
import {
  diskNeeds,
  memberFlags,
  otherTargets,
  refuseBuilds,
  spareCount,
  usesFailpoints,
  usesInstruments,
} from "../harness/run/extra-targets.ts";
import { clusterPlanText, holdCluster, type ManagedCluster } from "../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanText } from "../harness/run/plan-file.ts";
import {
  CLUSTER_FIELDS,
  type ClusterSettings,
  OUTPUT_FIELDS,
  type OutputOptions,
  PLUGIN_FIELDS,
  type PluginOptions,
  registryOf,
  validateOptions,
} from "./options.ts";
import { guardSignals } from "./signals.ts";

/**
 * One fault as a plan writes it, without a phase: `{ partition: { isolate: "leader" } }`. `duration` (default: 10s)
 * only paces faults with several steps; a fault stays until it is healed.
 */
export type FaultRequest = Readonly<Record<string, unknown>>;

export interface LaunchOptions extends ClusterSettings, OutputOptions, PluginOptions {
  /** More flags for every member, without their dashes: `{ "snapshot-count": 100 }`. */
  readonly flags?: PlanFlags | undefined;
  /** Sites and their round-trip times, as a plan writes them: `{ sites: ["east", "west"], rtt: "40ms" }`. */
  readonly topology?: Readonly<Record<string, unknown>> | undefined;
  /**
   * Faults that affect how members are started (such as `quota`, `disk` and `grow`) must be listed here to be injected.
   */
  readonly prepareFor?: readonly FaultRequest[] | undefined;
}

export interface TestMember {
  readonly name: string;
  /** The client URL through the member's proxy, where faults apply. */
  readonly endpoint: string;
}

/** A fault that is in effect. */
export interface FaultHandle {
  /** The affected members. */
  readonly members: readonly string[];
  readonly description: string;
  /**
   * Undoes the fault; rejects with `RunError` if that fails. `unverified` says why the fault's effect could not be
   * confirmed, and is null if it was.
   */
  heal(): Promise<{ readonly unverified: string | null }>;
}

export interface TestCluster extends AsyncDisposable {
  /** The current members: n1, n2, … */
  readonly members: readonly TestMember[];
  /** The client URLs of all current members. */
  readonly endpoints: readonly string[];
  /** The Toxiproxy API, for toxics of your own. */
  readonly proxyUrl: string;
  /** The folder that holds the members' logs and data. */
  readonly folder: string;
  /** The leader's name, waiting up to 5 s for an election. Rejects with `RunError` if there is none. */
  leader(): Promise<string>;
  /** Injects any fault that a plan can name. Rejects with `PlanError` if it is invalid, or `RunError` if it fails. */
  inject(fault: FaultRequest): Promise<FaultHandle>;
  /** Cuts "leader", "follower" or a named member off from its peers. Its clients still reach it. */
  partition(member: string): Promise<FaultHandle>;
  /** Heals all faults, stops the members and removes `folder`. Rejects with `RunError` if a member has crashed. */
  stop(): Promise<void>;
}

const LAUNCH_FIELDS: z.ZodRawShape = {
  ...CLUSTER_FIELDS,
  ...OUTPUT_FIELDS,
  ...PLUGIN_FIELDS,
  flags: z.record(z.string(), z.unknown()),
  topology: z.record(z.string(), z.unknown()),
  prepareFor: z.array(z.record(z.string(), z.unknown())),
};

/**
 * Launches a cluster, and resolves when every member serves. The caller must `stop` it. Rejects with `PlanError` for
 * invalid options, and with `RunError` if it cannot be launched.
 */
export async function launchCluster(options: LaunchOptions = {}): Promise<TestCluster> {
  validateOptions("launchCluster", options, LAUNCH_FIELDS);
  const { target, members, runtime, seed, flags, topology, prepareFor = [], log = () => undefined } = options;
  // Prefer the embedded proxy: it counts the traffic that it blocked, which is how network faults are verified.
  const proxy = (options.proxy ?? "auto") === "auto" ? "embedded" : options.proxy;
  const registry = await registryOf(options);
  const planWith = (caller: string, faults: readonly FaultRequest[]): Promise<LoadedPlan> =>
    loadPlanText(clusterPlanText({ target, members, runtime, proxy, seed, flags, topology }, faults), caller, ".", {
      registry,
      // The caller named the target, and this plan names nothing else that runs.
      trust: true,
    }).catch((error: unknown) => {
      // Strip line and column numbers from the error: they refer to a generated plan that the caller never sees.
      if (error instanceof PlanError)
        throw new PlanError(error.message.replace(/:\d+:\d+ (faults\.\d+[.:] ?)?/g, ": "));
      throw error;
    });
  const launched = await planWith("launchCluster", prepareFor);
  const release = guardSignals();
  const { managed, stop } = await holdCluster({
    ...launched,
    reportsDir: options.out ?? "reports",
    keep: options.keep === true,
    environment: process.env,
    log,
  }).catch((error: unknown) => {
    release();
    throw asRunError(error);
  });
  let injections = 0;
  const plan = async (fault: FaultRequest): Promise<PlannedFault> => {
    const extended = await planWith("inject", [...prepareFor, fault]);
    const planned = extended.plan.faults.at(-1) as PlannedFault;
    const { kind } = planned.fault;
    if (!isDeepStrictEqual(launchNeedsOf(extended), launchNeedsOf(launched)))
      throw new PlanError(`inject: ${kind} affects how members are started; list it in launchCluster's prepareFor`);
    refuseBuilds(extended.plan, registry, managed.cluster.builds);
    return { ...planned, name: `${kind}-${++injections}` };
  };
  return testCluster(managed, plan, () => stop().finally(release));
}

function launchNeedsOf({ plan, registry }: LoadedPlan): readonly unknown[] {
  return [memberFlags, diskNeeds, spareCount, otherTargets, usesFailpoints, usesInstruments].map((needsOf) =>
    needsOf(plan, registry),
  );
}

function testCluster(
  managed: ManagedCluster,
  plan: (fault: FaultRequest) => Promise<PlannedFault>,
  stopCluster: () => Promise<void>,
): TestCluster {
  const { cluster, folder } = managed;
  let stopped: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    await stopCluster();
    if (managed.crashed.length > 0)
      throw new RunError(`${managed.crashed.join(", ")} crashed; the logs are in ${folder}`, "gate");
  };
  const self: TestCluster = {
    get members() {
      return cluster.members.map(({ name, clientEndpoint }) => ({ name, endpoint: clientEndpoint }));
    },
    get endpoints() {
      return cluster.members.map(({ clientEndpoint }) => clientEndpoint);
    },
    proxyUrl: cluster.proxyUrl,
    folder,
    async leader() {
      const leader = await waitForLeader(cluster, new AbortController().signal);
      if (leader === null) throw new RunError("the cluster has no leader", "environment");
      return leader.member;
    },
    async inject(request) {
      const { members, description, heal } = await managed.inject(await plan(request));
      return {
        members,
        description,
        async heal() {
          const { fault, healed, unverified } = await heal();
          if (!healed) throw new RunError(`fault ${fault} could not be healed`, "environment");
          return { unverified: unverified?.reason ?? null };
        },
      };
    },
    partition: (member) => self.inject({ partition: { isolate: member } }),
    stop: () => {
      stopped ??= stop();
      return stopped;
    },
    [Symbol.asyncDispose]: () => self.stop(),
  };
  return self;
}
