/** The schema of suite files, for validation and for editors. */
import { z } from "zod";
import { durationError, parseDurationMs } from "../../../base/duration.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import type { Acceptance, Retention } from "../../model/suite-run.ts";
import { parseLeniently } from "../../plan/coerce.ts";
import { duration } from "../../plan/duration.ts";
import { validationErrorsOf } from "../../plan/issues.ts";
import { forEditors, isFields, jsonSchemaOf } from "../../plan/json-schema.ts";
import { withoutExtensions } from "../../plan/plan.ts";
import type { PlanText } from "../../plan/text.ts";
import type { ConformanceSettings, Part, SimulationSettings } from "../entry.ts";
import type { KnownFailure } from "../suite.ts";

/** The parts that a suite file writes as lists of plans. */
type ListPart = Extract<Part, "upgrades" | "plans" | "compare" | "hunts" | "search">;
export const LISTS: readonly ListPart[] = ["upgrades", "plans", "compare", "hunts", "search"];

/** One entry in a suite's list of plans. A bare name is short for `{ plan: NAME }`. */
export interface EntrySettings {
  readonly plan: string;
  readonly name?: string | undefined;
  readonly rate?: number | undefined;
  readonly duration?: string | undefined;
  readonly members?: number | undefined;
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  readonly targets?: readonly string[] | undefined;
  readonly thresholds?: readonly string[];
  readonly metrics?: readonly string[] | undefined;
  readonly optional?: boolean | undefined;
  /** These three are only in `plans`. */
  readonly comparePrevious?: boolean | undefined;
  readonly skipIfUnsupported?: boolean | undefined;
  readonly optionalSettings?: readonly string[] | undefined;
  /** Only comparisons have `limits` and `keepFaults`, only hunts `includeKnownBugs`, and only these two `budget`. */
  readonly budget?: string;
  readonly limits?: readonly string[];
  readonly keepFaults?: boolean | undefined;
  readonly includeKnownBugs?: boolean | undefined;
  /** Only in `compare`. */
  readonly skipWithoutAgainst?: boolean | undefined;
  /** Only in the entry that is generated from the suite's top-level key `conformance`. */
  readonly conformance?: ConformanceSettings;
  /** Only in the entry that is generated from the key `simulation`. */
  readonly simulation?: SimulationSettings;
}

/** The settings of a suite file, with defaults applied. */
export interface SuiteSettings extends Readonly<Record<ListPart, readonly EntrySettings[]>> {
  readonly name: string;
  readonly description: string;
  readonly budget: number;
  readonly targets: readonly string[];
  readonly against?: string | undefined;
  readonly reference?: string | undefined;
  readonly mustFail: { readonly plan: string; readonly target: string } | null;
  readonly fitSettings: boolean;
  readonly simulation?: SimulationSettings | undefined;
  readonly conformance: boolean | ConformanceSettings;
  readonly thresholds: readonly string[];
  readonly metrics?: readonly string[] | undefined;
  readonly known: readonly (Omit<KnownFailure, "rules"> & { readonly rule: readonly string[] })[];
  readonly core: readonly string[];
  readonly bugs: readonly string[];
  readonly regressions?: "warn" | "fail" | undefined;
  readonly accepted: readonly Acceptance[];
  readonly keep: Retention;
}

/** The maximum number of tracked metrics over all plans. Each one is a chart on the dashboard. */
export const METRICS_MAX = 30;
const PLANS_MAX = 100;
const TARGETS_MAX = 20;
export const KNOWN_MAX = 500;
const RULES_MAX = 20;
const ACCEPTED_MAX = 200;
const THRESHOLDS_MAX = 200;
const OPTIONAL_SETTINGS_MAX = 20;
const HUNT_MIN_MS = 10_000;
const SEEDS_MAX = 1_000_000;
const FOLDERS_MAX = 10_000;

const UNIT_BYTES = { KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 } as const;
const SIZE = /^\s*(\d+(?:\.\d+)?)\s*(KB|MB|GB|TB)\s*$/i;

/** Any string is accepted here, because plugins add kinds of target. `targetErrors` validates it later. */
const target = z.string();
const targets = z.array(target).min(1).max(TARGETS_MAX);
const thresholds = z.array(z.string().max(200)).max(THRESHOLDS_MAX).default([]);
const metrics = z.array(z.string().max(200)).max(METRICS_MAX, `at most ${METRICS_MAX} metrics`).optional();

