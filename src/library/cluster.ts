/** The library's `launchCluster`: a cluster for an application's own tests, with faults on demand. */

import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { instanceNames } from "../harness/apps/model/app.ts";
import { COMPACT } from "../harness/faults/kinds/compact.ts";
import { waitForLeader } from "../harness/faults/members/leaders.ts";
import { loggedText } from "../harness/model/exit-texts.ts";
import type { PlanFlags, PlannedFault } from "../harness/model/plan.ts";
import { MEMBERS_MAX } from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { asRunError, RunError } from "../harness/run/error.ts";
import {
  diskNeeds,
  kindOf,
  memberFlags,
  otherTargets,
  spareCount,
  usesFailpoints,
  usesInstruments,
} from "../harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../harness/run/launch/possible.ts";
import { clusterPlanText } from "../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanText } from "../harness/run/plan-file.ts";
import { type HeldCluster, holdCluster } from "./hold.ts";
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
import type {
  CheckedFault,
  CheckedFaults,
  CheckedTopology,
  FaultRequest,
  HasPlugins,
  TopologyRequest,
  WithKeys,
} from "./plan-types.ts";
import type { RunResult } from "./run.ts";
import { guardSignals } from "./signals.ts";

export interface LaunchOptions<Topology = TopologyRequest, Faults = readonly FaultRequest<true>[]>
  extends ClusterSettings,
    OutputOptions,
    PluginOptions {
  /** More flags for every member, without their dashes: `{ "snapshot-count": 100 }`. */
  readonly flags?: PlanFlags | undefined;
  /** Serves the clients over TLS, and with "mutual" requires their certificate. Default: false. */
  readonly clientTls?: boolean | "mutual" | undefined;
  /** Sites and their round-trip times, as a plan writes them: `{ sites: ["east", "west"], rtt: "40ms" }`. */
  readonly topology?: Topology | undefined;
  /**
   * Faults that affect how members are started (such as `quota`, `disk` and `grow`) must be listed here to be injected.
   */
  readonly prepareFor?: Faults | undefined;
  /** The number of `clients`, each with endpoints of its own, from 1 to 7. Default: none, or 1 with `report`. */
  readonly clients?: number | undefined;
  /** Keeps `folder` as a run folder, with a report of the faults, the leaders and the members. Default: false. */
  readonly report?: boolean | undefined;
}

/** The way of one client of yours to the members. A fault names the second as `{ app: "client", member: "n2" }`. */
export interface TestClient {
  readonly name: string;
  /** A URL for each initial member, which only this client should use. */
  readonly endpoints: readonly string[];
  /** Drops all traffic on these endpoints. The members and the other clients are not affected. */
  partition(): Promise<FaultHandle>;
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
   * Undoes the fault; rejects with `RunError` if that fails, or if a `compact` has compacted nothing. `unverified` says
   * why the fault's effect could not be confirmed, and is null if it was.
   */
  heal(): Promise<{ readonly unverified: string | null }>;
}

/** A running cluster. `TestCluster<true>` was launched with `plugins`, so `inject` also takes their faults. */
export interface TestCluster<WithPlugins extends boolean = false> extends AsyncDisposable {
  /** The current members: n1, n2, … */
  readonly members: readonly TestMember[];
  /** The client URLs of all current members. */
  readonly endpoints: readonly string[];
  /** With `clientTls`: the PEM texts to connect with, as `new Etcd({ endpoints, tls })` takes them. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** The same as paths, for other programs. `stop` removes the files. */
  readonly tlsFiles?: { readonly cacert: string; readonly cert?: string; readonly key?: string };
  readonly clients: readonly TestClient[];
  /** The Toxiproxy API, for toxics of your own. */
  readonly proxyUrl: string;
  /** The folder that holds the members' logs and data. */
  readonly folder: string;
  /** The leader's name, waiting up to 5 s for an election. Rejects with `RunError` if there is none. */
  leader(): Promise<string>;
  /**
   * Injects any fault but `reconfigure`, `restore` and an upgrade by replacement. It stays until it is healed, so its
   * `duration` (default: 10s) only paces its steps. Rejects with `PlanError` if it is invalid, or `RunError` if it
   * fails.
   */
  inject<const Fault>(fault: CheckedFault<Fault, WithPlugins>): Promise<FaultHandle>;
  /** Cuts "leader", "follower" or a named member off from its peers. Its clients still reach it. */
  partition(member: string): Promise<FaultHandle>;
  /** Compacts the history up to the current revision, once. Rejects with `RunError` if that fails. */
  compact(): Promise<void>;
  /**
   * Heals all faults, stops the members, and removes `folder` or writes the report into it. Rejects with `RunError` if
   * a member has crashed, if a `compact` has compacted nothing or, without `report`, if a member has logged a failure.
   */
  stop(): Promise<void>;
  /** Calls `stop`, and resolves with the outcome. It is no pass if a fault is unverified. Needs the option `report`. */
  report(): Promise<RunResult>;
}

