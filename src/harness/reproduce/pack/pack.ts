/** Packs a run into one plan file that also carries the evidence of what happened. */

import { readFileSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { parseDocument, stringify } from "yaml";
import { RUN_FILES, readPlan } from "../../history/run-files.ts";
import { isFileTarget, type Plan, type Target } from "../../model/plan.ts";
import { planText } from "../../plan/plan.ts";
import { formatTarget } from "../../plan/target.ts";
import { BUILT_IN } from "../../registry.ts";
import { readEvidence } from "../../report/run/evidence.ts";
import { FILES_KEY, packApps } from "../../run/embedded-files.ts";

/**
 * Returns the run's plan, with its evidence under an `x-` key, which the plan parser ignores. Its applications' files
 * are read only with `trust`, because someone else's run folder could name any file. `log` says which are included.
 */
export async function packRun(folder: string, trust: boolean, log: (text: string) => void): Promise<string> {
  const evidence = await readEvidence(folder);
  const stored = readPlan(folder);
  const runsCommands = stored.apps?.some(({ command }) => command !== undefined) === true;
  const comment = `${evidence.headline}\n\`faultline run FILE${runsCommands ? " --trust" : ""}\` runs this plan again; the evidence is below.`;
  const packed = stored.apps !== undefined && trust ? packApps(stored.apps) : null;
  const apps = packed?.apps ?? stored.apps?.map((app) => ({ ...app, dir: "." }));
  const plan = { ...stored, target: besidePack(stored.target), ...(apps === undefined ? {} : { apps }) };
  const { files = {}, missing = [] } = packed ?? {};
  if (runsCommands && !trust) log("the applications' files must be sent with the pack; --trust includes them in it");
  for (const path of Object.keys(files)) log(`included ${path}`);
  for (const path of missing) log(`left out ${path}, which is binary or too large: send it with the pack`);
  const text =
    plan.plugins === undefined
      ? planText(plan, BUILT_IN, { comment, seeded: true })
      : storedPlanText(folder, plan, comment);
  const extras = { "x-evidence": evidence, ...(Object.keys(files).length === 0 ? {} : { [FILES_KEY]: files }) };
  return `${text}\n${stringify(extras, { lineWidth: 0 })}`;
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
function storedPlanText(folder: string, { plugins = [], apps = [], target }: Plan, comment: string): string {
  const document = parseDocument(readFileSync(join(folder, RUN_FILES.planText), "utf8"));
  document.commentBefore = comment.replaceAll(/^/gm, " ");
  document.set(
    "plugins",
    plugins.map((file) => basename(file)),
  );
  for (const [i, { dir }] of apps.entries()) document.setIn(["apps", i, "dir"], dir);
  if (isFileTarget(target)) document.set("target", formatTarget(target, BUILT_IN.targets));
  return document.toString({ lineWidth: 0 });
}
