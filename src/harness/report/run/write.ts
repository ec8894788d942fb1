/** Writes the HTML report of a run folder. */

import { join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import type { Invocation } from "../../invocation.ts";
import type { Verdict } from "../../model/verdict.ts";
import { redact, withoutStoredValues } from "../../secrets/known.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { readRun } from "../../stored/read-run.ts";
import { RUN_FILES, readAppRecords, readOptionalServer, readVerdict } from "../../stored/run-files.ts";
import { readEntryLanes } from "./applications.ts";
import type { PageCommands } from "./commands.ts";
import { incidentsSoFar, readIncidents } from "./incidents/details.ts";
import { type LeaseEvidence, readLeaseEvidence } from "./lease-evidence.ts";
import { page } from "./page.ts";
import type { Repeat } from "./repeat.ts";
import { readPhaseProfiles } from "./server/profiles.ts";

interface ReportOptions extends PageCommands {
  /** The result of `readLeaseEvidence`, if that has already run. */
  readonly leases?: LeaseEvidence | null | undefined;
  readonly repeat?: Repeat;
}

/** Writes report.html from the files in `folder`, and returns its path. Commands call `writeRunReport` instead. */
export async function writeReport(folder: string, options: ReportOptions = {}): Promise<string> {
  const { leases, repeat, ...commands } = options;
  const stored = readRun(folder);
  const { plan } = stored;
  addSecretsOfRun(folder);
  const run = {
    ...stored,
    ...commands,
    appRecords: withoutStoredValues(plan, readAppRecords(folder, plan)),
    ...readOptionalServer(folder),
    verdict: readVerdict(folder),
    leases: leases === undefined ? await readLeaseEvidence(folder) : leases,
  };
  const path = join(folder, RUN_FILES.report);
  const started = new Set(run.events.flatMap((event) => (event.kind === "member-started" ? [event.member] : [])));
  const members = run.server?.members ?? [...started].map((member) => ({ member }));
  const profiles = readPhaseProfiles(folder, run.plan.phases, { members });
  const entryLanes = await readEntryLanes(folder, plan, run.verdict, run.samples.durationNs);
  replaceFile(
    path,
    page(redact({ ...run, entryLanes, profiles, incidents: await readIncidents(folder, run) }), repeat),
  );
  return path;
}

/**
 * Writes report.html for a run that goes on, from its plan, events, samples and server readings so far. It reads no
 * history, but blocks for up to seconds, so it must not run on the load's thread.
 */
export function writeInterimReport(folder: string, verdict: Verdict, invocation?: Invocation): void {
  const run = { ...readRun(folder), ...readOptionalServer(folder), verdict, invocation };
  const incidents = incidentsSoFar(folder, verdict, run.events);
  addSecretsOfRun(folder);
  replaceFile(
    join(folder, RUN_FILES.report),
    page(redact({ ...run, incidents, leases: null, profiles: [], isRunning: true })),
  );
}
