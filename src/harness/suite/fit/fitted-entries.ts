/** Turns a validated suite's entries into one record for each entry and target. */

import { isDeepStrictEqual } from "node:util";
import { knownMetrics } from "../../metrics/known.ts";
import { isThreshold, refersToBaseline } from "../../metrics/thresholds.ts";
import { type Entry, type FitOnTarget, isBugPlan, type ListedEntry, limitsOf } from "../entry.ts";
import { limitErrors } from "../file/limits.ts";
import { isSelfCheck } from "../kinds/catalogue.ts";
import { withKnownLimits } from "../result/known-costs.ts";
import type { ListedSuite, Suite } from "../suite.ts";
import { withoutUnmeasurable } from "./losses.ts";

/** The suite must have been validated, so that only what a target lacks is left out here, and never a typo. */
export function withFittedEntries(suite: ListedSuite): Suite {
  const changed = suite.entries.flatMap((entry) => entry.fits.filter((fit) => isChanged(fit, entry)));
  const fittedTargets = new Set(changed.map(({ target }) => target));
  const entries = suite.entries.flatMap((entry) => {
    const mayDiffer = !isSelfCheck(entry) && !isBugPlan(entry);
    const isFitted = mayDiffer && entry.fits.some((fit) => fittedTargets.has(fit.target) || refusesGate(fit, entry));
    return recordsOf(entry).map((record) => (isFitted ? withoutUnmeasurable({ ...record, isFitted }, suite) : record));
  });
  return {
    ...suite,
    entries: entries.map((entry) => withKnownLimits(withOwnChanges(entry, entries), suite.known)),
    leftOut: suite.leftOut.flatMap(recordsOf),
  };
}

function isChanged({ set, whyUnfit }: FitOnTarget, entry: ListedEntry): boolean {
  return whyUnfit !== undefined || !isDeepStrictEqual(set, entry.set);
}

/** Whether a threshold or a limit names what only the entry's other targets have, such as a third member. */
function refusesGate({ plan }: FitOnTarget, entry: ListedEntry): boolean {
  if (entry.fits.length === 1) return false;
  const own = entry.thresholds.filter((text) => !refersToBaseline(text));
  const limits = limitsOf(entry);
  return (
    own.some((text) => !isThreshold(text, knownMetrics(plan))) ||
    (limits.length > 0 && limitErrors(limits, plan)?.length !== 0)
  );
}

function recordsOf({ targets: _targets, fits, ...spec }: ListedEntry): readonly Entry[] {
  return fits.map(({ written: _written, set, changes, ...fit }) => ({
    ...spec,
    ...fit,
    // A skipped entry keeps all of its settings, so that its printed command shows why the target cannot run it.
    ...(fit.whyUnfit === undefined && { set, ...(changes.length > 0 && { changes }) }),
  }));
}

/** Removes from a skipped entry's `changes` the thresholds and metrics that another entry on that target covers. */
function withOwnChanges(entry: Entry, all: readonly Entry[]): Entry {
  const { changes = [], ...rest } = entry;
  if (entry.whyUnfit === undefined) return entry;
  const shared = all
    .filter((other) => other.whyUnfit === undefined && other.target === entry.target)
    .flatMap((other) => [...other.thresholds, ...other.metrics, ...(other.changes ?? []).map(({ name }) => name)]);
  const own = changes.filter(({ name }) => !shared.includes(name));
  return own.length === 0 ? rest : { ...rest, changes: own };
}