const size = z.string().transform((text, context) => {
  const match = SIZE.exec(text);
  if (match !== null)
    return Number(match[1]) * UNIT_BYTES[(match[2] as string).toUpperCase() as keyof typeof UNIT_BYTES];
  context.addIssue({ code: "custom", message: `"${text}" is not a size; expected, for example, 500MB or 10GB` });
  return z.NEVER;
});

const entry = z.strictObject({
  plan: z.string().min(1).describe("A plan file, or the name of a built-in plan."),
  name: z
    .string()
    .min(1)
    .max(60)
    .describe(
      "The entry's name in outputs and in `known`. Required if the suite lists a plan twice. Default: `PLAN`, or `compare PLAN`.",
    )
    .optional(),
  rate: z
    .number()
    .positive()
    .describe("Requests per second in the busiest open-loop phase, as with `run --rate`.")
    .optional(),
  duration: z
    .string()
    .refine((text) => parseDurationMs(text) !== null, { error: ({ input }) => durationError(String(input)) })
    .describe("The total duration of the open-loop phases, as with `run --duration`.")
    .optional(),
  members: z.int().positive().describe("Overrides the plan's cluster size.").optional(),
  set: z
    .record(z.string(), z.unknown())
    .describe("Same as `--set`: a map from paths to values, such as `flags.election-timeout: 500`.")
    .optional(),
  targets: targets.describe("Overrides the suite's targets.").optional(),
  optional: z
    .boolean()
    .describe(
      "Runs the entry after the required entries, and skips it with a warning if too little of the budget remains. Default: false.",
    )
    .optional(),
  thresholds: thresholds.describe("Thresholds for this plan, in addition to the suite's thresholds."),
  metrics: metrics.describe(
    "Metrics of this plan to track across suite runs, in addition to the suite's `metrics`. Under `search`, they are only recorded.",
  ),
});
const planned = entry.extend({
  comparePrevious: z
    .boolean()
    .describe(
      "Also runs the plan on the previous build, and fails if outages, errors, elections or latencies are grossly worse on the target. Default: false.",
    )
    .optional(),
  skipIfUnsupported: z
    .boolean()
    .describe("Skips the entry with a warning if the build does not support one of the plan's faults. Default: false.")
    .optional(),
  optionalSettings: z
    .array(
      z
        .string()
        .regex(/^\w[\w.-]*$/, "expected a path, such as faults.1.defragment.interrupt")
        .max(200),
    )
    .max(OPTIONAL_SETTINGS_MAX)
    .describe(
      "Settings that the plan can run without, as paths such as `faults.1.defragment.interrupt`. If `skipIfUnsupported` or a target file would make the suite skip the entry, the suite omits these settings instead, and warns.",
    )
    .optional(),
});
const compared = z.strictObject({
  plan: entry.shape.plan,
  name: entry.shape.name,
  set: entry.shape.set,
  targets: entry.shape.targets,
  optional: entry.shape.optional,
  budget: z
    .string()
    .refine((text) => parseDurationMs(text) !== null, { error: ({ input }) => durationError(String(input)) })
    .describe(
      "The time limit for the comparison on each target, from 8m to 24h. For a plan with `costs`, the minimum is 1m.",
    )
    .default("15m"),
  limits: z
    .array(z.string().max(200))
    .max(THRESHOLDS_MAX)
    .describe(
      "How much worse than the previous build the target may be, as a list such as `[put.steady.p50 +10%, put.steady.p99 3x]`.",
    )
    .default([]),
  keepFaults: z
    .boolean()
    .describe(
      "Keeps the plan's `latency` and `packet-loss` faults that last for the whole measured phase, instead of measuring without faults. Default: false.",
    )
    .optional(),
  skipWithoutAgainst: z
    .boolean()
    .describe(
      "Runs the comparison only on targets that are the same store as the previous build. Without a previous build, the suite skips the comparison. Default: false.",
    )
    .optional(),
});

