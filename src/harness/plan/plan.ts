import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { readThresholds } from "../metrics/thresholds.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import {
  DEFAULT_KEYS,
  isExternal,
  MEMBERS_MAX,
  type Phase,
  type Plan,
  RATE_MAX,
  RECIPIENTS,
  WATCH_STARTS,
} from "../model/plan.ts";
import { type CheckSpec, checkMistakes, checksByDefault } from "./checks.ts";
import { parseAsWanted } from "./coerce.ts";
import { duration } from "./duration.ts";
import { type FaultSpec, faultMistakes, faultsSchema, plannedFaults } from "./faults.ts";
import { mistakesOf } from "./issues.ts";
import { type PlanFrame, planYaml, wordsOfRecord } from "./record.ts";
import { parseTarget, type TargetSpecs, targetForms, whyNotLaunched, whyNotTarget } from "./target.ts";
import { readPlanText, type ValidationError } from "./text.ts";
import { type WorkloadSpec, workloadErrors, workloadFields } from "./workloads.ts";

const CONCURRENCY_MAX = 10_000;
const STEPS_MAX = 100;
const PROGRESS_MIN_MS = 5;
const WATCH_AGAIN_MIN_MS = 20;
const REVISIONS_AHEAD_MAX = 1_000_000_000;
const KEYS_MAX = 10_000_000;
const VALUE_MAX_BYTES = 1 << 20;
/** Room for the number that makes it unique. */
const VALUE_MIN_BYTES = 16;
const MEGABYTES_MAX = 1 << 20;
const FLAG_MAX_LENGTH = 1000;
/** Where members live, how they find each other, and what they log. */
const OWN_FLAGS = /^(name|data-dir|wal-dir|config-file|log.*|(listen|advertise|initial|discovery)-.*)$/;
const THRESHOLDS_MAX = 200;
const THRESHOLD_MAX_LENGTH = 200;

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

const phaseSchema = z
  .strictObject({
    name: z.string().min(1).max(60),
    closed: z.strictObject({ concurrency: count(CONCURRENCY_MAX) }).optional(),
    open: z
      .strictObject({
        ratePerSecond: z.number().positive().max(RATE_MAX),
        arrivals: z.enum(["even", "poisson"]).default("poisson"),
        to: z.number().positive().max(RATE_MAX).describe("The rate at the end of the phase.").optional(),
        steps: count(STEPS_MAX, 2).describe("In so many steps; by itself it changes all the time.").optional(),
      })
      .refine(({ to, steps }) => steps === undefined || to !== undefined, {
        path: ["steps"],
        message: "steps lead from ratePerSecond `to` another rate",
      })
      .optional(),
    duration,
    mix: z.partialRecord(z.enum(OPERATION_CLASSES), z.number().nonnegative()),
    ask: z
      .union([z.partialRecord(z.enum(OPERATION_CLASSES), z.enum(RECIPIENTS)), z.enum(RECIPIENTS)])
      .describe("Whose clients send, as the phase begins: everything, or each class of operations.")
      .optional(),
    measured: z.boolean().default(true),
  })
  .transform((phase, context): Phase => {
    if ((phase.open === undefined) === (phase.closed === undefined)) {
      context.addIssue({ code: "custom", message: "a phase has either `open` (a rate) or `closed` (a concurrency)" });
      return z.NEVER;
    }
    if (Object.values(phase.mix).every((weight) => weight === 0)) {
      context.addIssue({ code: "custom", path: ["mix"], message: "at least one weight is above 0" });
      return z.NEVER;
    }
    const loop: Phase["loop"] =
      phase.closed !== undefined
        ? { kind: "closed", concurrency: phase.closed.concurrency }
        : { kind: "open", ...(phase.open as NonNullable<typeof phase.open>) };
    const { name, duration: durationMs, mix, ask, measured } = phase;
    return { name, loop, durationMs, mix, ...(ask === undefined ? {} : { ask }), measured };
  });

/** One size, or a map of sizes and their weights. */
const valueSizes = z.union([
  count(VALUE_MAX_BYTES, VALUE_MIN_BYTES),
  z
    .record(z.string(), z.number().nonnegative())
    .refine((weights) => Object.values(weights).some((weight) => weight > 0), "at least one weight is above 0")
    .refine(
      (weights) =>
        Object.keys(weights).every((size) => count(VALUE_MAX_BYTES, VALUE_MIN_BYTES).safeParse(Number(size)).success),
      `sizes are whole numbers of bytes from ${VALUE_MIN_BYTES} to ${VALUE_MAX_BYTES}`,
    ),
]);

const resourcesSchema = z
  .strictObject({
    cpus: z.number().positive().max(1024).nullable().default(null),
    memoryMegabytes: count(MEGABYTES_MAX, 32).nullable().default(null),
    dataMegabytes: count(MEGABYTES_MAX, 1).nullable().default(null),
  })
  .default({ cpus: null, memoryMegabytes: null, dataMegabytes: null });

