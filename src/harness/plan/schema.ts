/** The schema of a plan file: every key with its limits, default and description. */

import { z } from "zod";
import { appsSchema, NO_LOOP } from "../apps/plan/apps.ts";
import { SLICES_MAX, SLICES_MIN } from "../model/alternation.ts";
import { STOP_CAUSES } from "../model/events.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import {
  CANCEL_PERCENT_MAX,
  DEFAULT_EPOCHS,
  DEFAULT_KEYS,
  IDLE,
  MEMBERS_MAX,
  type Phase,
  PLAN_DESCRIPTION_MAX,
  PLAN_NAME_MAX,
  type Plan,
  PROLONGATION_MAX,
  RATE_MAX,
  RECIPIENTS,
  WATCH_STARTS,
  WORKERS_MAX,
} from "../model/plan.ts";
import type { CheckSpec } from "./checks.ts";
import { costsSchema } from "./costs.ts";
import { duration } from "./duration.ts";
import { type FaultSpec, faultsSchema, type WrittenFault } from "./faults.ts";
import { type JsonSchema, jsonSchemaOf } from "./json-schema.ts";
import { logPatterns } from "./log-patterns.ts";
import { envSchema } from "./member-env.ts";
import { flagsSchema } from "./member-flags.ts";
import type { KeySettings } from "./preload.ts";
import { parseTarget, type TargetSpecs, targetForms, whyNotTarget } from "./target.ts";
import { topologySchema } from "./topology.ts";
import { type WorkloadSpec, workloadFields } from "./workloads.ts";

const CONCURRENCY_MAX = 10_000;
const STEPS_MAX = 100;
const PROGRESS_MIN_MS = 5;
const REWATCH_MIN_MS = 20;
const REVISIONS_AHEAD_MAX = 1_000_000_000;
export const WATCHERS_MAX = 10_000;
const KEYS_MAX = 10_000_000;
export const CONNECTIONS_MAX = 100;
export const VALUE_MAX_BYTES: number = 1 << 20;
/** The smallest value size: large enough for the operation id that makes each value unique. */
export const VALUE_MIN_BYTES = 16;
const MEGABYTES_MAX = 1 << 20;
const THRESHOLDS_MAX = 200;
const THRESHOLD_MAX_LENGTH = 200;
const EPOCH_MIN_MS = 1000;
const EPOCH_MAX_MS = 600_000;
const NO_WEIGHT = "at least one weight must be above 0";

/** The kinds of target, fault, workload and check that a plan may name. */
export interface PlanKinds {
  readonly targets: TargetSpecs;
  readonly faults: readonly FaultSpec[];
  readonly workloads: readonly WorkloadSpec[];
  readonly checks: readonly CheckSpec[];
  /** The plugin files that the kinds come from. A parsed plan names these, so that its run can be repeated. */
  readonly pluginFiles?: readonly string[];
}

const targetSchema = (kinds: TargetSpecs) =>
  z
    .string()
    .default("ts")
    .describe(`The store under test: ${targetForms(kinds)}.`)
    .transform((text, context) => {
      const parsed = parseTarget(text, kinds);
      if (parsed !== null) return parsed;
      context.addIssue({ code: "custom", message: whyNotTarget(text, kinds) });
      return z.NEVER;
    });

const count = (max: number, min = 1) => z.int().min(min).max(max);
const rate = z.number().nonnegative().max(RATE_MAX);
const optionalInterval = (minMs: number) =>
  duration
    .refine((ms) => ms >= minMs, `must be at least ${minMs}ms`)
    .nullable()
    .prefault(null);