const hunted = z
  .strictObject({
    plan: z
      .string()
      .describe(
        "A plan that supplies the cluster, workloads and applications. The hunt then generates only the phases and faults. Default: none.",
      )
      .default(""),
    name: z
      .string()
      .min(1)
      .max(60)
      .describe(
        "The hunt's name. To list a finding of this hunt under `known`, use this name as `plan`. Default: `hunt`, or `hunt PLAN`.",
      )
      .optional(),
    set: entry.shape.set,
    targets: entry.shape.targets,
    optional: entry.shape.optional,
    budget: z
      .string()
      .refine((text) => (duration.safeParse(text).data ?? 0) >= HUNT_MIN_MS, "must be a duration from 10s to 168h")
      .describe("The time limit for the hunt on each target, including shrinking.")
      .default("15m"),
    includeKnownBugs: z
      .boolean()
      .describe(
        "Often generates plans that trigger the target's known bugs, and lets those bugs fail the hunt. Default: false.",
      )
      .optional(),
  })
  .refine(({ plan, set = {} }) => plan !== "" || Object.keys(set).length === 0, {
    path: ["set"],
    message: "requires `plan`",
  });

function listOf<Entry extends z.ZodType<EntrySettings>>(one: Entry): z.ZodType<readonly EntrySettings[]> {
  return z
    .array(z.union([z.string().transform((plan) => one.parse({ plan })), one]))
    .max(PLANS_MAX)
    .default([]);
}

const known = z.strictObject({
  target: target.describe(
    "A target of the suite, or `etcd@*` for every build of Go etcd. If you pass `--target`, the suite ignores the known failures of other targets.",
  ),
  plan: z.string().describe("The name of the suite's entry that fails."),
  check: z
    .string()
    .describe(
      "The check that reports the violation, or `liveness`. For a failure of the conformance test, use `row` or `differential`.",
    )
    .nullable()
    .default(null),
  rule: z
    .union([z.string().transform((rule) => [rule]), z.array(z.string()).max(RULES_MAX)])
    .describe(
      "The violated rules, such as `[Ordered, Unique]`. The checks `watch`, `lease`, `lock`, `recipes`, `restore`, `admin` and `v2` have rules, and so may a plugin's check. For the conformance test, list the failing rows or the differences here.",
    )
    .default([]),
  class: z
    .union([z.string().transform((name) => [name]), z.array(z.string()).min(1).max(RULES_MAX)])
    .describe(
      "The classes of anomaly, such as `stale read`. For a conformance row, the class is `wrong`, `unsupported` or `hang`. For a difference between builds, or a mismatch after a restart, copy the class that the suite prints. Default: all.",
    )
    .optional(),
  stuck: z
    .union([z.string().transform((name) => [name]), z.array(z.string()).min(1).max(RULES_MAX)])
    .describe(
      "With `check: liveness`, the requests that are stuck, such as `put` or `MemberPromote`. Required for the failure of a plan. For a hunt, omit it to match every liveness failure.",
    )
    .optional(),
  crash: z
    .string()
    .trim()
    .min(1)
    .describe(
      "Part of the signature (the fatal log message) of a crash, or of a failure that a member logged. Use either `crash` or `check`.",
    )
    .nullable()
    .default(null),
  limit: z
    .string()
    .trim()
    .max(200)
    .describe(
      "Accepts a regression in one cost up to this limit, such as `cost.put.cpu 3x`. Use it instead of `check` or `crash`.",
    )
    .optional(),
  issue: z
    .union([z.string(), z.number()])
    .describe("A URL or the number of an etcd issue, which is shown with the failure.")
    .transform(String)
    .nullable()
    .default(null),
  reason: z
    .string()
    .overwrite((text) => text.trim().replaceAll(/\s+/g, " "))
    .max(500)
    .describe("Why you accept the failure. Outputs show this text with the failure.")
    .optional(),
});

const accepted = z.strictObject({
  since: z
    .string()
    // Also accept times as YAML and `date` write them: a space instead of the T, or no colon in the offset.
    .overwrite((text) => text.replace(/^([\d-]+) /, "$1T").replace(/(:\d\d) ?([+-]\d\d):?(\d\d)$/, "$1$2:$3"))
    .refine(isDateOrTime, {
      error: ({ input }) => `"${input}" is not a time; expected, for example, 2026-12-18 or 2026-12-18T02:00:00Z`,
    })
    .describe("The date (in UTC) or time at which the new baseline starts. Earlier suite runs are not part of it."),
  plan: z
    .string()
    .describe("The name of the entry that regressed. A former name of the entry also works. Default: every plan.")
    .optional(),
  target: target
    .describe("The target that regressed. Any path to the same file also works. Default: every target.")
    .optional(),
  metric: z.string().describe("The metric that regressed. Default: every metric.").optional(),
  reason: z.string().max(500).describe("A note for readers of the suite file.").optional(),
});

