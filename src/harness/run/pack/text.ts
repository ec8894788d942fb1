/** Packs a run into one plan file that also carries the evidence of what happened. */

import { stringify } from "yaml";
import type { App, PackedApps } from "../../apps/model/app.ts";
import { ONLY_ITS_TEST_REPEATS } from "../../model/tests.ts";
import { PlanError } from "../../plan/error.ts";
import { PLAN_MAX_BYTES } from "../../plan/text.ts";
import { readEvidence } from "../../report/run/evidence.ts";
import { withSnapshots } from "../../report/run/storage-log.ts";
import { redact } from "../../secrets/known.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { readEvents, readPlan, readSamples, readVerdict } from "../../stored/run-files.ts";
import { FILES_KEY, SUPPLY_KEY } from "../embedded-files.ts";
import { readCircumstances } from "./circumstances.ts";
import { packComment } from "./comment.ts";
import { readCrashes } from "./crashes.ts";
import { renderWithin } from "./fit.ts";
import { consentOfRecipient, portablePlan } from "./plan.ts";
import type { ShrunkRun } from "./shrunk-run.ts";

interface PackOptions {
  /** The run to pack in place of the original one. */
  readonly shrunk: ShrunkRun | null;
  /** Reads the applications' files. Default: they are left out. */
  readonly packApps?: (apps: readonly App[]) => PackedApps;
  /** Is told which files are included, and what the recipient must supply. The pack says so too. */
  readonly log: (text: string) => void;
}

/** Returns a run's plan without its secrets, and its evidence under an `x-` key, which the plan parser ignores. */
export async function packText(original: string, { shrunk, packApps, log }: PackOptions): Promise<string> {
  const { folder, rates } = shrunk ?? { folder: original, rates: [] };
  const stored = readPlan(folder);
  if (stored.isOfTest) throw new PlanError(`${folder}: ${ONLY_ITS_TEST_REPEATS}`);
  for (const run of new Set([original, folder])) addSecretsOfRun(run);
  const { environment, startedAt } = readSamples(folder);
  const events = readEvents(folder);
  const verdict = readVerdict(folder);
  const startedMs = Date.parse(startedAt);
  const crashes = await readCrashes(folder, events, startedMs);
  const evidence = await readEvidence(folder, crashes);
  const comment = packComment({
    plan: stored,
    verdict,
    divergence: verdict.divergence && (await withSnapshots(folder, verdict.divergence, startedMs)),
    circumstances: await readCircumstances(folder, verdict, events, startedMs),
    events,
    environment,
    rates,
    consent: consentOfRecipient(stored),
  });
  const packed = stored.apps && packApps?.(stored.apps);
  const { text, supply } = portablePlan(folder, stored, comment, packed);
  const included = Object.keys(packed?.files ?? {});
  for (const path of included) log(`included ${path}`);
  for (const needed of supply) log(`the recipient must supply ${needed}`);
  return renderWithin(PLAN_MAX_BYTES, redact(evidence), (fitted) => {
    const extras = {
      ...(supply.length > 0 && { [SUPPLY_KEY]: supply }),
      ...(included.length > 0 && { "x-included": included }),
      "x-evidence": fitted,
      ...(included.length > 0 && { [FILES_KEY]: packed?.files }),
    };
    return `${text}\n${stringify(extras, { lineWidth: 0 })}`;
  });
}