const openLoop = z
  .strictObject({
    ratePerSecond: rate.describe("Requests per second, or the start of a ramp if `to` is set."),
    arrivals: z.enum(["even", "poisson"]).default("poisson").describe("Evenly spaced arrivals, or a Poisson process."),
    to: rate.describe("Ramp to this rate by the end of the phase. Default: a constant rate.").optional(),
    steps: count(STEPS_MAX, 2).describe("Ramp in this many equally long steps. Default: a linear ramp.").optional(),
  })
  .refine(({ to, steps }) => steps === undefined || to !== undefined, { path: ["steps"], message: "requires `to`" })
  .refine(({ ratePerSecond, to = 0 }) => ratePerSecond !== 0 || to !== 0, {
    path: ["ratePerSecond"],
    message: "must be above 0, unless `to` is",
  });

const phaseFields = z.strictObject({
  name: z.string().min(1).max(60).describe("Unique in the plan. Faults and metric names refer to it."),
  closed: z
    .strictObject({ concurrency: count(CONCURRENCY_MAX).describe("Number of requests in flight.") })
    .describe("Closed loop: each response triggers the next request. Measures maximum throughput.")
    .optional(),
  open: openLoop.describe("Open loop: requests start on schedule, however long earlier ones take.").optional(),
  duration: duration.describe("How long the phase starts requests."),
  mix: z
    .partialRecord(z.enum(OPERATION_CLASSES), z.number().nonnegative())
    .describe("Relative weight of each class of operation. With `apps`, a phase needs neither a mix nor a loop.")
    .optional(),
  via: z
    .union([z.partialRecord(z.enum(OPERATION_CLASSES), z.enum(RECIPIENTS)), z.enum(RECIPIENTS)])
    .describe(
      "The members that receive the requests, by their role at the start of the phase: one value, or one per class of operation. Default: `any`.",
    )
    .optional(),
  measured: z
    .boolean()
    .default(true)
    .describe("Set to false for a warm-up: its requests are recorded and checked, but excluded from the metrics."),
  untilSteady: duration
    .describe("Prolongs a closed-loop warm-up until its throughput is steady, up to this total duration.")
    .optional(),
  untilRequests: count(100_000_000)
    .describe(
      `Prolongs a closed-loop warm-up until this many requests have succeeded. After ${PROLONGATION_MAX} times its duration, the run ends as INCONCLUSIVE.`,
    )
    .optional(),
  untilFaultsEnd: z
    .boolean()
    .describe(
      "Set to true to keep the load going until a slow fault, such as `change-and-restart`, ends or times out. It does not wait for a fault with `after`.",
    )
    .optional(),
  slices: count(SLICES_MAX, SLICES_MIN)
    .describe("Adjacent closed-loop phases with the same number of slices alternate, and their throughput is compared.")
    .optional(),
});

const phaseSchema = phaseFields.transform((phase, context): Phase => {
  const hasLoad = (phase.open ?? phase.closed ?? phase.mix) !== undefined;
  if (hasLoad && (phase.open === undefined) === (phase.closed === undefined)) {
    context.addIssue({ code: "custom", message: NO_LOOP });
    return z.NEVER;
  }
  if (hasLoad && Object.values(phase.mix ?? {}).every((weight) => weight === 0)) {
    context.addIssue({ code: "custom", path: ["mix"], message: phase.mix ? NO_WEIGHT : "required (a map)" });
    return z.NEVER;
  }
  const loop: Phase["loop"] =
    phase.closed !== undefined
      ? { kind: "closed", concurrency: phase.closed.concurrency }
      : phase.open !== undefined
        ? { kind: "open", ...phase.open }
        : IDLE.loop;
  const { name, duration: durationMs, mix = IDLE.mix, via, measured, untilSteady, untilRequests, slices } = phase;
  return {
    name,
    loop,
    durationMs,
    mix,
    ...(via === undefined ? {} : { via }),
    measured,
    ...(untilSteady === undefined ? {} : { untilSteadyMs: untilSteady }),
    ...(untilRequests === undefined ? {} : { untilRequests }),
    ...(phase.untilFaultsEnd === true && { untilFaultsEnd: true }),
    ...(slices === undefined ? {} : { slices }),
  };
});

