import { z } from "zod";
import { durationError, parseDurationMs } from "../../../base/duration.ts";
import type { Acceptance } from "../../model/suite-run.ts";
import { forEditors } from "../../plan/aliases.ts";
import { parseLeniently } from "../../plan/coerce.ts";
import { duration } from "../../plan/duration.ts";
import { validationErrorsOf } from "../../plan/issues.ts";
import { jsonSchemaOf } from "../../plan/json-schema.ts";
import { withoutExtensions } from "../../plan/plan.ts";
import type { PlanText } from "../../plan/text.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE } from "../compare/schedule.ts";
import type { Keep, KnownFailure, Part } from "./suite.ts";

/** Those of a suite's parts that are lists of plans. */
export type ListPart = Extract<Part, "upgrades" | "plans" | "compare" | "search">;
export const LISTS: readonly ListPart[] = ["upgrades", "plans", "compare", "search"];

/** What stands in such a list; a name alone is the same as `plan` alone. */
export interface EntrySettings {
  readonly plan: string;
  readonly name?: string | undefined;
  readonly rate?: number | undefined;
  readonly duration?: string | undefined;
  readonly members?: number | undefined;
  readonly targets?: readonly string[] | undefined;
  readonly thresholds?: readonly string[];
  readonly metrics?: readonly string[] | undefined;
  /** The older spelling of `metrics`. */
  readonly figures?: readonly string[] | undefined;
  /** Of a comparison. */
  readonly budget?: string;
  readonly limits?: readonly string[];
}

/** A suite as it is written, with what goes without saying. */
export interface SuiteSettings extends Readonly<Record<ListPart, readonly EntrySettings[]>> {
  readonly name: string;
  readonly description: string;
  readonly budget: number;
  readonly targets: readonly string[];
  readonly against?: string | undefined;
  readonly reference?: string | undefined;
  readonly mustFail: { readonly plan: string; readonly target: string } | null;
  readonly thresholds: readonly string[];
  readonly metrics?: readonly string[] | undefined;
  /** The older spelling of `metrics`. */
  readonly figures?: readonly string[] | undefined;
  readonly known: readonly (Omit<KnownFailure, "rules"> & { readonly rule: readonly string[] })[];
  readonly regressions: "warn" | "fail";
  readonly accepted: readonly Acceptance[];
  readonly keep: Keep;
}

/** Of all plans together: each is a chart. */
export const FIGURES_MAX = 30;
const PLANS_MAX = 100;
const TARGETS_MAX = 20;
const KNOWN_MAX = 500;
const RULES_MAX = 20;
const ACCEPTED_MAX = 200;
const THRESHOLDS_MAX = 200;
const NIGHTS_MAX = 10_000;

const UNIT_BYTES = { KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 } as const;
const SIZE = /^\s*(\d+(?:\.\d+)?)\s*(KB|MB|GB|TB)\s*$/i;

/** Checked by `targetErrors`, because plugins add kinds of target. */
const target = z.string();
const targets = z.array(target).min(1).max(TARGETS_MAX);
const thresholds = z.array(z.string().max(200)).max(THRESHOLDS_MAX).default([]);
const metrics = z.array(z.string().max(200)).max(FIGURES_MAX, `at most ${FIGURES_MAX} metrics`).optional();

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
  context.addIssue({ code: "custom", message: `"${text}" is not a size: write 500MB or 10GB` });
  return z.NEVER;
});

const entry = z
  .strictObject({
    plan: z.string().min(1).describe("A file, or the name of a plan that ships."),
    name: z.string().min(1).max(60).describe("By itself the plan's; for one that stands here twice.").optional(),
    rate: z.number().positive().describe("As --rate of faultline run.").optional(),
    duration: z.string().describe("As --duration of faultline run.").optional(),
    members: z.int().positive().describe("As --members of faultline run.").optional(),
    targets: targets.describe("Instead of the suite's.").optional(),
    thresholds,
    metrics: metrics.describe("Metrics of this plan that the history tracks, in addition to the suite's."),
    figures: aliasOf("metrics", metrics),
  })
  .superRefine(oneSpelling("metrics", "figures"));
const compared = z.strictObject({
  plan: entry.shape.plan,
  name: entry.shape.name,
  targets: entry.shape.targets,
  budget: z
    .string()
    .refine((text) => budgetMistake(text) === null, { error: ({ input }) => budgetMistake(String(input)) })
    .describe("As --budget of faultline compare.")
    .default("15m"),
  limits: z.array(z.string().max(200)).max(THRESHOLDS_MAX).describe("As --limit of faultline compare.").default([]),
});

/** Why `faultline compare` would refuse this budget; null where it would not. */
function budgetMistake(text: string): string | null {
  const ms = parseDurationMs(text);
  if (ms === null) return durationError(text);
  return ms < BUDGET_MIN_MS || ms > BUDGET_MAX_MS ? BUDGET_RANGE : null;
}

function listOf<Entry extends z.ZodType<EntrySettings>>(one: Entry): z.ZodType<readonly EntrySettings[]> {
  return z
    .array(z.union([z.string().transform((plan) => one.parse({ plan })), one]))
    .max(PLANS_MAX)
    .default([]);
}