const pluginPaths = z.array(z.string().min(1).max(4096)).max(20);

const headFields = (targets: TargetSpecs) => ({
  name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "lower-case letters, digits and dashes, at most 40"),
  description: z.string().max(500).default(""),
  target: targetSchema(targets),
});

const planFields = {
  runtime: z.enum(["process", "docker"]).default("process"),
  proxy: z.enum(["auto", "toxiproxy", "embedded"]).default("auto"),
  members: count(MEMBERS_MAX).default(3),
  resources: resourcesSchema,
  logLevel: z.enum(["info", "debug"]).default("info"),
  flags: z
    .record(
      z
        .string()
        .regex(/^[a-z][a-z0-9-]{0,79}$/, "a flag of etcd's without its dashes, as in snapshot-count")
        .refine((name) => !OWN_FLAGS.test(name), "faultline sets this flag itself"),
      z.union([z.string().max(FLAG_MAX_LENGTH), z.number(), z.boolean()]),
    )
    .default({})
    .describe("What each member is started with beside what faultline sets: snapshot-count: 100."),
  plugins: pluginPaths
    .describe("Plugin files, relative to the plan. They run only with `--trust`, or if `--plugin` names them too.")
    .optional(),
  seed: z.int().nonnegative().optional(),
  keys: z
    .strictObject({
      prefix: z.string().min(1).max(100).default(DEFAULT_KEYS.prefix),
      count: count(KEYS_MAX).default(DEFAULT_KEYS.count),
      distribution: z.enum(["uniform", "zipfian", "hot", "sequential"]).default(DEFAULT_KEYS.distribution),
      valueBytes: valueSizes.default(DEFAULT_KEYS.valueBytes),
      perRange: count(KEYS_MAX)
        .describe("Keys that a `range` reads at once: 1,000 by itself, or all where there are fewer.")
        .optional(),
    })
    .prefault({}),
  clients: z
    .strictObject({
      connectionsPerMember: count(100).default(1),
      deadline: duration.prefault("2s"),
      watchersPerMember: count(100, 0).default(1),
      progressEvery: duration
        .refine((ms) => ms >= PROGRESS_MIN_MS, { message: `at least ${PROGRESS_MIN_MS}ms` })
        .nullable()
        .default(null),
      watchAgainEvery: duration
        .refine((ms) => ms >= WATCH_AGAIN_MIN_MS, { message: `at least ${WATCH_AGAIN_MIN_MS}ms` })
        .nullable()
        .default(null)
        .describe("After this a watcher gives its watch up and begins another. By itself never."),
      watchFrom: z
        .union([z.enum(WATCH_STARTS), count(REVISIONS_AHEAD_MAX)])
        .default("next")
        .describe(
          "Where a watch begins: behind what its watcher has seen, at the oldest revision that is left, or so many revisions ahead.",
        ),
      watchedKeys: count(KEYS_MAX)
        .nullable()
        .default(null)
        .describe("So many keys each watcher watches; by itself all, or every second watcher half of them."),
      users: count(100, 0)
        .default(0)
        .describe(
          "Authentication is on: so many users, who may read and write every key, log in, the connections in turn. Nobody else is served.",
        ),
    })
    .transform(({ connectionsPerMember, deadline, watchersPerMember, progressEvery, watchAgainEvery, ...rest }) => ({
      connectionsPerMember,
      deadlineMs: deadline,
      watchersPerMember,
      progressEveryMs: progressEvery,
      watchAgainEveryMs: watchAgainEvery,
      ...rest,
    }))
    .prefault({}),
};

const loopFields = {
  phases: z.array(phaseSchema).min(1).max(50),
  thresholds: z.array(z.string().max(THRESHOLD_MAX_LENGTH)).max(THRESHOLDS_MAX).default([]),
};

const planSchema = (kinds: PlanKinds) =>
  z.strictObject({
    ...headFields(kinds.targets),
    ...planFields,
    ...workloadFields(kinds.workloads),
    ...loopFields,
    faults: faultsSchema(kinds.faults),
    checks: z
      .array(z.enum(kinds.checks.map(({ name }) => name)))
      .min(1)
      .describe("By itself all that the plan gives something to judge.")
      .optional(),
  });

/** The catalogues: every kind of thing that a plan can ask for. */
export interface PlanKinds {
  readonly targets: TargetSpecs;
  readonly faults: readonly FaultSpec[];
  /** Beside the operations. */
  readonly workloads: readonly WorkloadSpec[];
  readonly checks: readonly CheckSpec[];
  /** The plugin files that the kinds come from. A parsed plan names these, so that its run can be repeated. */
  readonly pluginFiles?: readonly string[];
}

function loadedPlugins({ pluginFiles = [] }: PlanKinds): Pick<Plan, "plugins"> {
  return pluginFiles.length === 0 ? {} : { plugins: pluginFiles };
}