const valueSize = count(VALUE_MAX_BYTES, VALUE_MIN_BYTES);
const valueSizes = z.union([
  valueSize,
  z
    .record(z.string(), z.number().nonnegative())
    .refine((weights) => Object.values(weights).some((weight) => weight > 0), NO_WEIGHT)
    .refine(
      (weights) => Object.keys(weights).every((size) => valueSize.safeParse(Number(size)).success),
      `sizes must be whole numbers of bytes from ${VALUE_MIN_BYTES} to ${VALUE_MAX_BYTES}`,
    ),
]);

const keysSchema = z.strictObject({
  prefix: z
    .string()
    .min(1)
    .max(100)
    .default(DEFAULT_KEYS.prefix)
    .describe("The prefix of every key. The store must have no keys under it when the run starts."),
  count: count(KEYS_MAX).default(DEFAULT_KEYS.count).describe("Number of keys."),
  distribution: z
    .enum(["uniform", "zipfian", "hot", "sequential"])
    .default(DEFAULT_KEYS.distribution)
    .describe("How operations pick their key. `hot` sends 80 % of the operations to 20 % of the keys."),
  valueBytes: valueSizes
    .default(DEFAULT_KEYS.valueBytes)
    .describe("The size of each value, from 16 bytes to 1 MiB, or sizes with weights: `{ 100: 90, 10000: 10 }`."),
  perRange: count(KEYS_MAX)
    .describe(
      "Number of keys that a `range` or a `range-serializable` reads. Default: 1,000, or all keys if there are fewer.",
    )
    .optional(),
  preload: z
    .literal([true, false, "auto"])
    .describe(
      "Creates every key before the first phase, outside the metrics. At most 1,000,000 keys that fit the quota; `auto` skips the preload of a larger data set. Default: false.",
    )
    .optional(),
});

const cancelSchema = z
  .strictObject({
    percent: z
      .number()
      .positive()
      .max(CANCEL_PERCENT_MAX)
      .default(10)
      .describe("The share of requests that are cancelled unless their response comes first."),
    within: duration.prefault("10ms").describe("The longest time from sending such a request to cancelling it."),
  })
  .transform(({ percent, within }) => ({ percent, withinMs: within }));

const clientFields = z.strictObject({
  connectionsPerMember: count(CONNECTIONS_MAX)
    .default(1)
    .describe("Connections to each member. They never fail over, so a partitioned member keeps receiving requests."),
  deadline: duration.prefault("2s").describe("The request timeout. A write that times out has an unknown outcome."),
  watchersPerMember: count(WATCHERS_MAX, 0)
    .default(1)
    .describe("Watch streams on each member. Above 100, they share connections."),
  progressEvery: optionalInterval(PROGRESS_MIN_MS).describe(
    "Interval between each watcher's progress requests. Default: never.",
  ),
  rewatchEvery: optionalInterval(REWATCH_MIN_MS).describe(
    "Interval at which each watcher cancels its watch and creates a new one. Default: never.",
  ),
  watchFrom: z
    .union([z.enum(WATCH_STARTS), count(REVISIONS_AHEAD_MAX)])
    .default("next")
    .describe(
      "Where each watch starts: after the last revision received (`next`), at the oldest uncompacted revision (`oldest`), or this many revisions in the future. With `oldest`, watch latencies include replayed events.",
    ),
  watchPrevKv: z
    .boolean()
    .describe(
      "Whether the watchers request `prev_kv`. Under the profile `kubernetes` they always do. Default: every second one.",
    )
    .optional(),
  watchedKeys: count(KEYS_MAX)
    .nullable()
    .default(null)
    .describe("Number of consecutive keys per watcher. Default: all keys, or half of them for every second watcher."),
  plainWatcher: z
    .boolean()
    .describe(
      "Exempts each member's first watcher from the other settings of watchers and from `cancel`: it keeps one watch of all keys, on a connection of its own. Default: false.",
    )
    .optional(),
  users: count(100, 0)
    .default(0)
    .describe("Enables authentication with this many read-write users, assigned to the connections round-robin."),
  tokens: z
    .enum(["simple", "jwt"])
    .describe(
      "The users' tokens. `jwt` signs them with RS256 and a key that faultline makes. Not on Kubernetes. Default: `simple`.",
    )
    .optional(),
  workers: count(WORKERS_MAX)
    .describe("Threads that send the operation mix, each with a connection to every member. Default: 1.")
    .optional(),
  cancel: cancelSchema.describe("Cancels random requests of every workload in flight. Default: none.").optional(),
  mayOverload: z
    .boolean()
    .describe(
      "Accepts any rate of timeouts, backpressure, lost leaders and dropped proposals, but no other error. Most plans of a hunt set it. Default: only for a target with `+race`.",
    )
    .optional(),
});

