/** The schema of suite files, for validation and for editors. */
import { z } from "zod";
import { durationError, parseDurationMs } from "../../../base/duration.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import type { Acceptance } from "../../model/suite-run.ts";
import { forEditors } from "../../plan/aliases.ts";
import { parseLeniently } from "../../plan/coerce.ts";
import { duration } from "../../plan/duration.ts";
import { validationErrorsOf } from "../../plan/issues.ts";
import { isFields, jsonSchemaOf } from "../../plan/json-schema.ts";
import { withoutExtensions } from "../../plan/plan.ts";
import type { PlanText } from "../../plan/text.ts";
import type { ConformanceSettings, Part } from "../entry.ts";
import type { KnownFailure, Retention } from "../suite.ts";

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
  /** The older spelling of `metrics`. */
  readonly figures?: readonly string[] | undefined;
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
  readonly conformance: boolean | ConformanceSettings;
  readonly thresholds: readonly string[];
  readonly metrics?: readonly string[] | undefined;
  /** The older spelling of `metrics`. */
  readonly figures?: readonly string[] | undefined;
  readonly known: readonly (Omit<KnownFailure, "rules"> & { readonly rule: readonly string[] })[];
  readonly core: readonly string[];
  readonly bugs: readonly string[];
  readonly regressions: "warn" | "fail";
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
const FOLDERS_MAX = 10_000;

const UNIT_BYTES = { KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 } as const;
const SIZE = /^\s*(\d+(?:\.\d+)?)\s*(KB|MB|GB|TB)\s*$/i;

/** Any string is accepted here, because plugins add kinds of target. `targetErrors` validates it later. */
const target = z.string();
const targets = z.array(target).min(1).max(TARGETS_MAX);
const thresholds = z.array(z.string().max(200)).max(THRESHOLDS_MAX).default([]);
const metrics = z.array(z.string().max(200)).max(METRICS_MAX, `at most ${METRICS_MAX} metrics`).optional();

/** An older spelling of the key `standard`. It stays valid, and editors show it as deprecated. */
function aliasOf<Schema extends z.ZodType>(standard: string, schema: Schema): Schema {
  return schema.meta({ deprecated: true, description: `Older spelling of \`${standard}\`.` });
}

/** A refinement that rejects a map with both spellings of a key. */
function oneSpelling(
  standard: string,
  alias: string,
): (map: Record<string, unknown>, context: z.RefinementCtx) => void {
  return (map, context) => {
    if (map[standard] === undefined || map[alias] === undefined) return;
    context.addIssue({
      code: "custom",
      path: [alias],
      message: `an older spelling of ${standard}; use only ${standard}`,
    });
  };
}

/** The metrics that a suite or an entry lists, and the key that they are written under. */
export function listedMetrics({ metrics, figures }: Pick<EntrySettings, "metrics" | "figures">): {
  readonly key: string;
  readonly names: readonly string[];
} {
  return figures === undefined ? { key: "metrics", names: metrics ?? [] } : { key: "figures", names: figures };
}

const size = z.string().transform((text, context) => {
  const match = SIZE.exec(text);
  if (match !== null)
    return Number(match[1]) * UNIT_BYTES[(match[2] as string).toUpperCase() as keyof typeof UNIT_BYTES];
  context.addIssue({ code: "custom", message: `"${text}" is not a size; expected, for example, 500MB or 10GB` });
  return z.NEVER;
});

