/** Writes a run's page together with the plan from which its reader can repeat the run. */

import { basename } from "node:path";
import { BY_NAME, commandText, type Invocation } from "../invocation.ts";
import { isExternal, type Plan } from "../model/plan.ts";
import type { LeaseEvidence } from "../report/run/lease-evidence.ts";
import type { Repeat } from "../report/run/repeat.ts";
import { writeReport } from "../report/run/write.ts";
import { redact } from "../secrets/known.ts";
import { addSecretsOfRun } from "../stored/quoted-secrets.ts";
import { readPlan } from "../stored/run-files.ts";
import { afterRunning, buildsOf, missingConsent, WHOLE_PLAN } from "./consent.ts";
import { consentOfRecipient, portablePlan, withFilesBeside } from "./pack/plan.ts";

/** A build that is named by a path or a reference, which may mean nothing on another host. */
const OWN_BUILD = /^(?:etcd|ts)(?:=|@git:|@image:)/;

/**
 * Like `writeReport`, which cannot write a plan's text itself, because that takes the registry. The page's commands
 * have the consent of `invocation`, which comes from `afterRunning` if this process has made the run.
 */
export async function writeRunReport(
  folder: string,
  invocation: Invocation = BY_NAME,
  leases?: LeaseEvidence | null,
): Promise<string> {
  addSecretsOfRun(folder);
  const plan = readPlan(folder);
  if (plan.isOfTest) return await writeReport(folder, { leases, invocation });
  const repeat = repeatOrReason(folder, plan, invocation);
  return await writeReport(folder, { leases, invocation, repeat, missingConsent: missingConsent(plan, invocation) });
}

/** Like `writeRunReport`, for a run that this process has made. */
export async function writeOwnRunReport(
  folder: string,
  invocation: Invocation | undefined,
  leases?: LeaseEvidence | null,
): Promise<string> {
  return await writeRunReport(folder, afterRunning(readPlan(folder), invocation), leases);
}

/** A plan may have kinds that only the program that ran it knows. That must not cost the run its page. */
function repeatOrReason(folder: string, plan: Plan, invocation: Invocation): Repeat {
  try {
    return repeatOf(folder, plan, invocation);
  } catch (error) {
    return { whyImpossible: redact((error as Error).message) };
  }
}

function repeatOf(folder: string, plan: Plan, invocation: Invocation): Repeat {
  // A stored name is input, and must become neither a path nor an option.
  const file = `repeat-${redact(plan.name).replace(/[^\w-]+/g, "-")}.yaml`;
  const forReader = onAnotherHost(plan, invocation);
  const command = redact(commandText(forReader, ["run", file]));
  // The saved file travels on without the page, so its comment has no consent.
  const { text, supply } = portablePlan(folder, plan, `To repeat the run: ${commandText(BY_NAME, ["run", file])}`);
  const { first, later } = buildsOf(plan);
  const needs = [
    ...supply,
    ...[...new Set([first ?? "", ...later])].flatMap((build) => (OWN_BUILD.test(build) ? `the build ${build}` : [])),
    ...(isExternal(plan.target) ? ["the running cluster, and the options that give access to it"] : []),
  ];
  return {
    file,
    text,
    command,
    runsPrograms: consentOfRecipient(plan) !== null,
    missingConsent: redact(missingConsent(withFilesBeside(plan), forReader)),
    needs: redact(needs),
  };
}

/** The same consent for a reader who has faultline on the PATH, and the plan's plugins and target file beside it. */
function onAnotherHost(plan: Plan, { plugins = [], trust, ownPlan }: Invocation): Invocation {
  const beside = { ...BY_NAME, plugins: plugins.map((file) => basename(file)), trust };
  if (ownPlan === undefined) return beside;
  return ownPlan === WHOLE_PLAN ? { ...beside, ownPlan } : afterRunning(withFilesBeside(plan), beside);
}