const clientsSchema = clientFields.transform(
  ({ connectionsPerMember, deadline, watchersPerMember, progressEvery, rewatchEvery, ...rest }) => ({
    connectionsPerMember,
    deadlineMs: deadline,
    watchersPerMember,
    progressEveryMs: progressEvery,
    rewatchEveryMs: rewatchEvery,
    ...rest,
  }),
);

const resourcesSchema = z.strictObject({
  cpus: z.number().positive().max(1024).nullable().default(null).describe("CPU limit, in cores."),
  memoryMegabytes: count(MEGABYTES_MAX, 32).nullable().default(null).describe("Memory limit."),
  dataMegabytes: count(MEGABYTES_MAX, 1)
    .nullable()
    .default(null)
    .describe("Puts the data directory on a tmpfs of this size, which counts towards the memory limit."),
});

const epochsSchema = z
  .strictObject({
    every: duration
      .refine((ms) => ms >= EPOCH_MIN_MS && ms <= EPOCH_MAX_MS, "must be from 1s to 10m")
      .prefault(`${DEFAULT_EPOCHS.everyMs / 1000}s`)
      .describe("The length of an epoch. Under a heavy load, epochs end sooner."),
    keepMegabytes: count(MEGABYTES_MAX)
      .default(DEFAULT_EPOCHS.keepMegabytes)
      .describe("The disk budget for checked epochs. The oldest are deleted first, and those around a finding last."),
  })
  .transform(({ every, keepMegabytes }) => ({ everyMs: every, keepMegabytes }));

export const pluginPaths: z.ZodType<string[]> = z.array(z.string().min(1).max(4096)).max(20);

const tlsFields = {
  peerTls: z
    .boolean()
    .describe("Members use TLS between each other, with self-signed certificates. Processes only. Default: false.")
    .optional(),
  clientTls: z
    .literal([false, true, "mutual"])
    .describe(
      "Members serve their clients over TLS. With `mutual`, they also require a client certificate. faultline makes the certificates. Not on Kubernetes. Default: false.",
    )
    .optional(),
};

const namingFields = {
  name: z
    .string()
    .regex(
      new RegExp(`^[a-z0-9][a-z0-9-]{0,${PLAN_NAME_MAX - 1}}$`),
      `must be at most ${PLAN_NAME_MAX} lower-case letters, digits and dashes`,
    )
    .describe("Names the run folder and the report, and identifies the plan in a suite's history."),
  description: z
    .string()
    .max(PLAN_DESCRIPTION_MAX)
    .default("")
    .describe("One sentence on what the plan does, shown in the report."),
};

