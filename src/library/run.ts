/** The library's `loadPlan`, `run` and `check`: what the commands of the same names do, without a terminal. */

import { dirname } from "node:path";
import { z } from "zod";
import { BY_NAME } from "../harness/invocation.ts";
import { metricsOf } from "../harness/metrics/metrics.ts";
import type { KubernetesOptions } from "../harness/model/kubernetes.ts";
import type { Metric } from "../harness/model/metric.ts";
import type { Status } from "../harness/model/outcome.ts";
import { RATE_MAX, WORKERS_MAX } from "../harness/model/plan.ts";
import type { Samples } from "../harness/model/samples.ts";
import type { Verdict } from "../harness/model/verdict.ts";
import { PlanError } from "../harness/plan/error.ts";
import { settingTexts } from "../harness/plan/settings.ts";
import { checkPath } from "../harness/run/check-path.ts";
import { asRunError } from "../harness/run/error.ts";
import type { Interruption } from "../harness/run/hooks.ts";
import { type AccessOptions, accessOf, targetOf } from "../harness/run/launch/access.ts";
import type { RunResult as FinishedRun } from "../harness/run/options.ts";
import { type LoadedPlan, loadPlanFile, loadPlanText } from "../harness/run/plan-file.ts";
import { planWarnings } from "../harness/run/plan-warnings.ts";
import { runPlan } from "../harness/run-plan.ts";
import { HISTORY_FORMATS, type HistoryFormat } from "../harness/stored/import/formats.ts";
import {
  CLUSTER_FIELDS,
  type ClusterSettings,
  OUTPUT_FIELDS,
  type OutputOptions,
  registryOf,
  TRUST_FIELDS,
  type TrustOptions,
  validateOptions,
} from "./options.ts";
import type { PlanInput } from "./plan-input.ts";
import type { CheckedPlan, HasPlugins, WithKeys } from "./plan-types.ts";
import { requireRealTimers } from "./real-timers.ts";
import { guardSignals } from "./signals.ts";

/** A plan file, a run folder, the name of a shipped plan, or an object with the keys of a plan file. */
export type PlanSource = string | PlanInput | Readonly<Record<string, unknown>>;

export interface LoadPlanOptions extends ClusterSettings, TrustOptions {
  /** Any settings of the plan by their paths, as for `--set`: `{ "flags.election-timeout": 500 }`. */
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  /** Requests per second in the busiest open-loop phase; the others scale in proportion. */
  readonly ratePerSecond?: number | undefined;
  /** The total duration of the open-loop phases. The times of their faults scale in proportion. */
  readonly durationMs?: number | undefined;
  /** The number of threads that send the operation mix. */
  readonly workers?: number | undefined;
  /** Thresholds to add to the plan's own, such as "put.steady.p99 < 50ms". */
  readonly thresholds?: readonly string[] | undefined;
  /** The target that the plan's `upgrade` fault leads to. */
  readonly upgradeTo?: string | undefined;
}

export interface RunOptions extends LoadPlanOptions, OutputOptions {
  /** A name for the build under test, recorded with the run. */
  readonly label?: string | undefined;
  /** Keeps the members' CPU profiles in the run folder, as `--profile` does. */
  readonly profile?: boolean | undefined;
  /**
   * Aborting this ends the load early. Faults are still healed and the run is checked and written, but it cannot pass.
   */
  readonly signal?: AbortSignal | undefined;
  /** For the runtime "kubernetes": the context, the image, and the other `--kube-` flags of `faultline run`. */
  readonly kubernetes?: KubernetesOptions | undefined;
  /** For an external cluster: the flags of `faultline run` of the same names. */
  readonly access?:
    | Pick<AccessOptions, "cacert" | "cert" | "key" | "user" | "quota" | "yes" | "disposable">
    | undefined;
}

export interface RunResult {
  readonly status: Status;
  /** One line that gives the reason for `status`. */
  readonly headline: string;
  /** The content of verdict.json: each check's findings, each threshold, and the exit code. */
  readonly verdict: Verdict;
  /** Every metric that a threshold can name. */
  readonly metrics: readonly Metric[];
  /** The content of samples.json. */
  readonly samples: Samples;
  readonly folder: string;
  /** The path of the HTML report. */
  readonly report: string;
}

const PLAN_FIELDS: z.ZodRawShape = {
  ...CLUSTER_FIELDS,
  ...TRUST_FIELDS,
  set: z.record(z.string(), z.json()),
  workers: z.int().min(1).max(WORKERS_MAX),
  ratePerSecond: z.number().positive().max(RATE_MAX),
  durationMs: z
    .int()
    .min(1000)
    .max(24 * 3_600_000),
  thresholds: z.array(z.string()),
  upgradeTo: z.string(),
};
const text = z.string();
const RUN_FIELDS: z.ZodRawShape = {
  ...OUTPUT_FIELDS,
  label: z.string().min(1).max(100),
  profile: z.boolean(),
  signal: z.instanceof(AbortSignal),
  kubernetes: z
    .strictObject({
      context: text,
      image: text,
      kubeconfig: text,
      pullSecret: text,
      nodeSelector: z.record(text, text),
      storageClass: text,
      volumeGibibytes: z.int().positive(),
      startTimeoutMs: z.int().min(1000).max(3_600_000),
      retryTimeoutMs: z.int().min(0).max(3_600_000),
      limits: z.strictObject({ cpus: z.number().positive(), memoryMebibytes: z.int().positive() }).partial(),
      user: z.int32().positive(),
    })
    .partial(),
  access: z
    .strictObject({
      cacert: text,
      cert: text,
      key: text,
      user: text,
      quota: text,
      yes: z.literal(true),
      disposable: text,
    })
    .partial(),
};