/**
 * Whether the text is a date, or a time with its zone. Without a zone, a time would mean a different instant on each
 * machine.
 */
function isDateOrTime(text: string): boolean {
  return z.iso.date().safeParse(text).success || z.iso.datetime({ offset: true }).safeParse(text).success;
}

const mustFail = z.strictObject({
  plan: z.string().min(1).describe("The plan that must detect the bug.").default("safety"),
  target: target.describe("The server with the deliberate bug.").default("mutant:read-locally"),
});

const simulation = z.strictObject({
  seeds: z
    .int()
    .min(1)
    .max(SEEDS_MAX)
    .describe("The number of seeds. The entry passes only if each has run and passed."),
  fresh: z.boolean().describe("Draws new seeds in each suite run, instead of counting from seed 1.").default(false),
});

const conformance = z.strictObject({
  duration: duration
    .refine((ms) => ms <= 60_000, "must be at most 1m")
    .describe("How long to test each guarantee under load. Default: 3s.")
    .optional(),
  gateway: z.boolean().describe("Also tests the conformance rows through etcd's JSON gateway.").default(false),
  differential: z
    .boolean()
    .describe(
      "Also sends the same random requests to the target and the previous build, and compares the responses. Needs a previous build, unless a comparison of the suite has `skipWithoutAgainst`, which then skips this test too.",
    )
    .default(false),
  // A default value would change the digest of every suite, so that the runs of 0.6.0 could not be resumed.
  drawnSeed: z
    .boolean()
    .describe(
      "With `differential`, repeats that comparison with a new seed in each suite run, so that it sends other requests. Default: `false`.",
    )
    .optional(),
});

const folderCount = z.int().min(1).max(FOLDERS_MAX).optional();
const keep = z
  .strictObject({
    suiteRuns: folderCount.describe("How many suite runs keep their folders. Default: 30."),
    failuresPerKind: folderCount.describe(
      "How many folders are kept for each plan, target and kind of failure. Default: 3.",
    ),
    total: size.describe("The size limit for all folders together. Default: 10GB.").default(10 * UNIT_BYTES.GB),
  })
  .transform(
    (written): Retention => ({
      suiteRuns: written.suiteRuns ?? 30,
      failuresPerKind: written.failuresPerKind ?? 3,
      totalBytes: written.total,
    }),
  );

