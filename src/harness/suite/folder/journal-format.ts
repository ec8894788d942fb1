/** The format of a line of a suite run's journal. */
import { z } from "zod";
import type { OwnerProcess } from "../../host/owner.ts";
import { DOUBT_CAUSES } from "../../model/doubts.ts";
import type { SuiteHost } from "../../model/suite-run.ts";
import { type Format, format, innerPath, number, text, texts, timestamp } from "../../stored/formats/format.ts";
import { BUILD, EVIDENCE, FAILURE } from "../../stored/formats/shared.ts";
import { ENTRY_COMPARISON, HOST, SUITE_METRIC } from "../../stored/formats/suite-run.ts";
import type { Attempt } from "../attempt.ts";
import { PARTS } from "../entry.ts";
import type { ProbeTimes } from "../run/host-probes.ts";

/** The `asks` of a folder that `merge` wrote. It equals that of no suite, so such a folder is never resumed. */
export const MERGED = "merge";

/** The facts that are fixed when a suite run starts. */
export interface JournalHeader {
  readonly format: 1;
  readonly suite: string;
  readonly seed: number;
  readonly startedAt: string;
  /** Identifies the suite's digest, label and shard. A suite run is resumed only if they are unchanged. */
  readonly asks: string;
  readonly faultlineVersion: string;
  readonly machine: Omit<SuiteHost, "probes">;
}

/** Release 2d1094b did not store these fields. */
type LaterField = "build" | "evidence" | "rules" | "crashes";
export type StoredAttempt = Omit<Attempt, LaterField> & Partial<Pick<Attempt, LaterField>>;

export type JournalLine =
  | ({ readonly type: "night" } & JournalHeader)
  | ({ readonly type: "owner" } & OwnerProcess)
  | { readonly type: "left" }
  | ({ readonly type: "run" } & StoredAttempt)
  | { readonly type: "host"; readonly machine: JournalHeader["machine"] }
  | { readonly type: "probe"; readonly times: ProbeTimes };

const cause = z.union([
  FAILURE,
  z.object({ kind: z.literal("inconclusive"), cause: z.enum(["unresponsive", "no-verdict", "harness-failed"]) }),
  z.object({ kind: z.literal("inconclusive"), cause: z.literal("host-stall") }),
  z.object({ kind: z.literal("inconclusive"), cause: z.literal("undecided"), check: text }),
]);

const serviceLevel = z.object({
  name: text,
  value: number,
  samples: number,
  durationNs: number,
  isFaulted: z.boolean(),
  higherNs: number.optional(),
  isStalled: z.literal(true).optional(),
});

const earlyEnd = z.object({
  failure: z.object({
    kind: z.enum(["violation", "crash", "liveness"]),
    check: text.optional(),
    stuck: text.optional(),
  }),
  fault: text.optional(),
  untested: text,
});

const attempt = z.object({
  part: z.enum(PARTS),
  plan: text,
  target: text,
  seed: number,
  tookMs: number,
  exitCode: z.int(),
  headline: text,
  command: text,
  version: text.nullable(),
  build: BUILD.nullish(),
  bothBuilds: z.tuple([BUILD, BUILD]).optional(),
  folder: innerPath.nullable(),
  evidence: z.array(EVIDENCE).optional(),
  broken: texts,
  rules: z.record(text, texts).optional(),
  failures: z.array(FAILURE).optional(),
  knownBugs: z.array(z.object({ bug: text, symptoms: z.array(FAILURE) })).optional(),
  crashes: z.array(text.nullable()).optional(),
  doubtsBesideCrashes: z.array(z.enum(DOUBT_CAUSES)).optional(),
  earlyEnds: z.array(earlyEnd).optional(),
  causes: z.record(text, z.union([cause, z.array(cause)])).optional(),
  missed: texts,
  missedBeyondTiming: texts.optional(),
  missedWidely: texts.optional(),
  figures: z.array(SUITE_METRIC),
  stalledFigures: z.array(SUITE_METRIC).optional(),
  serviceLevels: z.array(serviceLevel).optional(),
  comparison: ENTRY_COMPARISON.optional(),
  // Absent up to 0.9.0.
  findings: z.array(z.object({ failure: FAILURE, folder: text })).optional(),
  bisectEnds: z.object({ good: text, bad: text }).optional(),
  shrinkCommand: text.optional(),
  isPrevious: z.literal(true).optional(),
  pod: number.optional(),
  isNoisy: z.literal(true).optional(),
});

const header = z.object({
  format: z.literal(1),
  suite: text,
  seed: z.int(),
  startedAt: timestamp,
  asks: text,
  faultlineVersion: text,
  machine: HOST,
});

export const JOURNAL_LINE: Format<JournalLine> = format(
  z.discriminatedUnion("type", [
    header.extend({ type: z.literal("night") }),
    z.object({
      type: z.literal("owner"),
      pid: z.int().positive(),
      start: text,
      scope: text.optional(),
      machine: text.optional(),
    }),
    z.object({ type: z.literal("left") }),
    attempt.extend({ type: z.literal("run") }),
    z.object({ type: z.literal("host"), machine: HOST }),
    z.object({ type: z.literal("probe"), times: z.record(text, number) }),
  ]),
);
