/** Packs a run into one plan file that also carries the evidence of what happened. */

import { basename, isAbsolute } from "node:path";
import { parseDocument, stringify } from "yaml";
import { packApps } from "../../apps/reproduce/files.ts";
import { isFileTarget, type Plan, type Target } from "../../model/plan.ts";
import { planText } from "../../plan/plan.ts";
import { sharedPlan } from "../../plan/secrets.ts";
import { formatTarget } from "../../plan/target.ts";
import { BUILT_IN } from "../../registry.ts";
import { readEvidence } from "../../report/run/evidence.ts";
import { FILES_KEY, SUPPLY_KEY } from "../../run/embedded-files.ts";
import { redact } from "../../secrets/known.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { readPlan, readPlanText } from "../../stored/run-files.ts";

/**
 * Returns the run's plan without its secrets, and its evidence under an `x-` key, which the plan parser ignores. Its
 * applications' files are read only with `trust`, because someone else's run folder could name any file. The pack and
 * `log` both say which are included, and what the recipient must supply.
 */
export async function packRun(folder: string, trust: boolean, log: (text: string) => void): Promise<string> {
  addSecretsOfRun(folder);
  const evidence = await readEvidence(folder);
  const stored = readPlan(folder);
  const runsCommands = stored.apps?.some(({ command }) => command !== undefined) === true;
  const comment = `${evidence.headline}\n\`faultline run FILE${runsCommands ? " --trust" : ""}\` runs this plan again; the evidence is below.`;
  const packed = stored.apps !== undefined && trust ? packApps(stored.apps) : null;
  const apps = packed?.apps ?? stored.apps?.map((app) => ({ ...app, dir: "." }));
  const plan = { ...stored, target: besidePack(stored.target), ...(apps === undefined ? {} : { apps }) };
  const text =
    plan.plugins === undefined
      ? planText(plan, BUILT_IN, { comment, seeded: true })
      : storedPlanText(folder, plan, comment);
  const shared = sharedPlan(text);
  const included = Object.keys(packed?.files ?? {});
  const supply = [
    ...shared.supply,
    ...(packed?.supply ?? (runsCommands ? ["the applications' files, which `pack --trust` includes"] : [])),
    ...(stored.plugins ?? []).map((file) => `the plugin ${basename(file)}`),
    ...(isFileTarget(stored.target) && isAbsolute(stored.target.source)
      ? [`the target file ${basename(stored.target.source)}`]
      : []),
  ];
  for (const path of included) log(`included ${path}`);
  for (const needed of supply) log(`the recipient must supply ${needed}`);
  const extras = {
    ...(supply.length > 0 && { [SUPPLY_KEY]: supply }),
    ...(included.length > 0 && { "x-included": included }),
    "x-evidence": redact(evidence),
    ...(included.length > 0 && { [FILES_KEY]: packed?.files }),
  };
  return `${shared.text}\n${stringify(extras, { lineWidth: 0 })}`;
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
  const document = parseDocument(readPlanText(folder));
  document.commentBefore = comment.replaceAll(/^/gm, " ");
  document.set(
    "plugins",
    plugins.map((file) => basename(file)),
  );
  for (const [i, { dir }] of apps.entries()) document.setIn(["apps", i, "dir"], dir);
  if (isFileTarget(target)) document.set("target", formatTarget(target, BUILT_IN.targets));
  return document.toString({ lineWidth: 0 });
}
