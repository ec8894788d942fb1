/** The library's `launchCluster`: a cluster for an application's own tests, with faults on demand. */

import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { HEALTHY, OPEN_LOOP } from "../harness/model/metric.ts";
import {
  MEMBERS_MAX,
  PLAN_DESCRIPTION_MAX,
  PLAN_NAME_MAX,
  type Plan,
  type PlanFlags,
  type PlannedFault,
} from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { withThresholds } from "../harness/plan/overrides.ts";
import { asRunError } from "../harness/run/error.ts";
import {
  diskNeeds,
  kindOf,
  launchedSettings,
  memberFlags,
  otherTargets,
  spareCount,
  usesFailpoints,
  usesInstruments,
} from "../harness/run/launch/extra-targets.ts";
import { refuseImpossible } from "../harness/run/launch/possible.ts";
import { clusterPlanText, HELD_PHASE } from "../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanText } from "../harness/run/plan-file.ts";
import { holdCluster } from "./hold.ts";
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
  CheckedFaults,
  CheckedTopology,
  FaultRequest,
  HasPlugins,
  TopologyRequest,
  WithKeys,
} from "./plan-types.ts";
import { requireRealTimers } from "./real-timers.ts";
import { CLIENT, type TestCluster, testCluster } from "./test-cluster.ts";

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
  /**
   * Keeps `folder` as a run folder, with a report of the faults, the leaders, the members, the calls of the `clients`,
   * and what the test records. `stop` then goes by its verdict. Default: true with `thresholds`, and otherwise false.
   */
  readonly report?: boolean | undefined;
  /** Limits on the report's metrics, such as "client.run.call-outage < 5s". `stop` rejects unless all are met. */
  readonly thresholds?: readonly string[] | undefined;
  /** The report's title, such as the test's name. The name of `folder` has its first words. Default: "up". */
  readonly name?: string | undefined;
  /** Aborting this ends a launch that is under way, as when the test times out. It does not stop a running cluster. */
  readonly signal?: AbortSignal | undefined;
}

const SCHEDULE_KEYS = ["at", "after", "every", "until"];

const LAUNCH_FIELDS: z.ZodRawShape = {
  ...CLUSTER_FIELDS,
  ...OUTPUT_FIELDS,
  ...PLUGIN_FIELDS,
  flags: z.record(z.string(), z.unknown()),
  clientTls: z.literal([false, true, "mutual"]),
  topology: z.record(z.string(), z.unknown()),
  clients: z.int().min(1).max(MEMBERS_MAX),
  report: z.boolean(),
  thresholds: z.array(z.string()),
  name: z.string(),
  signal: z.instanceof(AbortSignal),
  prepareFor: z.array(z.record(z.string(), z.unknown())),
};

/**
 * Launches a cluster, and resolves when every member serves. The caller must `stop` it, or the members are killed when
 * the program ends. Rejects with `PlanError` for invalid options, and with `RunError` if it cannot be launched,
 * as under fake timers.
 */
