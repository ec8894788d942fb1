/** Checks one stored epoch. A live run and `faultline check` share this code, and so get the same results. */

import { readBytes } from "../../../env/node/text-files.ts";
import type { Archive } from "../../checks/epochs/archive.ts";
import { type Carry, checkEpoch, type EpochResult } from "../../checks/epochs/step.ts";
import { verdictOf } from "../../checks/run-checks.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import type { RunHistory } from "../../history/run-history.ts";
import type { AccountEntry } from "../../model/account.ts";
import type { Doubt } from "../../model/doubts.ts";
import type { EpochFacts } from "../../model/epochs.ts";
import type { RunEvent } from "../../model/events.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { ABOUT_RUN } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Checked, Verdict } from "../../model/verdict.ts";
import type { Registry } from "../../registry.ts";
import { epochFolder, readEpochAccount, truncatedEpochError } from "../../stored/epochs/files.ts";
import { historyOf } from "../../stored/run-files.ts";
import { type CheckSettings, checkSettingsOf } from "../evaluate/check-settings.ts";
import { readTables } from "../evaluate/read-tables.ts";
import { withMetrics } from "../evaluate/with-metrics.ts";

/** What the check of an epoch needs besides its files, as plain data. */
export interface EpochInput {
  readonly facts: EpochFacts;
  readonly events: readonly RunEvent[];
  readonly settings: CheckSettings;
}

interface CheckedEpoch {
  readonly segment: RunHistory & { readonly untilNs: number; readonly entries: readonly AccountEntry[] };
  readonly result: EpochResult;
}

/** Each decompressed chunk costs a round trip to the thread pool, and an epoch may have 100 MB. */
const CHUNK_BYTES = 120 * 1024;

const nowMs = (): number => performance.now();

export function epochInputOf(plan: Plan, registry: Registry, facts: EpochFacts, all: readonly RunEvent[]): EpochInput {
  const events = all.filter(({ atNs }) => atNs <= facts.closedNs);
  return { facts, events, settings: checkSettingsOf(plan, registry, { ...facts, events, durationNs: facts.closedNs }) };
}

/** `carry` is null for the first epoch. Rejects with `RunFileError` or a system error. */
export async function checkStoredEpoch(
  folder: string,
  carry: Carry | null,
  archive: Archive,
  input: EpochInput,
): Promise<CheckedEpoch> {
  const { facts, events, settings } = input;
  const { epoch, untilNs, isLast } = facts;
  const file = historyOf(epochFolder(folder, epoch));
  const tables = await readTables(file, events, { content: readBytes(file, CHUNK_BYTES) });
  if (tables.isTruncated) throw truncatedEpochError(file);
  const segment = { ...tables, untilNs, isLast, entries: readEpochAccount(folder, epoch) };
  const liveness = { ...settings.liveness, account: segment.entries };
  return { segment, result: checkEpoch(carry, segment, { ...settings, liveness, archive, nowMs }) };
}

interface EpochsSoFar extends Omit<EpochInput, "facts"> {
  readonly plan: Plan;
  readonly header: HistoryHeader;
  readonly samples: Samples;
  /** Why the run has no end. Null if its last epoch has been checked. */
  readonly unfinished: Doubt | null;
}

/** The verdict of a run from the merged results of its epochs. */
export function verdictOfEpochs(merged: Checked, run: EpochsSoFar): Verdict {
  const { header, settings, unfinished } = run;
  const { electionTimeoutMs, exceededLimits } = settings.liveness;
  const checked = verdictOf(merged, run, { ...settings, nowMs });
  const isUnfinished = unfinished !== null;
  const measured = {
    ...run,
    members: header.members,
    electionTimeoutMs,
    exceededLimits,
    unchecked: settings.unchecked,
    isUnfinished,
  };
  return withMetrics(unfinished === null ? checked : withDoubt(checked, unfinished), measured);
}

/** Keeps a verdict on a part of a run from passing. The doubt comes first, because it explains the others. */
export function withDoubt(checked: Verdict, { cause, text }: Doubt): Verdict {
  const verdict = checked.verdict === "valid" ? "unknown" : checked.verdict;
  const doubt = { ...ABOUT_RUN, kind: "inconclusive", cause, summary: text } as const;
  const outcome = { ...checked.outcome, reasons: [doubt, ...checked.outcome.reasons] };
  return amendVerdict({ ...checked, verdict, outcome }, []);
}