const entry = z
  .strictObject({
    plan: z.string().min(1).describe("A plan file, or the name of a shipped plan."),
    name: z
      .string()
      .min(1)
      .max(60)
      .describe(
        "Names the entry in outputs and in `known`. Needed if a plan is listed twice. Default: `PLAN`, or `compare PLAN`.",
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
      .describe("Runs after the other entries, and is skipped with a warning if it does not fit. Default: false.")
      .optional(),
    thresholds: thresholds.describe("Thresholds for this plan, in addition to the suite's."),
    metrics: metrics.describe("Metrics of this plan that the history tracks, in addition to the suite's."),
    figures: aliasOf("metrics", metrics),
  })
  .superRefine(oneSpelling("metrics", "figures"));
const planned = entry.safeExtend({
  comparePrevious: z
    .boolean()
    .describe("Fails if outages, errors, elections or latencies are grossly worse than on `against`. Default: false.")
    .optional(),
  skipIfUnsupported: z
    .boolean()
    .describe("Skips the plan with a warning on a build that cannot take one of its faults. Default: false.")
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
      "Paths of the plan's settings that are left out, with a warning, where `skipIfUnsupported` or a target file would skip the entry.",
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
    .describe("The time for the comparison on each target, from 8m to 24h, or from 1m for a plan with `costs`.")
    .default("15m"),
  limits: z
    .array(z.string().max(200))
    .max(THRESHOLDS_MAX)
    .describe("How much worse the target may be, as a list such as `[put.steady.p50 +10%, put.steady.p99 3x]`.")
    .default([]),
  keepFaults: z
    .boolean()
    .describe("Measures under the plan's delays that cover its measured phase. Default: false.")
    .optional(),
  skipWithoutAgainst: z
    .boolean()
    .describe("Runs only on the targets of the same store as `against`, and on none without it. Default: false.")
    .optional(),
});

const hunted = z
  .strictObject({
    plan: z
      .string()
      .describe("A plan whose cluster, workloads and applications the hunt keeps. Default: none.")
      .default(""),
    name: z
      .string()
      .min(1)
      .max(60)
      .describe("The `plan` of its `known` entries. Default: `hunt`, or `hunt PLAN`.")
      .optional(),
    set: entry.shape.set,
    targets: entry.shape.targets,
    optional: entry.shape.optional,
    budget: z
      .string()
      .refine((text) => (duration.safeParse(text).data ?? 0) >= HUNT_MIN_MS, "must be a duration from 10s to 168h")
      .describe("The time for the hunt on each target, including shrinking.")
      .default("15m"),
    includeKnownBugs: z
      .boolean()
      .describe("Triggers the target's known bugs often, and fails for them. Default: false.")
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
    "A target of the suite, or `etcd@*` for every build of Go etcd. With `--target`, entries for other targets are ignored.",
  ),
  plan: z.string().describe("The name of the suite's entry that fails."),
  check: z
    .string()
    .describe("The check that reports the violation, or `liveness`. For `conformance`: `row` or `differential`.")
    .nullable()
    .default(null),
  rule: z
    .union([z.string().transform((rule) => [rule]), z.array(z.string()).max(RULES_MAX)])
    .describe(
      "The violated rules of the check `watch`, `lease` or `lock`, such as `[Ordered, Unique]`. For `conformance`: the rows or differences.",
    )
    .default([]),
  class: z
    .union([z.string().transform((name) => [name]), z.array(z.string()).min(1).max(RULES_MAX)])
    .describe(
      "The classes of anomaly, such as `stale read`. For a row: `wrong`, `unsupported` or `hang`. For a difference, or a mismatch after a restart: as the suite prints it. Default: all.",
    )
    .optional(),
  stuck: z
    .union([z.string().transform((name) => [name]), z.array(z.string()).min(1).max(RULES_MAX)])
    .describe(
      "For `liveness`: what is stuck, such as `put` or `MemberPromote`. Required for a plan; for a hunt, default: all.",
    )
    .optional(),
  crash: z
    .string()
    .trim()
    .min(1)
    .describe("A substring of the signature of a crash or a logged failure. Use either this or `check`.")
    .nullable()
    .default(null),
  limit: z
    .string()
    .trim()
    .max(200)
    .describe("Instead of `check` or `crash`: the limit up to which a cost is accepted, such as `cost.put.cpu 3x`.")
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
    .describe("Why it is accepted, which is shown with the failure.")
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
    .describe("Suite runs from this date (UTC) or time on form the new baseline."),
  plan: z.string().describe("The entry that regressed, by its name or an earlier one. Default: every plan.").optional(),
  target: target.describe("The target, spelled as the suite runs it. Default: every target.").optional(),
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
  plan: z
    .string()
    .min(1)
    .describe("The plan that must detect the bug. `promises` is the older name of `safety`.")
    .default("promises"),
  target: target.describe("The server with the bug.").default("mutant:read-locally"),
});

const conformance = z.strictObject({
  duration: duration
    .refine((ms) => ms <= 60_000, "must be at most 1m")
    .describe("The time under load for each guarantee. Default: 3s.")
    .optional(),
  gateway: z.boolean().describe("Also sends the rows through the JSON gateway.").default(false),
  differential: z
    .boolean()
    .describe("With `against`, also sends the same random requests to both builds, and compares the responses.")
    .default(false),
  // A default value would change the digest of every suite, so that the runs of 0.6.0 could not be resumed.
  drawnSeed: z
    .boolean()
    .describe("With `differential`, repeats that test with other requests in each suite run. Default: `false`.")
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
    nights: aliasOf("suiteRuns", folderCount),
    failedOfAKind: aliasOf("failuresPerKind", folderCount),
  })
  .superRefine(oneSpelling("suiteRuns", "nights"))
  .superRefine(oneSpelling("failuresPerKind", "failedOfAKind"))
  .transform(
    (written): Retention => ({
      suiteRuns: written.suiteRuns ?? written.nights ?? 30,
      failuresPerKind: written.failuresPerKind ?? written.failedOfAKind ?? 3,
      totalBytes: written.total,
    }),
  );