/** The plan's `plugins` as written: they must be loaded before the rest can be parsed. Throws `PlanError`. */
export function pluginsNamedIn(text: string, file: string): readonly string[] {
  const written = readPlanText(text, file);
  const schema = z.object({ plugins: pluginPaths.optional() });
  const { plugins } = (written.value ?? {}) as { readonly plugins?: unknown };
  const parsed = parseAsWanted(schema, { plugins }, written.source);
  if (parsed.success) return parsed.data.plugins ?? [];
  throw written.refusal([{ path: ["plugins"], message: "expected a list of at most 20 file paths" }]);
}

/**
 * Reads a plan: the YAML that people write, or what a run has recorded in plan.json. `file` is only named in errors; `drawSeed` is asked
 * for a seed when the plan has none and must return a safe integer. Throws `PlanError` with one line for each mistake, "file:line:column path: what".
 */
export function parsePlan(text: string, file: string, drawSeed: () => number, kinds: PlanKinds): Plan {
  const written = readPlanText(text, file);
  const settings = withoutExtensions(wordsOfRecord(written.value, kinds.targets));
  const parsed = parseAsWanted(planSchema(kinds), settings, written.source);
  if (!parsed.success) throw written.refusal(mistakesOf(parsed.error.issues, planJsonSchema(kinds)));
  const { seed, faults, checks, plugins: _named, ...rest } = parsed.data;
  const unjudged = {
    ...rest,
    ...loadedPlugins(kinds),
    faults: plannedFaults(faults, rest.phases),
    seed: seed ?? drawSeed(),
    checks: [],
  };
  const plan: Plan = { ...unjudged, checks: checks ?? checksByDefault(unjudged, kinds.checks) };
  const mistakes = validatePlan(plan, kinds);
  if (mistakes.length > 0) throw written.refusal(mistakes);
  return plan;
}

/** What does not go together in a plan whose settings are right one by one. */
export function validatePlan(plan: Plan, kinds: PlanKinds): readonly ValidationError[] {
  return [
    ...crossChecks(plan),
    ...workloadErrors(plan, kinds.workloads),
    ...checkMistakes(plan, kinds.checks),
    ...faultMistakes(plan, kinds.faults),
    ...faultTargetErrors(plan, kinds),
  ];
}

/** Checks the other targets that faults start members with. */
function faultTargetErrors({ faults }: Plan, kinds: PlanKinds): readonly ValidationError[] {
  return faults.flatMap(({ fault }, i) => {
    const texts = kinds.faults.find(({ name }) => name === fault.kind)?.programs?.(fault) ?? [];
    return texts.flatMap((text) => {
      const message = whyNotLaunched(text, kinds.targets);
      const keys = Object.entries(fault).flatMap(([key, value]) => (value === text ? [key] : []));
      return message === null ? [] : [{ path: ["faults", i, fault.kind, ...keys.slice(0, 1)], message }];
    });
  });
}

/** Keys that begin with x- hold what is used elsewhere by its anchor, as in other tools' YAML. */
export function withoutExtensions(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith("x-")));
}

function crossChecks(plan: Plan): ValidationError[] {
  const issues: ValidationError[] = readThresholds(plan).errors.map(({ index: place, message }) => ({
    path: ["thresholds", place],
    message,
  }));
  const names = plan.phases.map((phase) => phase.name);
  plan.phases.forEach((phase, i) => {
    if (names.indexOf(phase.name) !== i)
      issues.push({ path: ["phases", i, "name"], message: `"${phase.name}" names an earlier phase` });
    const asked = typeof phase.ask === "object" ? Object.values(phase.ask) : [phase.ask];
    if (plan.members === 1 && asked.includes("follower"))
      issues.push({ path: ["phases", i, "ask"], message: "a single member has no followers" });
    if (phase.name === FINAL_PHASE)
      issues.push({ path: ["phases", i, "name"], message: `"${FINAL_PHASE}" is the name of the reads after the load` });
  });
  if (isExternal(plan.target) && Object.keys(plan.flags ?? {}).length > 0)
    issues.push({ path: ["flags"], message: "members that run already have been started with theirs" });
  return issues;
}

/** JSON schema of a plan file, for editors. */
export function planJsonSchema(kinds: PlanKinds): object {
  const schema = z.toJSONSchema(planSchema(kinds), { io: "input" });
  return { ...schema, patternProperties: { "^x-": {} } };
}

/** The plan as a person would write it, without what goes without saying: it reads back to the same plan. */
export function planText(plan: Plan, kinds: PlanKinds, frame?: PlanFrame): string {
  const isUsual = isDeepStrictEqual(plan.checks, checksByDefault(plan, kinds.checks));
  return planYaml(isUsual ? { ...plan, checks: [] } : plan, planJsonSchema(kinds), kinds.targets, frame);
}
