/** Packs a run into one plan file that also carries the evidence of what happened. */

import { readFileSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { parseDocument, stringify } from "yaml";
import { RUN_FILES, readPlan } from "../history/run-files.ts";
import { isFileTarget, type Plan, type Target } from "../model/plan.ts";
import { planText } from "../plan/plan.ts";
import { formatTarget } from "../plan/target.ts";
import { BUILT_IN } from "../registry.ts";
import { readEvidence } from "../report/run/evidence.ts";

/** Returns the run's plan, with its evidence under an `x-` key, which the plan parser ignores. */
export async function packRun(folder: string): Promise<string> {
  const evidence = await readEvidence(folder);
  const comment = `${evidence.headline}\n\`faultline run FILE\` runs this plan again; the evidence is below.`;
  const stored = readPlan(folder);
  const plan = { ...stored, target: besidePack(stored.target) };
  const text =
    plan.plugins === undefined
      ? planText(plan, BUILT_IN, { comment, seeded: true })
      : storedPlanText(folder, plan, comment);
  return `${text}\n${stringify({ "x-evidence": evidence }, { lineWidth: 0 })}`;
}

/** Rewrites a target file's path as a file next to the pack. */
function besidePack(target: Target): Target {
  return isFileTarget(target) && isAbsolute(target.source)
    ? { ...target, source: `./${basename(target.source)}` }
    : target;
}

/**
 * Reads the text from plan.yaml, so that packing runs no plugin code, and rewrites plugin paths as files next to the
 * pack.
 */
function storedPlanText(folder: string, { plugins = [], target }: Plan, comment: string): string {
  const document = parseDocument(readFileSync(join(folder, RUN_FILES.planText), "utf8"));
  document.commentBefore = comment.replaceAll(/^/gm, " ");
  document.set(
    "plugins",
    plugins.map((file) => basename(file)),
  );
  if (isFileTarget(target)) document.set("target", formatTarget(target, BUILT_IN.targets));
  return document.toString({ lineWidth: 0 });
}
