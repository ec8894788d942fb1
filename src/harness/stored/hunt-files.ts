/** The folder of a hunt, which has its page and its summary. The folders of its runs are beside it. */

import { readdirSync, readFileSync } from "node:fs";
import { z } from "zod";
import type { TestedStore } from "../model/build.ts";
import { mapEvidence, type Outcome } from "../model/outcome.ts";
import { findConfined, requireConfined } from "./confined-path.ts";
import { type Format, format, parseStored, text, timestamp } from "./formats/format.ts";
import { BUILD, OUTCOME } from "./formats/shared.ts";
import { typedEvidence } from "./upgrade/causes.ts";

export const HUNT_FILES = { summary: "hunt.json", page: "report.html" } as const;

/** What hunt.json has in addition to the fields of `hunt --json`. */
export interface HuntSummary {
  readonly version: 1;
  readonly target: string;
  readonly startedAt: string;
  /** Counts the findings and the plans. */
  readonly title: string;
  readonly outcome: Outcome;
  /** As in `hunt --json`. Absent if no run had a verdict, and up to 0.10.0. */
  readonly stores?: readonly Omit<TestedStore, "suffix">[];
}

const store = z.object({ name: text, build: BUILD.optional(), label: text.optional(), role: text.optional() });

const HUNT_SUMMARY: Format<HuntSummary> = format(
  z.object({
    version: z.literal(1),
    target: text,
    startedAt: timestamp,
    title: text,
    outcome: OUTCOME,
    stores: z.array(store).optional(),
  }),
);

/** Throws a system error if the file is missing, and `RunFileError` if it is a link or damaged. */
export function readHuntSummary(folder: string): HuntSummary {
  const path = requireConfined(folder, HUNT_FILES.summary);
  const summary = parseStored(readFileSync(path, "utf8"), HUNT_SUMMARY, path);
  return { ...summary, outcome: mapEvidence(summary.outcome, typedEvidence) };
}

/** The page of the newest hunt whose `--out` was `out`, or null. Both paths are relative to `reportsDir`. */
export function newestHuntPage(reportsDir: string, out: string): string | null {
  const folder = findConfined(reportsDir, out, "folder");
  if (folder === null) return null;
  const hunts = readdirSync(folder).filter(
    (name) => findConfined(folder, `${name}/${HUNT_FILES.summary}`, "file") !== null,
  );
  return hunts.length === 0 ? null : `${out}/${hunts.sort().at(-1)}/${HUNT_FILES.page}`;
}