/** The clients are the instances of an application without a command. */
const CLIENT = "client";

const LAUNCH_FIELDS: z.ZodRawShape = {
  ...CLUSTER_FIELDS,
  ...OUTPUT_FIELDS,
  ...PLUGIN_FIELDS,
  flags: z.record(z.string(), z.unknown()),
  clientTls: z.literal([false, true, "mutual"]),
  topology: z.record(z.string(), z.unknown()),
  clients: z.int().min(1).max(MEMBERS_MAX),
  report: z.boolean(),
  prepareFor: z.array(z.record(z.string(), z.unknown())),
};

/**
 * Launches a cluster, and resolves when every member serves. The caller must `stop` it, or the members are killed when
 * the program ends. Rejects with `PlanError` for invalid options, and with `RunError` if it cannot be launched.
 */
export function launchCluster<const Topology, const Faults, Keys extends PropertyKey = never>(
  options?: WithKeys<Keys, LaunchOptions<CheckedTopology<Topology>, CheckedFaults<Faults, HasPlugins<Keys>>>>,
): Promise<TestCluster<HasPlugins<Keys>>>;
export async function launchCluster(options: LaunchOptions = {}): Promise<TestCluster> {
  validateOptions("launchCluster", options, LAUNCH_FIELDS);
  const {
    target,
    members,
    runtime,
    seed,
    flags,
    clientTls,
    topology,
    prepareFor = [],
    log = () => undefined,
  } = options;
  // A plan that names its proxy has one even without faults, and the caller injects those later.
  const proxy = (options.proxy ?? "auto") === "auto" ? "embedded" : options.proxy;
  const { clients = options.report === true ? 1 : 0 } = options;
  const apps = clients === 0 ? {} : { apps: [{ name: CLIENT, count: clients }] };
  const registry = await registryOf(options);
  const planWith = (caller: string, faults: readonly object[]): Promise<LoadedPlan> =>
    loadPlanText(
      clusterPlanText({ target, members, runtime, proxy, seed, flags, clientTls, topology, ...apps }, faults),
      caller,
      ".",
      {
        registry,
        // The caller named the target, and this plan names nothing else that runs.
        trust: true,
      },
    ).catch((error: unknown) => {
      // Strip line and column numbers from the error: they refer to a generated plan that the caller never sees.
      if (error instanceof PlanError)
        throw new PlanError(error.message.replace(/:\d+:\d+ (faults\.\d+[.:] ?)?/g, ": "));
      throw error;
    });
  const launched = await planWith("launchCluster", prepareFor);
  const release = guardSignals();
  const held = await holdCluster({ ...launched, injectsOnDemand: true }, { ...options, log }).catch(
    (error: unknown) => {
      release();
      throw asRunError(error);
    },
  );
  let injections = 0;
  const plan = async (fault: object): Promise<PlannedFault> => {
    const extended = await planWith("inject", [...prepareFor, fault]);
    const planned = extended.plan.faults.at(-1) as PlannedFault;
    const { kind } = planned.fault;
    if (kindOf(kind, extended.registry)?.membershipTriggers?.(planned.fault).length)
      throw new PlanError(`inject: ${kind} changes the members for good, but this cluster's endpoints are fixed`);
    if (kindOf(kind, extended.registry)?.restoresFrom !== undefined)
      throw new PlanError(`inject: ${kind} must be the only fault on members, so it needs a plan; use run()`);
    if (!isDeepStrictEqual(launchNeedsOf(extended), launchNeedsOf(launched)))
      throw new PlanError(`inject: ${kind} affects how members are started; list it in launchCluster's prepareFor`);
    refuseImpossible({ ...extended, found: held.session.cluster.builds, withoutLoad: true, injectsOnDemand: true });
    return { ...planned, name: `${kind}-${++injections}` };
  };
  return testCluster({ ...held, stop: () => held.stop().finally(release) }, plan, clients);
}

