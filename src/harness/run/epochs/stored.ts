/** Checks a run in epochs again from its folder, in flat memory. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { mergeEpochs } from "../../checks/epochs/merge.ts";
import type { OnProgress } from "../../checks/progress.ts";
import { verdictOf } from "../../checks/run-checks.ts";
import { amendVerdict } from "../../checks/verdict.ts";
import { Operations } from "../../history/operations.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import { KILLED } from "../../model/doubts.ts";
import type { EpochFacts, StoredEpochResult } from "../../model/epochs.ts";
import { formatCount, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Checked, Verdict } from "../../model/verdict.ts";
import type { Registry } from "../../registry.ts";
import {
  epochFolder,
  keptEpochs,
  missingResultError,
  readEpochResults,
  readEpochsHeader,
} from "../../stored/epochs/files.ts";
import { HistoryError } from "../../stored/reader.ts";
import { isUnfinished, RUN_FILES, readEvents, readPlan, readSamples } from "../../stored/run-files.ts";
import { readUnfinished } from "../../stored/unfinished.ts";
import { checkSettingsOf } from "../evaluate/check-settings.ts";
import { partialSamples, readKilled } from "../evaluate/remains.ts";
import type { CheckedRun } from "../layout.ts";
import { EpochChain } from "./chain.ts";
import { epochInputOf, verdictOfEpochs, withDoubt } from "./step.ts";

const NOTHING_CHECKED: Checked = {
  checks: [],
  silentPhases: [],
  staleness: [],
  stretchStaleness: [],
  afterStartNs: null,
  hasSerializableReads: false,
  readsVerdict: "valid",
  liveness: [],
};

interface Replayed {
  merged: Checked;
  epochs: number;
  /** Whether the run is known to have gone on after these epochs. */
  isPartial: boolean;
  /** The ranges of epochs whose stored results were used. */
  readonly stored: { readonly first: number; last: number }[];
}

/**
 * Checks the kept epochs, and takes the stored results of the others. Without `repeats`, only the epochs that a killed
 * run left unchecked are checked. Rejects with `RunError`, `RunFileError` or a system error.
 */
export async function checkRunInEpochs(
  folder: string,
  registry: Registry,
  { repeats = true, onProgress }: { readonly repeats?: boolean; readonly onProgress?: OnProgress | undefined } = {},
): Promise<CheckedRun> {
  const killed = isUnfinished(folder) ? readKilled(folder) : null;
  const plan = readPlan(folder);
  const header = await readEpochsHeader(folder);
  const events = killed?.events ?? readEvents(folder);
  const samples =
    killed === null || existsSync(join(folder, RUN_FILES.samples))
      ? readSamples(folder)
      : partialSamples(plan, killed, { operations: new Operations(), watchEvents: new WatchEvents(), watchers: [] });
  const chain = new EpochChain(folder);
  const check = (facts: EpochFacts) => chain.check(epochInputOf(plan, registry, facts, events));
  const replayed = await replay(folder, repeats, check, onProgress).finally(() => chain.close());
  // A verdict on the first epochs must not replace the stored one, which may be all that is left of a violation.
  if (killed === null && replayed.isPartial) throw missingResultError(folder, replayed.epochs + 1);
  const { durationNs } = samples;
  const settings = checkSettingsOf(plan, registry, { durationNs, events, starvation: samples.starvation ?? [] });
  const text = `${KILLED}, after ${plural(replayed.epochs, "complete epoch")}`;
  const unfinished = killed && ({ cause: "harness-failed", text } as const);
  const whole = verdictOfEpochs(replayed.merged, { plan, header, events, samples, settings, unfinished });
  const verdict = amendVerdict(whole, repeats ? notRepeated(replayed) : []);
  return killed === null ? { verdict } : { verdict, remains: { events, samples } };
}

/** Checks one epoch from the state that was carried into it, also while its run goes on. */
export async function checkEpochAlone(folder: string, facts: EpochFacts, registry: Registry): Promise<Verdict> {
  const events = isUnfinished(folder) ? readUnfinished(folder).events : readEvents(folder);
  const input = epochInputOf(readPlan(folder), registry, facts, events);
  const run = { header: await readEpochsHeader(folder), events: input.events };
  const chain = new EpochChain(folder);
  const result = await chain.check(input).finally(() => chain.close());
  if (result === null)
    throw new HistoryError(`${epochFolder(folder, facts.epoch)} has no carry that this release can read`);
  const verdict = verdictOf(result, run, { ...input.settings, nowMs: () => performance.now() });
  return withDoubt(verdict, { cause: "no-result", text: `only epoch ${facts.epoch} of the run was checked` });
}

async function replay(
  folder: string,
  repeats: boolean,
  check: (facts: EpochFacts) => Promise<Checked | null>,
  onProgress?: OnProgress,
): Promise<Replayed> {
  const kept = new Map(keptEpochs(folder).map((facts) => [facts.epoch, facts]));
  const lastKept = [...kept.keys()].reduce((a, b) => Math.max(a, b), 0);
  const replayed: Replayed = { merged: NOTHING_CHECKED, epochs: 0, isPartial: true, stored: [] };
  /** Null if the next epoch, or the state that it starts from, is gone. */
  const checkNext = async (): Promise<Checked | null> => {
    const facts = kept.get(replayed.epochs + 1);
    if (facts === undefined) return null;
    onProgress?.(`checking epoch ${formatCount(facts.epoch)} of ${formatCount(lastKept)}`);
    return await check(facts);
  };
  const add = (result: StoredEpochResult): void => {
    replayed.merged = mergeEpochs(replayed.merged, result);
    replayed.epochs++;
    replayed.isPartial = (kept.get(replayed.epochs) ?? result).isLast === false;
  };
  for await (const stored of readEpochResults(folder)) {
    const repeated = repeats ? await checkNext() : null;
    add(repeated ?? stored);
    if (repeated !== null) continue;
    const range = replayed.stored.at(-1);
    if (range?.last === replayed.epochs - 1) range.last++;
    else replayed.stored.push({ first: replayed.epochs, last: replayed.epochs });
  }
  for (let result = await checkNext(); result !== null; result = await checkNext()) add(result);
  return replayed;
}

function notRepeated({ epochs, stored }: Replayed): readonly Evidence[] {
  if (stored.length === 0) return [];
  const count = stored.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const ranges = stored.map(({ first, last }) => (first === last ? `${first}` : `${first} to ${last}`)).join(", ");
  const summary = `Not checked again: ${formatCount(count)} of ${plural(epochs, "epoch")} (${ranges}), whose files were not kept; their stored results count`;
  return [{ subject: "epochs", kind: "warning", summary }];
}