const suiteSchema = z
  .strictObject({
    name: z
      .string()
      .regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "must be at most 40 lower-case letters, digits and dashes")
      .describe("Names the suite in outputs and in the history."),
    description: z.string().max(500).describe("One sentence on what the suite is for.").default(""),
    budget: duration.describe("The time limit for the whole suite run, including its self-checks."),
    targets: targets
      .describe("The stores on which each entry runs. `--target` overrides them, and those of the entries.")
      .default(["ts"]),
    against: target
      .describe("The previous build, for `upgrades`, `compare` and `comparePrevious`. `--against` overrides it.")
      .optional(),
    reference: target
      .refine(
        (text) => /^(ts|etcd)[=@]/.test(text),
        `expected a pinned build: etcd@${NEWEST_ETCD}, etcd=BINARY or ts=DIR`,
      )
      .describe(
        "A pinned build that runs first and last. A change in its CPU per request shows that the host's speed changed. A release is downloaded only if it has `+official`.",
      )
      .optional(),
    mustFail: mustFail
      .nullable()
      .describe("A self-check on a server with a deliberate bug, which must be detected. `null` disables it.")
      .default(mustFail.parse({})),
    conformance: z
      .union([z.boolean(), conformance])
      .describe("Runs `faultline conformance` on each target. With `against`, a row fails only if it has become worse.")
      .default(false),
    fitSettings: z
      .boolean()
      .describe("Leaves out, with a warning, each key of an entry's `set` that a build or the runtime rules out.")
      .default(false),
    upgrades: listOf(entry).describe("Plans with the fault `upgrade`, from the previous build to each target."),
    plans: listOf(planned).describe(
      "Plans that run once on each target. Their metrics are compared with earlier suite runs.",
    ),
    compare: listOf(compared).describe("Performance comparisons of each target with the previous build."),
    hunts: listOf(hunted).describe("Hunts with random plans. Each finding fails the suite until `known` names it."),
    search: listOf(entry).describe("Plans that are repeated with new seeds until the budget is spent."),
    bugs: z
      .array(z.string())
      .max(PLANS_MAX)
      .describe(
        "Plans of Go etcd's bugs, such as `etcd-18667`, that take turns with `search` if they fit the target and the previous build lacks the bug.",
      )
      .default([]),
    core: z
      .array(z.string())
      .max(PLANS_MAX)
      .describe(
        "The names of entries that run first and always. With a smaller `--budget`, the others may then be left out.",
      )
      .default([]),
    thresholds: thresholds.describe(
      "Thresholds for each entry of `upgrades`, `plans` and `search` that has the metric.",
    ),
    metrics: metrics.describe("Metrics that the history tracks for every plan that has them; at most 30 in total."),
    figures: aliasOf("metrics", metrics),
    known: z.array(known).max(KNOWN_MAX).describe("Violations and crashes that do not fail the suite.").default([]),
    regressions: z
      .enum(["warn", "fail"])
      .describe(
        "`fail`: a confirmed regression fails the suite until it is fixed or accepted, even while a comparison is undecided.",
      )
      .default("warn"),
    accepted: z.array(accepted).max(ACCEPTED_MAX).describe("Regressions that become the new baseline.").default([]),
    keep: keep.describe("Retention limits for run folders. The history itself is never pruned.").prefault({}),
  })
  .superRefine(oneSpelling("metrics", "figures"));

/** Whether a suite file, which has not been validated yet, has an entry that needs the previous build. */
export function asksForPrevious(written: object): boolean {
  const plans = "plans" in written && Array.isArray(written.plans) ? written.plans : [];
  const comparisons = "compare" in written && Array.isArray(written.compare) ? written.compare : [];
  return (
    "upgrades" in written ||
    comparisons.some((one) => one?.skipWithoutAgainst !== true) ||
    plans.some((one) => one?.comparePrevious === true)
  );
}

/** The JSON schema of a suite file, for editors. */
export function suiteJsonSchema(): object {
  return { ...forEditors(jsonSchemaOf(suiteSchema)), patternProperties: { "^x-": {} } };
}

/** Removes deprecated aliases from a schema, so that "did you mean" suggests only standard spellings. */
function withoutAliases(schema: object): object {
  return JSON.parse(JSON.stringify(schema, (_, value) => (value?.deprecated === true ? undefined : value)));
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
  if (!parsed.success)
    throw written.toError(validationErrorsOf(parsed.error.issues, withoutAliases(jsonSchemaOf(schema))));
  return parsed.data;
}
