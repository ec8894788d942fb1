/** The format of verdict.json. */

import { z } from "zod";
import { MEMBER_EVENT_KINDS } from "../../model/divergence.ts";
import { DOUBT_CAUSES } from "../../model/doubts.ts";
import type { StoredEpochResult } from "../../model/epochs.ts";
import { STRENGTHS } from "../../model/known-bug.ts";
import { LOG_REPAIRS } from "../../model/log-repairs.ts";
import { SERIALIZABLE_CLASSES } from "../../model/operations.ts";
import { SIDES } from "../../model/sides.ts";
import { DEVIATIONS } from "../../model/store-traits.ts";
import { WAIVER_NAMES } from "../../policy/waivers.ts";
import type { StoredVerdict } from "../upgrade/causes.ts";
import { type Format, format, number, numbers, text, texts } from "./format.ts";
import { QUALIFIER } from "./qualifiers.ts";
import { COMPARISON, EVIDENCE, FAILURE, OUTCOME, TRAITS, UNIT, WINDOW } from "./shared.ts";

const verdict = z.enum(["valid", "invalid", "unknown"]);

const step = z.object({
  actor: text,
  member: text,
  startNs: number,
  endNs: number,
  outcome: z.enum(["ok", "failed", "unknown"]),
  request: text,
  response: text,
  revision: number.nullable(),
  entries: z.array(z.object({ key: text, value: text.nullable() })),
  operation: number.optional(),
});

const counterexample = z.object({
  steps: z.array(step),
  conflict: z.object({ wrong: number, against: number.nullable(), reason: text }),
});

const precedingFault = z.object({
  fault: text,
  step: z.enum(["began", "healed"]),
  elapsedNs: number,
  on: z.array(text).optional(),
});

const finding = z.object({
  text,
  operations: numbers,
  atNs: number.nullable(),
  sources: z.array(z.object({ file: text, line: number })).optional(),
  rule: text.optional(),
  class: text.optional(),
  shape: text.optional(),
  variant: text.optional(),
  field: z.literal("peerURLs").optional(),
  deviation: z.enum(DEVIATIONS).optional(),
  count: number.optional(),
  gaps: number.optional(),
  related: number.optional(),
  shownNs: number.nullish(),
  byMember: z.record(text, number).optional(),
  byFault: z.record(text, number).optional(),
  after: precedingFault.optional(),
  shownAfter: precedingFault.optional(),
  counterexample: counterexample.optional(),
});

const tolerated = z.object({
  deviation: text,
  count: number,
  example: text.optional(),
  isStoreIdentified: z.boolean().optional(),
  summary: text,
});

const check = z.object({
  check: text,
  label: text.optional(),
  subject: z.literal("application").optional(),
  verdict,
  cause: z.enum(DOUBT_CAUSES).optional(),
  doubt: z.object({ cause: z.enum(DOUBT_CAUSES), text }).optional(),
  summary: text,
  findings: z.array(finding),
  findingsTotal: number,
  unlisted: z.array(finding.pick({ rule: true, class: true, variant: true })).optional(),
  rules: texts.optional(),
  judged: number.optional(),
  notExercised: texts.optional(),
  undecided: number.optional(),
  advice: text.optional(),
  unchecked: texts.optional(),
  warnings: texts.optional(),
  waived: z.object({ by: z.enum(WAIVER_NAMES), count: number, summary: text }).optional(),
  situations: z.array(z.object({ app: text, tests: text, needs: text, arose: z.boolean() })).optional(),
  tolerated: z.array(tolerated).optional(),
  tookMs: number,
});

const threshold = z.object({
  text,
  figure: text,
  comparison: COMPARISON,
  limit: number,
  verdict: z.enum(["met", "missed", "inconclusive"]),
  value: number.nullable(),
  unit: UNIT.nullable(),
  samples: number,
  reason: text.optional(),
  interval: z.object({ low: z.number(), high: z.number() }).optional(),
  beyondTiming: z.literal(true).optional(),
  onlyInStalls: z.literal(true).optional(),
  cpuLimit: number.optional(),
  isCpuLimitHidden: z.literal(true).optional(),
  qualifiers: z.array(QUALIFIER).optional(),
});

const knownBug = z.object({
  bug: text,
  summary: text,
  isAffected: z.boolean(),
  fixedIn: text.nullable(),
  evidence: text,
  strength: z.enum(STRENGTHS),
  plans: texts,
  symptoms: z.array(FAILURE),
});

const unusedRepair = z.object({ repair: z.enum(LOG_REPAIRS), followsFault: z.boolean(), set: texts.optional() });

const staleness = {
  side: z.enum(SIDES).optional(),
  member: text,
  class: z.enum(SERIALIZABLE_CLASSES).optional(),
  reads: number,
  stale: number,
  worstNs: number,
  worstRevisions: number,
  outdated: number.optional(),
  worstAgeNs: number.optional(),
};

const silentPhases = z.array(z.object({ phase: text, requests: number, answered: number, reason: text }));

const sideStaleness = z.array(z.object({ window: text, ...staleness })).optional();

const memberEvent = z.object({
  kind: z.enum(MEMBER_EVENT_KINDS),
  name: text,
  detail: text.optional(),
  startNs: number,
  endNs: number,
});

const divergence = z.object({
  check: text,
  class: text.optional(),
  text,
  comparedNs: number,
  members: z.array(
    z.object({ member: text, state: text, isOdd: z.boolean(), events: z.array(memberEvent), faults: number }),
  ),
  conflict: z.object({ class: text, atNs: number, responses: texts }).optional(),
});

/** A line of epochs.jsonl.gz. */
export const EPOCH_RESULT: Format<StoredEpochResult> = format(
  z.object({
    epoch: z.int().optional(),
    isLast: z.boolean().optional(),
    checks: z.array(check),
    silentPhases,
    staleness: z.array(z.object({ window: WINDOW, ...staleness })),
    stretchStaleness: z.array(z.object({ window: text, ...staleness })),
    sideStaleness,
    afterStartNs: z.number().nullable(),
    hasSerializableReads: z.boolean(),
    readsVerdict: verdict,
    liveness: z.array(EVIDENCE),
  }),
);

export const VERDICT: Format<StoredVerdict> = format(
  z.object({
    run: text,
    traits: TRAITS.optional(),
    verdict,
    outcome: OUTCOME.optional(),
    headline: text,
    exitCode: z.int(),
    interrupted: z.boolean(),
    crashed: texts.optional(),
    crashReasons: texts.optional(),
    divergence: divergence.optional(),
    knownBugs: z.array(knownBug).optional(),
    unusedRepairs: z.array(unusedRepair).optional(),
    thresholds: z.array(threshold).optional(),
    checks: z.array(check),
    silentPhases: silentPhases.optional(),
    staleness: z.array(z.object({ window: WINDOW, ...staleness })),
    stretchStaleness: z.array(z.object({ window: text, ...staleness })).optional(),
    sideStaleness,
    serializableAsLinearizable: verdict,
  }),
);