const planSchema = (kinds: PlanKinds) =>
  z.strictObject({
    ...namingFields,
    target: targetSchema(kinds.targets),
    runtime: z
      .enum(["process", "docker", "kubernetes"])
      .default("process")
      .describe("Run members as processes, as containers or as pods."),
    proxy: z
      .enum(["auto", "toxiproxy", "embedded"])
      .default("auto")
      .describe("Shopify's Toxiproxy or the embedded one. `auto` is the embedded one, or none if the run needs none."),
    members: count(MEMBERS_MAX).default(3).describe("Number of members, which are named n1, n2 and so on."),
    topology: topologySchema
      .describe("Places members and clients in sites with round-trip times between them.")
      .optional(),
    resources: resourcesSchema
      .default({ cpus: null, memoryMegabytes: null, dataMegabytes: null })
      .describe(
        "Limits for each member's container. Requires the runtime `docker` or `kubernetes`. Default: no limits.",
      ),
    logLevel: z.enum(["info", "debug"]).default("info").describe("The members' log level."),
    flags: flagsSchema
      .default({})
      .describe(
        "Extra etcd flags for every member, such as `snapshot-count: 100`. faultline sets names, directories, addresses, bootstrap and logging itself.",
      ),
    env: envSchema
      .describe(
        "Environment variables for every member, such as `ETCD_VERIFY: all`. Most need `--trust`. A flag of the plan or of a fault overrides the variable of the same setting.",
      )
      .optional(),
    ...tlsFields,
    plugins: pluginPaths
      .describe("Plugin files, relative to the plan. They run only with `--trust`, or if `--plugin` names them too.")
      .optional(),
    seed: z.int().nonnegative().describe("Seeds the load and the faults. Default: a random seed.").optional(),
    keys: keysSchema.prefault({}).describe("The keys and values that the operations use."),
    clients: clientsSchema.prefault({}).describe("Connections, timeouts, watchers and authentication."),
    ...workloadFields(kinds.workloads),
    apps: appsSchema.describe("Applications to run against the cluster. Their commands need `--trust`.").optional(),
    costs: costsSchema.optional(),
    phases: z.array(phaseSchema).min(1).max(50).describe("The stages of the load, in order. Required without `costs`."),
    thresholds: z
      .array(z.string().max(THRESHOLD_MAX_LENGTH))
      .max(THRESHOLDS_MAX)
      .default([])
      .describe("Pass/fail criteria on metrics, such as `put.steady.p99 < 50ms`."),
    faults: faultsSchema(kinds.faults).describe("The faults to inject, each during one phase."),
    checks: z
      .array(z.enum(kinds.checks.map(({ name }) => name)))
      .min(1)
      .describe(
        "The consistency checks to run on the history. Whatever `--set` adds to the plan brings its own. Default: all that apply to the plan.",
      )
      .optional(),
    failOnLog: logPatterns.optional(),
    epochs: epochsSchema
      .describe("Checks the run as it goes, in flat memory. Default: only if the plan is too long for one history.")
      .optional(),
    stopEarly: z
      .array(z.enum(STOP_CAUSES))
      .max(STOP_CAUSES.length)
      .describe("Ends the run at the first failure of a listed kind. Implies `epochs`.")
      .optional(),
  });

/** A plan file as parsed, before the seed, the checks and the faults' names and times are filled in. */
export type WrittenPlan = { [Key in keyof Plan as Exclude<Key, "keys" | "seed" | "checks" | "faults">]: Plan[Key] } & {
  readonly keys: KeySettings;
  readonly seed?: number | undefined;
  readonly checks?: readonly string[] | undefined;
  readonly faults: readonly WrittenFault[];
};

interface PlanSchemas {
  readonly parser: z.ZodType<WrittenPlan>;
  /** The parser of a plan with `costs`, which has no phases. */
  readonly costParser: z.ZodType<WrittenPlan>;
  /** The plan's JSON schema, including faultline's own `x-` keywords. */
  readonly json: JsonSchema;
}

const SCHEMAS = new WeakMap<PlanKinds, PlanSchemas>();

/** The plan's schemas for these kinds, built once per registry. */
export function planSchemas(kinds: PlanKinds): PlanSchemas {
  const known = SCHEMAS.get(kinds);
  if (known !== undefined) return known;
  const parser = planSchema(kinds);
  const costParser = parser.extend({ phases: z.array(z.never()).default([]) });
  const schemas = { parser, costParser, json: jsonSchemaOf(parser) };
  SCHEMAS.set(kinds, schemas);
  return schemas;
}
