/** A run's plan as it is given to other people, in a pack and on the run's page. */

import { basename, isAbsolute } from "node:path";
import { parseDocument } from "yaml";
import type { PackedApps } from "../../apps/model/app.ts";
import { BY_NAME } from "../../invocation.ts";
import { isFileTarget, type Plan, type Target } from "../../model/plan.ts";
import { planText } from "../../plan/plan.ts";
import { sharedPlan } from "../../plan/secrets.ts";
import { asShipped } from "../../plan/shipped.ts";
import { formatTarget } from "../../plan/target.ts";
import { BUILT_IN } from "../../registry.ts";
import { readPlanText } from "../../stored/run-files.ts";
import { missingConsent } from "../consent.ts";

interface PortablePlan {
  /** The plan's YAML with its seed, without secrets, and with its plugins and target file as files beside it. */
  readonly text: string;
  /** What the recipient must supply. */
  readonly supply: readonly string[];
}

/**
 * `stored` is the plan of the run in `folder`, whose secrets `redact` must know. `packed` has the applications' files,
 * which are left out by default.
 */
export function portablePlan(folder: string, stored: Plan, comment: string, packed?: PackedApps): PortablePlan {
  // The recipient's faultline has the files of a shipped application.
  const lacksFiles = stored.apps?.some(({ command, dir }) => command !== undefined && asShipped(dir) === null);
  const apps = packed?.apps ?? stored.apps?.map((app) => ({ ...app, dir: asShipped(app.dir) ?? "." }));
  const plan = { ...stored, target: besidePack(stored.target), ...(apps === undefined ? {} : { apps }) };
  const shared = sharedPlan(
    plan.plugins === undefined
      ? planText(plan, BUILT_IN, { comment, seeded: true })
      : storedPlanText(folder, plan, comment),
  );
  const supply = [
    ...shared.supply,
    ...(packed?.supply ?? (lacksFiles ? ["the applications' files, which `pack --trust` includes"] : [])),
    ...(stored.plugins ?? []).map((file) => `the plugin ${basename(file)}`),
    ...(isFileTarget(stored.target) && isAbsolute(stored.target.source)
      ? [`the target file ${basename(stored.target.source)}`]
      : []),
  ];
  return { text: shared.text, supply };
}

/** The options, as shell text, that the recipient of the plan must add to `run`. Null if it needs no consent. */
export function consentOfRecipient(stored: Plan): string | null {
  return missingConsent(withFilesBeside(stored), BY_NAME);
}

/** The plan with the paths at which its recipient has its plugins and its target file. */
export function withFilesBeside(stored: Plan): Plan {
  const plugins = stored.plugins?.map((file) => basename(file));
  return { ...stored, target: besidePack(stored.target), ...(plugins && { plugins }) };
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