function launchNeedsOf({ plan, registry }: LoadedPlan): readonly unknown[] {
  return [memberFlags, diskNeeds, spareCount, otherTargets, usesFailpoints, usesInstruments].map((needsOf) =>
    needsOf(plan, registry),
  );
}

function tlsOf({ keys }: HeldCluster["session"]["cluster"]): Pick<TestCluster, "tls" | "tlsFiles"> {
  const tlsFiles = keys?.clientFiles();
  return keys?.tls === undefined || tlsFiles === undefined ? {} : { tls: { ...keys.tls }, tlsFiles };
}

function testCluster(
  { session, stop: stopCluster }: HeldCluster,
  plan: (fault: object) => Promise<PlannedFault>,
  clients: number,
): TestCluster {
  const { cluster, apps, folder } = session;
  /** The compactions that the caller has not healed, and so cannot know to have had no effect. */
  const compactions = new Set<FaultHandle>();
  let stopped: Promise<RunResult | null> | undefined;
  const stop = async (): Promise<RunResult | null> => {
    const healed = await Promise.allSettled([...compactions].map((fault) => fault.heal()));
    const { crashed, logged: [logged] = [], result } = await stopCluster();
    if (crashed.length > 0) throw new RunError(`${crashed.join(", ")} crashed; the logs are in ${folder}`, "gate");
    if (logged !== undefined) throw new RunError(`${loggedText(logged)}; the logs are in ${folder}`, "gate");
    for (const one of healed) if (one.status === "rejected") throw one.reason;
    return result;
  };
  const self: TestCluster = {
    get members() {
      return cluster.members.map(({ name, clientEndpoint }) => ({ name, endpoint: clientEndpoint }));
    },
    get endpoints() {
      return cluster.members.map(({ clientEndpoint }) => clientEndpoint);
    },
    clients: instanceNames({ name: CLIENT, count: clients }).map((name, i) => ({
      name,
      endpoints: apps?.endpointsOf(name) ?? [],
      partition: () => self.inject({ partition: { app: CLIENT, isolate: `n${i + 1}` } }),
    })),
    ...tlsOf(cluster),
    proxyUrl: cluster.proxyUrl,
    folder,
    async leader() {
      const leader = await waitForLeader(cluster, new AbortController().signal);
      if (leader === null) throw new RunError("the cluster has no leader", "environment");
      return leader.member;
    },
    async inject(request) {
      const planned = await plan(request as object);
      const { members, description, heal } = await session.inject(planned);
      const handle: FaultHandle = {
        members,
        description,
        async heal() {
          const { fault, healed, unverified } = await heal();
          if (!healed) throw new RunError(`fault ${fault} could not be healed`, "environment");
          if (compactions.delete(handle) && unverified !== null)
            throw new RunError(`fault ${fault}: ${unverified.reason}`, "environment");
          return { unverified: unverified?.reason ?? null };
        },
      };
      if (planned.fault.kind === COMPACT.name) compactions.add(handle);
      return handle;
    },
    partition: (member) => self.inject({ partition: { isolate: member } }),
    async compact() {
      await (await self.inject({ compact: { keep: 0 } })).heal();
    },
    async stop() {
      stopped ??= stop();
      await stopped;
    },
    async report() {
      await self.stop();
      const result = await stopped;
      if (!result) throw new PlanError("report: launch the cluster with the option `report: true`");
      return result;
    },
    [Symbol.asyncDispose]: () => self.stop(),
  };
  return self;
}
