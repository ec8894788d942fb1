/** The format of a line of the suite history. */
import { z } from "zod";
import { BUILD_ORIGINS } from "../../model/build.ts";
import { CHANGE_KINDS } from "../../model/fit.ts";
import type { EntryComparison, SuiteHost, SuiteMetric, SuiteRun } from "../../model/suite-run.ts";
import { type Format, fileName, format, innerPath, number, text, texts, timestamp } from "./format.ts";
import { BISECT_COMMANDS, COMMIT_LOG, ONSET, SLOWER_FUNCTION, SUITE_BISECTION } from "./onset.ts";
import { QUALIFIER } from "./qualifiers.ts";
import { BUILD, COMPARISON, EVIDENCE, OUTCOME, UNIT } from "./shared.ts";

const host = z.object({ cpu: text, cores: number, node: text, filesystem: text, usableCores: number.optional() });
const probe = z.object({ name: text, beforeNs: number, afterNs: number, ratio: number.nullable() });

export const HOST: Format<Omit<SuiteHost, "probes">> = format(host);

export const SUITE_METRIC: Format<SuiteMetric> = format(
  z.object({
    name: text,
    value: number,
    unit: UNIT,
    better: z.enum(["lower", "higher"]),
    revision: number.optional(),
    path: z.enum(["direct", "embedded", "toxiproxy"]).optional(),
    origin: z.enum(BUILD_ORIGINS).optional(),
    qualifiers: z.array(QUALIFIER).optional(),
    caveat: text.optional(),
  }),
);

const otherRuns = z.array(
  z.object({
    seed: number,
    tookMs: number,
    headline: text,
    report: innerPath.nullable(),
  }),
);
const pairedMetric = z.object({ name: text, value: number, previous: number, limit: number });

/** A change of -100 % has no logarithm. */
const share = z.number().gt(-1);
const pairedChange = z.object({
  metric: text,
  unit: UNIT,
  pairs: number,
  pinnedValue: number.optional(),
  value: number.optional(),
  change: share,
  low: share.nullable(),
  high: share.nullable(),
  spread: number.optional(),
  limit: z.object({ text, share, factor: number.optional(), required: z.boolean() }),
  status: z.enum(["PASS", "FAIL", "INCONCLUSIVE"]),
  bound: z.enum(["lower", "upper"]).optional(),
  isImprovement: z.literal(true).optional(),
});
const caseRatios = z.object({
  ratios: z.record(text, z.number().positive()),
  pairs: number.optional(),
  revision: number.optional(),
});

export const ENTRY_COMPARISON: Format<EntryComparison> = format(
  z.object({
    pinned: z.object({ target: text, build: BUILD }),
    changes: z.array(pairedChange),
    costs: z.record(text, caseRatios).optional(),
    costsRevision: number.optional(),
    bisect: text.optional(),
    newPin: text.optional(),
    isProfiled: z.literal(true).optional(),
    slowerFunction: SLOWER_FUNCTION.optional(),
    fullBudgetMs: number.optional(),
  }),
);

const acceptingEntry = z.object({
  target: text,
  plan: text,
  check: text.optional(),
  rule: text.optional(),
  class: text.optional(),
  stuck: text.optional(),
  crash: text.optional(),
  limit: text.optional(),
});

const entry = z.object({
  plan: text,
  target: text,
  version: text.nullable(),
  seed: number,
  outcome: z.enum(["passed", "failed", "known", "inconclusive", "skipped"]),
  exitCode: z.int(),
  headline: text,
  command: text,
  report: innerPath.nullable(),
  changes: z.array(z.object({ kind: z.enum(CHANGE_KINDS), name: text, becomes: text.optional() })).optional(),
  issues: texts.optional(),
  isBugPlan: z.literal(true).optional(),
  acceptedBy: z.array(acceptingEntry).optional(),
  isUnfit: z.literal(true).optional(),
  times: number.optional(),
  superseded: otherRuns.optional(),
  previous: z.object({ target: text, runs: otherRuns, pairs: z.array(z.array(pairedMetric)) }).optional(),
  comparison: ENTRY_COMPARISON.optional(),
  broken: texts,
  figures: z.array(SUITE_METRIC),
  noisyFigures: z.array(SUITE_METRIC).optional(),
  stalledFigures: z.array(SUITE_METRIC).optional(),
  unmeasured: texts.optional(),
  part: text.optional(),
  fingerprint: z.object({ id: text, keys: z.record(text, text), isRevised: z.literal(true).optional() }).optional(),
  build: BUILD.optional(),
  tookMs: number.optional(),
  evidence: z.array(EVIDENCE).optional(),
  isReplaceable: z.literal(true).optional(),
  isTolerable: z.literal(true).optional(),
  bisect: BISECT_COMMANDS.optional(),
  shrinkCommand: text.optional(),
  planDigest: text.optional(),
  onsets: z.array(ONSET).optional(),
});

const gate = z.object({
  failsOnRegression: z.boolean(),
  accepted: z.array(z.object({ since: text, plan: text.optional(), target: text.optional(), metric: text.optional() })),
  thresholds: z.array(z.object({ text, comparison: COMPARISON, plan: text, metric: text, factor: number })),
  followsRenames: z.literal(true).optional(),
  expected: z
    .array(
      z.object({ subject: text, entries: z.array(z.object({ plan: text, target: text, metric: text.optional() })) }),
    )
    .optional(),
});

/** `merge` lists every shard that it expects, so their number needs a limit. */
const shardNumber = z.int().min(1).max(10_000);

export const SUITE_RUN: Format<SuiteRun> = format(
  z.object({
    format: z.literal(1),
    night: fileName,
    suite: fileName,
    seed: number.optional(),
    startedAt: timestamp,
    tookMs: number,
    faultlineVersion: text,
    machine: host.extend({ probes: z.array(probe) }),
    exitCode: z.int(),
    headline: text,
    runs: z.array(entry),
    outcome: OUTCOME.optional(),
    endedAt: timestamp.optional(),
    shard: z.object({ index: shardNumber, of: shardNumber }).optional(),
    only: z.array(text).optional(),
    digest: text.optional(),
    label: text.optional(),
    gate: gate.optional(),
    keep: z
      .object({ suiteRuns: z.int().min(1), failuresPerKind: z.int().min(1), totalBytes: z.number().min(0) })
      .optional(),
    commits: z.record(text, text).optional(),
    commitLogs: z.array(COMMIT_LOG).optional(),
    bisect: SUITE_BISECTION.optional(),
  }),
);
