/** The runs of a bisection, which are saved after each one so that it can resume. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { BUILD_ORIGINS, type BuildOrigin } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import { RunError } from "../../run/error.ts";
import { redact } from "../../secrets/known.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { type Format, fileName, format, parseStored, text } from "../../stored/formats/format.ts";
import { EVIDENCE } from "../../stored/formats/shared.ts";
import { typedEvidence } from "../../stored/upgrade/causes.ts";
import { rewordedReason } from "../../stored/upgrade/wording.ts";

const RECORD_FILE = "bisect-runs.json";

/** What one run, or one pair of runs, showed. `run` names its folder, if that was kept. */
export type Observation =
  /** `waived` is the evidence that was forgiven in the run, if any. `value` is that of a followed threshold. */
  | { readonly kind: "clean"; readonly waived?: readonly Evidence[]; readonly value?: number }
  | { readonly kind: "failed"; readonly run?: string; readonly value?: number }
  /** The metric's value on the good end, `a`, and on the build that ran beside it, `b`. */
  | {
      readonly kind: "measured";
      readonly a: number;
      readonly b: number;
      /** The measurement floor, if a cost was rounded up to it and is therefore only an upper bound. */
      readonly floor?: number;
      readonly waived?: readonly Evidence[];
    }
  | { readonly kind: "inconclusive"; readonly reason: string; readonly run?: string }
  | { readonly kind: "unbuildable"; readonly reason: string };

export interface BisectionRecord {
  readonly version: 1;
  /** A hash of the ends, the plan and the symptom. Runs of another question must not be mixed in. */
  readonly question: string;
  readonly seed: number;
  /** The rate of requests in all pairs, once it is known. */
  ratePerSecond?: number;
  /** The origin of all releases. If it is absent, as in the records up to 0.7.0, they were built from source. */
  origin?: BuildOrigin;
  /** By the revision's ID, in the order of their first runs. */
  readonly builds: Record<string, { readonly title: string; readonly observations: readonly Observation[] }>;
}

const observation = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("clean"), waived: z.array(EVIDENCE).optional(), value: z.number().optional() }),
  z.object({ kind: z.literal("failed"), run: fileName.optional(), value: z.number().optional() }),
  z.object({
    kind: z.literal("measured"),
    a: z.number().positive(),
    b: z.number().positive(),
    floor: z.number().positive().optional(),
    waived: z.array(EVIDENCE).optional(),
  }),
  z.object({ kind: z.literal("inconclusive"), reason: text, run: fileName.optional() }),
  z.object({ kind: z.literal("unbuildable"), reason: text }),
]);

const RECORD: Format<BisectionRecord> = format(
  z.object({
    version: z.literal(1),
    question: text,
    seed: z.int().nonnegative(),
    ratePerSecond: z.number().positive().optional(),
    origin: z.enum(BUILD_ORIGINS).optional(),
    builds: z.record(text, z.object({ title: text, observations: z.array(observation) })),
  }),
);

export function observationsOf({ builds }: BisectionRecord, id: string): readonly Observation[] {
  return builds[id]?.observations ?? [];
}

/** Throws system errors. */
export function saveRecord(folder: string, record: BisectionRecord): void {
  replaceFile(join(folder, RECORD_FILE), `${JSON.stringify(redact(record))}\n`);
}

/**
 * Reads a record to continue it. A failed build is forgotten, because its cause may have been the network or the disk.
 * Throws `RunError` if the folder has no record of one of `questions`, and `RunFileError` if that is damaged.
 */
export function resumeRecord(folder: string, questions: readonly string[]): BisectionRecord {
  const file = requireConfined(folder, RECORD_FILE);
  if (!existsSync(file)) throw new RunError(`--resume: ${folder} is not the folder of a bisection`, "usage");
  const record = parseStored(readFileSync(file, "utf8"), RECORD, file);
  if (!questions.includes(record.question))
    throw new RunError(
      `--resume: ${folder} is a bisection with other ends, or another plan, runtime, failure or limit`,
      "usage",
    );
  for (const [id, { title, observations }] of Object.entries(record.builds))
    record.builds[id] = {
      title,
      observations: observations.filter(({ kind }) => kind !== "unbuildable").map(upgraded),
    };
  return record;
}

function upgraded(stored: Observation): Observation {
  if (stored.kind === "inconclusive") return rewordedReason(stored);
  if (!("waived" in stored) || stored.waived === undefined) return stored;
  return { ...stored, waived: stored.waived.map(typedEvidence) };
}