const known = z.strictObject({
  target,
  plan: z.string(),
  check: z.string().describe("The check that reports the violation.").nullable().default(null),
  rule: z
    .union([z.string().transform((rule) => [rule]), z.array(z.string()).max(RULES_MAX)])
    .describe("The violated rules of the check `watch`: Ordered, Reliable, ...")
    .default([]),
  crash: z
    .string()
    .trim()
    .min(1)
    .describe("Instead of `check`: a part of the crash signature.")
    .nullable()
    .default(null),
  issue: z.union([z.string(), z.number()]).transform(String).nullable().default(null),
});

const accepted = z.strictObject({
  since: z
    .string()
    // As YAML and `date` write times: with a space for the T, or no colon in the offset.
    .overwrite((text) => text.replace(/^([\d-]+) /, "$1T").replace(/(:\d\d) ?([+-]\d\d):?(\d\d)$/, "$1$2:$3"))
    .refine(isMoment, { error: ({ input }) => `"${input}" is not a time: write 2026-12-18 or 2026-12-18T02:00:00Z` })
    .describe("Suite runs from this date (UTC) or time on form the new baseline."),
  plan: z.string().describe("Default: every plan.").optional(),
  target: target.describe("Default: every target.").optional(),
  metric: z.string().describe("Default: every metric.").optional(),
  reason: z.string().max(500).describe("For readers of the suite file.").optional(),
});

/** A time needs its zone: it would otherwise mean something else on each machine. */
function isMoment(text: string): boolean {
  return z.iso.date().safeParse(text).success || z.iso.datetime({ offset: true }).safeParse(text).success;
}

const mustFail = z.strictObject({
  plan: z.string().min(1).default("promises"),
  target: target.default("mutant:read-locally"),
});

const folderCount = z.int().min(1).max(NIGHTS_MAX).optional();
const keep = z
  .strictObject({
    suiteRuns: folderCount.describe("How many suite runs keep their folders. Default: 30."),
    failuresPerKind: folderCount.describe(
      "How many runs with the same plan, target and failure keep theirs. Default: 3.",
    ),
    total: size.describe("The size limit for all folders together. Default: 10GB.").default(10 * UNIT_BYTES.GB),
    nights: aliasOf("suiteRuns", folderCount),
    failedOfAKind: aliasOf("failuresPerKind", folderCount),
  })
  .superRefine(oneSpelling("suiteRuns", "nights"))
  .superRefine(oneSpelling("failuresPerKind", "failedOfAKind"))
  .transform(
    (written): Keep => ({
      suiteRuns: written.suiteRuns ?? written.nights ?? 30,
      failuresPerKind: written.failuresPerKind ?? written.failedOfAKind ?? 3,
      totalBytes: written.total,
    }),
  );

const suiteSchema = z
  .strictObject({
    name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "lower-case letters, digits and dashes, at most 40"),
    description: z.string().max(500).default(""),
    budget: duration.describe("For the whole night, its own checks included."),
    targets: targets.default(["ts"]),
    against: target.describe("The build before, for `upgrades` and `compare`; --against wins over it.").optional(),
    reference: target
      .refine((text) => /^(ts|etcd)[=@]/.test(text), "a build that stays the same: etcd@3.7.3, etcd=BINARY or ts=DIR")
      .describe("A build that stays the same: its CPU before and after the night says whether the machine did, too.")
      .optional(),
    mustFail: mustFail
      .nullable()
      .describe("A server broken on purpose: a night that does not find it proves nothing. Null: without this check.")
      .default(mustFail.parse({})),
    upgrades: listOf(entry).describe("Plans with the fault `upgrade`, from the build before to each target."),
    plans: listOf(entry).describe("Run once on each target, and compared from night to night."),
    compare: listOf(compared).describe("Speed of each target beside the build before."),
    search: listOf(entry).describe("Run with fresh seeds for as long as there is time."),
    thresholds,
    metrics: metrics.describe("Metrics that the history tracks for every plan that has them; at most 30 in total."),
    figures: aliasOf("metrics", metrics),
    known: z.array(known).max(KNOWN_MAX).describe("Violations and crashes that do not fail the suite.").default([]),
    regressions: z
      .enum(["warn", "fail"])
      .describe("`fail`: a confirmed regression fails the suite until it is fixed or listed under `accepted`.")
      .default("warn"),
    accepted: z.array(accepted).max(ACCEPTED_MAX).describe("Regressions that become the new baseline.").default([]),
    keep: keep
      .describe("Folders of so many nights, of failed runs of a kind, and bytes; the history keeps every line.")
      .prefault({}),
  })
  .superRefine(oneSpelling("metrics", "figures"));

/** JSON schema of a suite, for editors. */
export function suiteJsonSchema(): object {
  return { ...forEditors(jsonSchemaOf(suiteSchema)), patternProperties: { "^x-": {} } };
}

/** For "did you mean", which should suggest only the standard spellings. */
function withoutAliases(schema: object): object {
  return JSON.parse(JSON.stringify(schema, (_, value) => (value?.deprecated === true ? undefined : value)));
}

/** Throws `PlanError` with a line for each setting that cannot stand there. */
export function readSettings(written: PlanText): SuiteSettings {
  const parsed = parseLeniently(suiteSchema, withoutExtensions(written.value), written.source);
  if (!parsed.success)
    throw written.toError(validationErrorsOf(parsed.error.issues, withoutAliases(suiteJsonSchema())));
  return parsed.data;
}