export function launchCluster<const Topology, const Faults, Keys extends PropertyKey = never>(
  options?: WithKeys<Keys, LaunchOptions<CheckedTopology<Topology>, CheckedFaults<Faults, HasPlugins<Keys>>>>,
): Promise<TestCluster<HasPlugins<Keys>>>;
export async function launchCluster(options: LaunchOptions = {}): Promise<TestCluster> {
  validateOptions("launchCluster", options, LAUNCH_FIELDS);
  requireRealTimers("launchCluster");
  const { target, members, runtime, seed, flags, clientTls, topology, thresholds = [] } = options;
  const { report = thresholds.length > 0, clients = report ? 1 : 0, log = () => undefined } = options;
  if (thresholds.length > 0 && !report)
    throw new PlanError("launchCluster: options.thresholds: cannot be combined with `report: false`");
  // A plan that names its proxy has one even without faults, and the caller injects those later.
  const proxy = (options.proxy ?? "auto") === "auto" ? "embedded" : options.proxy;
  const apps = clients === 0 ? {} : { apps: [{ name: CLIENT, count: clients }] };
  const settings = { ...namesOf(options), target, members, runtime, proxy, seed, flags, clientTls, topology, ...apps };
  // A test may pass the same object to `inject`, and a plan's faults need different names.
  const prepared = (options.prepareFor ?? []).map((fault) => ({ ...fault, name: undefined }));
  const registry = await registryOf(options);
  const planWith = async (caller: string, faults: readonly object[]): Promise<LoadedPlan> => {
    // The caller named the target, and this plan names nothing else that runs.
    const loading = loadPlanText(clusterPlanText(settings, faults), caller, ".", { registry, trust: true });
    const loaded = await loading.catch(rejectWithoutPositions);
    return { ...loaded, plan: { ...loaded.plan, isOfTest: true } };
  };
  const launched = await planWith("launchCluster", prepared);
  const limited = { ...launched, plan: withThresholds(launched.plan, thresholds, "launchCluster") };
  const held = await holdCluster(limited, { ...options, report, log }).catch((error: unknown) => {
    throw asRunError(error);
  });
  let injections = 0;
  const plan = async (fault: object): Promise<PlannedFault> => {
    refuseUnusable(fault);
    const extended = await planWith("inject", [...prepared, fault]);
    const planned = extended.plan.faults.at(-1) as PlannedFault;
    const { kind } = planned.fault;
    if (kindOf(kind, extended.registry)?.membershipTriggers?.(planned.fault).length)
      throw new PlanError(`inject: ${kind} changes the members for good, but this cluster's endpoints are fixed`);
    if (kindOf(kind, extended.registry)?.restoresFrom !== undefined)
      throw new PlanError(`inject: ${kind} must be the only fault on members, so it needs a plan; use run()`);
    if (!isDeepStrictEqual(launchNeedsOf(extended), launchNeedsOf(launched)))
      throw new PlanError(`inject: ${kind} affects how members are started; list it in launchCluster's prepareFor`);
    refuseImpossible({ ...extended, found: held.session.cluster.builds, withoutLoad: true });
    injections++;
    return "name" in fault && fault.name !== undefined ? planned : { ...planned, name: `${kind}-${injections}` };
  };
  const { electionTimeoutMs } = launchedSettings(launched.plan, registry);
  return testCluster({ held, plan, clients, electionTimeoutMs, hasReport: report });
}

/** Throws `PlanError` for a key that would be ignored, and for a name that would hide another interval. */
function refuseUnusable(fault: object): void {
  const { name, ...keys } = Object(fault);
  const key = SCHEDULE_KEYS.find((one) => typeof keys[one] === "string");
  if (key !== undefined)
    throw new PlanError(
      `inject: ${key}: a test's fault has no schedule; it begins now, and lasts for its duration or until it is healed`,
    );
  if ([HELD_PHASE, HEALTHY, OPEN_LOOP].includes(name))
    throw new PlanError(`inject: name: "${name}" is the name of another interval`);
}

/** A plan's name is short and safe in a path, so its description has the text in full. */
function namesOf({ name: text }: Pick<LaunchOptions, "name">): Partial<Pick<Plan, "name" | "description">> {
  if (text === undefined) return {};
  const words = text.toLowerCase().match(/[a-z0-9]+/g) ?? ["test"];
  const name = words.join("-").slice(0, PLAN_NAME_MAX).replace(/-$/, "");
  return { name, description: text.slice(0, PLAN_DESCRIPTION_MAX) };
}

/** The line and column numbers of an error refer to a generated plan, which the caller never sees. */
function rejectWithoutPositions(error: unknown): never {
  if (error instanceof PlanError) throw new PlanError(error.message.replace(/:\d+:\d+ (faults\.\d+[.:] ?)?/g, ": "));
  throw error;
}

function launchNeedsOf({ plan, registry }: LoadedPlan): readonly unknown[] {
  return [memberFlags, diskNeeds, spareCount, otherTargets, usesFailpoints, usesInstruments].map((needsOf) =>
    needsOf(plan, registry),
  );
}
