/** Packs a run into one plan file that also carries the evidence of what happened. */
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseDocument, stringify } from "yaml";
import { RUN_FILES, readPlan } from "../history/run-files.ts";
import { planText } from "../plan/plan.ts";
import { BUILT_IN } from "../registry.ts";
import { readEvidence } from "../report/evidence.ts";

/** Returns the run's plan, with its evidence under an `x-` key, which the plan parser ignores. */
export async function packRun(folder: string): Promise<string> {
  const evidence = await readEvidence(folder);
  const comment = `${evidence.headline}\n\`faultline run FILE\` runs this plan again; the evidence is below.`;
  const plan = readPlan(folder);
  const text =
    plan.plugins === undefined
      ? planText(plan, BUILT_IN, { comment, seeded: true })
      : storedPlanText(folder, plan.plugins, comment);
  return `${text}\n${stringify({ "x-evidence": evidence }, { lineWidth: 0 })}`;
}

/**
 * Reads the text from plan.yaml, so that packing runs no plugin code, and rewrites plugin paths as files next to the
 * pack.
 */
function storedPlanText(folder: string, plugins: readonly string[], comment: string): string {
  const document = parseDocument(readFileSync(join(folder, RUN_FILES.planText), "utf8"));
  document.commentBefore = comment.replaceAll(/^/gm, " ");
  document.set(
    "plugins",
    plugins.map((file) => basename(file)),
  );
  return document.toString({ lineWidth: 0 });
}
