/** The formats of the values that several stored files hold. */
import { z } from "zod";
import { API_ROWS } from "../../model/api-rows.ts";
import { BUILD_ORIGINS, type BuildIdentity } from "../../model/build.ts";
import { DOUBT_CAUSES, type DoubtCause } from "../../model/doubts.ts";
import { ERROR_CLASSES } from "../../model/etcd-errors.ts";
import { type Failure, LIVENESS_CAUSES } from "../../model/failure.ts";
import { HARMS } from "../../model/harm.ts";
import type { MetricUnit } from "../../model/metric.ts";
import { EVIDENCE_KINDS, type Evidence, type Outcome } from "../../model/outcome.ts";
import type { WindowSummary } from "../../model/samples.ts";
import { DEVIATIONS, PROFILES, type StoreTraits } from "../../model/store-traits.ts";
import type { Threshold } from "../../model/threshold.ts";
import { WAIVER_NAMES } from "../../policy/waivers.ts";
import { type Format, format, number, text, texts } from "./format.ts";
import { QUALIFIER } from "./qualifiers.ts";

export const UNIT: Format<MetricUnit> = format(
  z.enum(["ns", "share", "per-second", "bytes", "count", "bytes-per-hour", "count-per-hour", "ns-per-hour"]),
);
export const COMPARISON: Format<Threshold["comparison"]> = format(z.enum(["<", "<=", ">", ">="]));
export const WINDOW: Format<WindowSummary["name"]> = format(z.enum(["before", "during", "after"]));
export const BUILD: Format<BuildIdentity> = format(
  z.object({
    version: text,
    commit: text.nullable(),
    dirty: z.boolean(),
    hash: text.optional(),
    tree: text.optional(),
    origin: z.enum(BUILD_ORIGINS).optional(),
    compiler: text.optional(),
  }),
);
export const TRAITS: Format<StoreTraits> = format(
  z.object({
    profile: z.enum(PROFILES),
    deviations: z.array(z.enum(DEVIATIONS)),
    lacks: z.array(z.enum(API_ROWS)).optional(),
  }),
);

export const FAILURE: Format<Failure> = format(
  z.discriminatedUnion("kind", [
    z.object({
      kind: z.literal("violation"),
      check: text,
      rule: text.optional(),
      class: text.optional(),
      shape: text.optional(),
      variant: text.optional(),
    }),
    z.object({ kind: z.literal("crash"), site: text.nullable(), isLogged: z.literal(true).optional() }),
    z.object({ kind: z.literal("liveness"), cause: z.enum(LIVENESS_CAUSES), stuck: text.optional() }),
  ]),
);

const source = z.discriminatedUnion("type", [
  z.object({ type: z.literal("run") }),
  z.object({ type: z.enum(["check", "threshold", "row", "test"]), name: text }),
]);

const kind = z.enum(EVIDENCE_KINDS);
const cause = z.enum(DOUBT_CAUSES).optional();
const coverage = z.object({
  runs: number,
  requests: number,
  checkedRequests: number,
  runsWithFailover: number,
  runsWithLoadAfterFaults: number,
  runsWithLoadBeforeFaults: number.optional(),
  runsWithLoadInFaults: number.optional(),
  excusedBy: z.object({ fault: text, otherFaults: number, isFloorChecked: z.boolean() }).optional(),
  lacksPromise: z.literal(true).optional(),
});
const outage = z.object({
  what: text,
  sinceNs: number,
  untilNs: number,
  members: texts.optional(),
  laterMembers: z.record(text, number).optional(),
  errorClass: z.enum(ERROR_CLASSES).optional(),
  text,
});
const limitedBy = ["limited-by-harness", "limited-by-host"] as const;
const evidence = z.object({
  subject: text,
  source: source.optional(),
  summary: text,
  details: texts.optional(),
  durationMs: number.optional(),
  failures: z.array(FAILURE).optional(),
  harm: z.enum(HARMS).optional(),
  declarable: z.array(z.object({ finding: text, deviation: text })).optional(),
  isCutShort: z.literal(true).optional(),
  difference: z
    .object({ rules: texts, isVarying: z.literal(true).optional(), isOfExtraSeed: z.literal(true).optional() })
    .optional(),
  missingInGateway: text.optional(),
  outages: z.array(outage).optional(),
  fault: text.optional(),
  issues: texts.optional(),
  entry: z.object({ plan: text, target: text }).optional(),
  suspected: z.array(z.object({ plan: text, target: text })).optional(),
  replacedTargets: texts.optional(),
  example: text.optional(),
  missing: z.literal("restore-program").optional(),
  isOfPreviousBuild: z.literal(true).optional(),
  isDiskFull: z.literal(true).optional(),
  window: z.object({ startNs: number, endNs: number }).optional(),
  coverage: coverage.optional(),
  advice: text.optional(),
  asCaveat: z.enum([...limitedBy, "cpu-limit", "shared-node", "steps-disagree", "unconfirmed-capacity"]).optional(),
  qualifiers: z.array(QUALIFIER).optional(),
  waived: z.object({ by: z.enum(WAIVER_NAMES), kind, count: number.optional() }).optional(),
});

/** Releases up to 4da1c54c stored no cause of a doubt. Readers add it with `typedEvidence`. */
export const EVIDENCE: Format<Evidence> = format(
  z.discriminatedUnion("kind", [
    evidence.extend({ kind: z.literal("inconclusive"), cause: cause as z.ZodType<DoubtCause> }),
    evidence.extend({ kind: kind.exclude(["inconclusive"]), cause }),
  ]),
);

export const OUTCOME: Format<Outcome> = format(
  z.object({
    status: z.enum(["PASS", "FAIL", "INCONCLUSIVE"]),
    exitCode: z.int(),
    reasons: z.array(EVIDENCE),
    notes: z.array(EVIDENCE),
    waived: z.array(z.object({ by: z.enum(WAIVER_NAMES), count: number })).optional(),
  }),
);
