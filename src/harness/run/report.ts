/** Writes a run's page together with the plan from which its reader can repeat the run. */

import { shellLine } from "../../base/shell-word.ts";
import { isExternal, isFileTarget, type Plan } from "../model/plan.ts";
import { PlanError } from "../plan/error.ts";
import { UPGRADE_KIND } from "../plan/faults.ts";
import { formatTarget } from "../plan/target.ts";
import { BUILT_IN } from "../registry.ts";
import type { LeaseEvidence } from "../report/run/lease-evidence.ts";
import type { Repeat } from "../report/run/repeat.ts";
import { writeReport } from "../report/run/write.ts";
import { redact } from "../secrets/known.ts";
import { addSecretsOfRun } from "../stored/quoted-secrets.ts";
import { readPlan } from "../stored/run-files.ts";
import { refuseUntrusted } from "../targets/file/consent.ts";
import { needsTrust, portablePlan } from "./pack/plan.ts";

/** A build that is named by a path or a reference, which may mean nothing on another host. */
const OWN_BUILD = /^(?:etcd|ts)(?:=|@git:|@image:)/;

/** Like `writeReport`, which cannot write a plan's text itself, because that takes the registry. */
export async function writeRunReport(folder: string, leases?: LeaseEvidence | null): Promise<string> {
  addSecretsOfRun(folder);
  const plan = readPlan(folder);
  return await writeReport(folder, leases, plan.isOfTest ? undefined : repeatOrReason(folder, plan));
}

/** A plan may have kinds that only the program that ran it knows. That must not cost the run its page. */
function repeatOrReason(folder: string, plan: Plan): Repeat {
  try {
    return repeatOf(folder, plan);
  } catch (error) {
    return { whyImpossible: redact((error as Error).message) };
  }
}

function repeatOf(folder: string, plan: Plan): Repeat {
  // A stored name is input, and must become neither a path nor an option.
  const file = `repeat-${redact(plan.name).replace(/[^\w-]+/g, "-")}.yaml`;
  const builds = buildsOf(plan);
  const isTrusted = needsTrust(plan) || plan.plugins !== undefined || builds.some(needsConsent);
  const command = shellLine("faultline", ["run", file, ...(isTrusted ? ["--trust"] : [])]);
  const { text, supply } = portablePlan(folder, plan, `To repeat the run: ${command}`);
  const needs = [
    ...supply,
    ...builds.filter((build) => OWN_BUILD.test(build)).map((build) => `the build ${build}`),
    ...(isExternal(plan.target) ? ["the running cluster, and the options that give access to it"] : []),
  ];
  return { file, text, command, needsTrust: isTrusted, needs: redact(needs) };
}

/** The plan's target, unless a plugin defines it, and those that the plan upgrades to. */
function buildsOf({ target, faults }: Plan): readonly string[] {
  const isBuiltIn = isFileTarget(target) || BUILT_IN.targets.some(({ name }) => name === target.kind);
  const later = faults.flatMap(({ fault }) => (fault.kind === UPGRADE_KIND && "to" in fault ? [fault["to"]] : []));
  const all = [...(isBuiltIn ? [formatTarget(target, BUILT_IN.targets)] : []), ...later];
  return [...new Set(all.filter((build) => typeof build === "string"))];
}

function needsConsent(build: string): boolean {
  try {
    refuseUntrusted(build, "the plan");
    return false;
  } catch (error) {
    if (error instanceof PlanError) return true;
    throw error;
  }
}