/** The plans that `loadPlan` has returned, and therefore validated, each with whether the caller trusted it. */
const loadedPlans = new WeakMap<object, boolean>();

/** Reads and validates a plan without starting anything. Rejects with `PlanError`, which has a line for each error. */
export function loadPlan<const Source, Keys extends PropertyKey = never>(
  source: CheckedPlan<Source, HasPlugins<Keys>>,
  options?: WithKeys<Keys, LoadPlanOptions>,
): Promise<LoadedPlan>;
export async function loadPlan(source: PlanSource, options: LoadPlanOptions = {}): Promise<LoadedPlan> {
  validateOptions("loadPlan", options, PLAN_FIELDS);
  const loaded = await load(source, options);
  loadedPlans.set(loaded, options.trust === true);
  return loaded;
}

/**
 * Runs a plan: launches its cluster, applies load and faults, checks the history and writes a run folder. It resolves
 * for every outcome, so test `status`. Rejects with `PlanError` for invalid input, and with `RunError` if the run
 * cannot start or cannot be written. Options cannot override the settings of a plan from `loadPlan`.
 */
export function run<const Source, Keys extends PropertyKey = never>(
  source: CheckedPlan<Source, HasPlugins<Keys>, LoadedPlan>,
  options?: WithKeys<Keys, RunOptions>,
): Promise<RunResult>;
export async function run(source: PlanSource | LoadedPlan, options: RunOptions = {}): Promise<RunResult> {
  const isLoaded = typeof source === "object" && loadedPlans.has(source);
  // A loaded plan is final: overrides belong to `loadPlan`.
  validateOptions("run", options, isLoaded ? RUN_FIELDS : { ...PLAN_FIELDS, ...RUN_FIELDS });
  requireRealTimers("run");
  const loaded = isLoaded ? (source as LoadedPlan) : await load(source as PlanSource, options);
  const { log = () => undefined, signal = new AbortController().signal } = options;
  const access = accessOf(loaded, options.access ?? {});
  for (const warning of planWarnings(loaded.plan, loaded.registry)) log(`warning: ${warning}`);
  const release = guardSignals();
  try {
    const result = await runPlan({
      ...loaded,
      access,
      kubernetes: options.kubernetes,
      invocation: { ...BY_NAME, plugins: loaded.registry.pluginFiles, trust: loadedPlans.get(loaded) ?? options.trust },
      label: options.label,
      reportsDir: options.out ?? "reports",
      keep: options.keep === true,
      profile: options.profile,
      environment: process.env,
      progress: { log: (text) => log(text), status: () => undefined, end: () => undefined },
      interruption: interruptionOf(signal),
    });
    return runResultOf(result);
  } catch (error) {
    throw asRunError(error);
  } finally {
    release();
  }
}

export interface CheckOptions extends TrustOptions {
  /** The history's format, as for `--format`. Default: guessed from the content. */
  readonly format?: HistoryFormat | undefined;
  /**
   * The initial value of the registers in a Jepsen history: a number, null for nil, or text as for `--initial`, such as
   * `":empty"` or `'"a"'`. Default: nil.
   */
  readonly initial?: number | string | null | undefined;
}

/**
 * Checks a run folder or a history file. The folder's verdict.json is rewritten; if that fails, the verdict has a
 * warning. Rejects with `RunError` if the input cannot be read, and with `PlanError` if it needs a plugin that is
 * missing or not allowed.
 */
export async function check(path: string, options: CheckOptions = {}): Promise<Verdict> {
  const fields = { format: z.enum(HISTORY_FORMATS), initial: z.union([z.number(), z.string(), z.null()]) };
  validateOptions("check", options, { ...TRUST_FIELDS, ...fields });
  if (typeof path !== "string") throw new PlanError("check: expected the path of a run folder or a history file");
  const { format, initial } = options;
  const stated = { format, initial: initial === undefined ? undefined : String(initial) };
  return await checkPath(path, await registryOf(options), options.trust === true, stated);
}

async function load(source: PlanSource, options: RunOptions): Promise<LoadedPlan> {
  const { ratePerSecond, durationMs, members, workers } = options;
  const registry = await registryOf(options);
  const target = options.target === undefined ? null : targetOf(options.target, options.access ?? {});
  const isScaled = (ratePerSecond ?? durationMs ?? members ?? workers) !== undefined;
  const overrides = {
    ...options,
    registry,
    target,
    set: settingTexts(options.set),
    scale: isScaled ? { ratePerSecond, durationMs, members, workers } : undefined,
  };
  return typeof source === "string"
    ? await loadPlanFile(source, overrides)
    : await loadPlanText(JSON.stringify(source, null, 1) ?? "", "plan", ".", overrides);
}

export function runResultOf({ verdict, samples, reportPath: report }: FinishedRun): RunResult {
  const { headline, outcome } = verdict;
  const metrics = metricsOf(samples, verdict);
  return { status: outcome.status, headline, verdict, metrics, samples, folder: dirname(report), report };
}

/** Adapts an `AbortSignal` to a run's interruption. An abort is recorded like a first Ctrl-C. */
export function interruptionOf(signal: AbortSignal): Interruption {
  return {
    signal,
    get by() {
      return signal.aborted ? "SIGINT" : null;
    },
    again: new Promise(() => undefined),
  };
}