const suiteSchema = z.strictObject({
  name: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "must be at most 40 lower-case letters, digits and dashes")
    .describe("The suite's name in outputs and in its history."),
  description: z.string().max(500).describe("One sentence on what the suite is for.").default(""),
  budget: duration.describe("The time limit for the whole suite run, including its self-checks."),
  targets: targets
    .describe("The stores on which each entry runs. `--target` overrides this list, and the `targets` of each entry.")
    .default(["ts"]),
  against: target
    .describe(
      "The previous build, such as your last release. `upgrades` start from this build, and `compare` and `comparePrevious` compare each target with it. `--against` overrides this key.",
    )
    .optional(),
  reference: target
    .refine(
      (text) => /^(ts|etcd)[=@]/.test(text),
      `expected a build that never changes: etcd@${NEWEST_ETCD}, etcd=BINARY or ts=DIR`,
    )
    .describe(
      "A build that never changes, which the suite runs first and last to measure the host's speed. If this build's CPU per request changes, the host's speed has changed. faultline downloads a release for this key only if it has the suffix `+official`.",
    )
    .optional(),
  mustFail: mustFail
    .nullable()
    .describe(
      "A self-check: the suite runs a plan on a server with a deliberate bug, and the checks must detect that bug. `null` disables the self-check.",
    )
    .default(mustFail.parse({})),
  simulation: simulation
    .describe(
      "Runs `faultline sim` on each target that is `ts`, `ts=DIR` or `ts@git:`. Other stores and images have no simulator, and go without this entry.",
    )
    .optional(),
  conformance: z
    .union([z.boolean(), conformance])
    .describe(
      "Runs `faultline conformance` on each target. If there is a previous build, a conformance row fails only if its result is worse than on that build.",
    )
    .default(false),
  fitSettings: z
    .boolean()
    .describe(
      "If a build or the runtime does not support a setting in an entry's `set`, the suite omits that setting and warns.",
    )
    .default(false),
  upgrades: listOf(entry).describe(
    "Plans with the fault `upgrade`, which upgrade a cluster from the previous build to each target.",
  ),
  plans: listOf(planned).describe(
    "Plans that run once on each target. Their metrics are compared with earlier suite runs.",
  ),
  compare: listOf(compared).describe("Performance comparisons of each target with the previous build."),
  hunts: listOf(hunted).describe(
    "Hunts with random plans. Each finding fails the suite until you list it under `known`.",
  ),
  search: listOf(entry).describe("Plans that are repeated with new seeds until the budget is spent."),
  bugs: z
    .array(z.string())
    .max(PLANS_MAX)
    .describe(
      "Plans that reproduce old bugs of Go etcd, such as `etcd-18667`. They alternate with the runs of `search`. A plan runs only if the target supports all of it, and the previous build does not have the bug.",
    )
    .default([]),
  core: z
    .array(z.string())
    .max(PLANS_MAX)
    .describe(
      "The names of the core entries, which are always required, and run first. If `--budget` is smaller than the suite's `budget`, the suite may skip entries that are not listed here.",
    )
    .default([]),
  thresholds: thresholds.describe(
    "Thresholds for the entries of `upgrades`, `plans` and `search`. Each threshold applies to the entries that measure its metric.",
  ),
  metrics: metrics.describe(
    "Metrics to track across suite runs, for every plan that measures them. A suite can track at most 30 metrics in total.",
  ),
  known: z.array(known).max(KNOWN_MAX).describe("Violations and crashes that do not fail the suite.").default([]),
  regressions: z
    .enum(["warn", "fail"])
    .describe(
      "With `fail`, a confirmed regression fails every suite run until you fix or accept it, even if a later comparison is inconclusive. With `warn`, a regression of a tracked metric is only a warning. Default: `fail` if the suite lists `metrics`, otherwise `warn`.",
    )
    .optional(),
  accepted: z
    .array(accepted)
    .max(ACCEPTED_MAX)
    .describe("Regressions that you accept. The metric's new level becomes its baseline.")
    .default([]),
  keep: keep.describe("Retention limits for run folders. The history itself is never pruned.").prefault({}),
});

/** Whether a suite file, which has not been validated yet, has an entry that needs the previous build. */
export function asksForPrevious(written: object): boolean {
  const plans = "plans" in written && Array.isArray(written.plans) ? written.plans : [];
  const comparisons = "compare" in written && Array.isArray(written.compare) ? written.compare : [];
  const conformance = "conformance" in written ? written.conformance : undefined;
  return (
    "upgrades" in written ||
    (isFields(conformance) && conformance["differential"] === true && comparisons.length === 0) ||
    comparisons.some((one) => one?.skipWithoutAgainst !== true) ||
    plans.some((one) => one?.comparePrevious === true)
  );
}

/** The JSON schema of a suite file, for editors. */
export function suiteJsonSchema(): object {
  return { ...forEditors(jsonSchemaOf(suiteSchema)), patternProperties: { "^x-": {} } };
}

/**
 * Validates a suite file's settings and applies the defaults. Throws `PlanError` with one line for each invalid
 * setting.
 */
export function readSettings(written: PlanText): SuiteSettings {
  return readWith(suiteSchema, written);
}

const knownFileSchema = z.strictObject({ known: suiteSchema.shape.known });

/** Like `readSettings`, for a file that has only the key `known`. */
export function readKnown(written: PlanText): readonly KnownFailure[] {
  return knownFailuresOf(readWith(knownFileSchema, written).known, written);
}

/** Completes the validated `entries` from the text, since validation treats a key without a value as omitted. */
export function knownFailuresOf(entries: SuiteSettings["known"], { value }: PlanText): readonly KnownFailure[] {
  const asWritten = isFields(value) ? [value["known"]].flat() : [];
  return entries.map(({ rule, ...rest }, i) => {
    const fields = asWritten[i];
    const blankKeys = ["rule", "class", "stuck"].filter((key) => isFields(fields) && fields[key] === null);
    return { ...rest, rules: rule, ...(blankKeys.length > 0 && { blankKeys }) };
  });
}

function readWith<Settings>(schema: z.ZodType<Settings>, written: PlanText): Settings {
  const parsed = parseLeniently(schema, withoutExtensions(written.value), written.source);
  if (!parsed.success) throw written.toError(validationErrorsOf(parsed.error.issues, jsonSchemaOf(schema)));
  return parsed.data;
}
