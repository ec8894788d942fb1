/** Describes a regression against the previous build, and how to find or to accept it. */

import { shellWord } from "../../../base/shell-word.ts";
import type { LimitPoint, OpenLimit } from "../../metrics/trends/open-limits.ts";
import { buildText, isSameSource } from "../../model/build.ts";
import {
  type EntryComparison,
  type PairedChange,
  runSubject,
  type SuiteEntry,
  testedBuild,
} from "../../model/suite-run.ts";
import type { NextStep } from "../document/result.ts";
import { metricWords } from "./metric-change.ts";
import { otherLimitSteps, rangeStep, searchStartText, slowerFunctionSteps } from "./onset.ts";
import { certaintyText, changeText, limitText } from "./paired-change.ts";
import type { Names } from "./paired-headline.ts";
import { causeStep, raisedLimits } from "./paired-steps.ts";
import { dateOf } from "./regression.ts";

/** The subject of the warning that an entry with an unresolved regression was left out. */
export const LEFT_OUT_SUBJECT = "not compared";

export function openLimitSubject({ run, lastBad }: OpenLimit): string {
  return `limit ${lastBad.change.limit.text} of ${runSubject(run)}`;
}

/** One sentence on the regression, and on why it is unresolved if the current suite run has not failed it. */
export function openLimitText({ run, current, firstBad, lastBad }: OpenLimit): string {
  const { metric, limit } = lastBad.change;
  const size = `${changeText(lastBad.change)} against ${lastBad.comparison.pinned.target} (limit ${limitText(limit)})`;
  const found = `Regression in ${metricWords(metric)} (${runSubject(run)}): ${size} since ${dateOf(firstBad.suiteRun)}`;
  if (current?.status === "FAIL") return found;
  const why =
    current === null ? "did not measure it" : `is undecided at ${changeText(current)} (${certaintyText(current)})`;
  return `${found}; it stays open, because this suite run ${why}`;
}

/** The headline for a limit that an earlier suite run has failed, and that the current one has not decided. */
export function openLimitHeadline({ run, lastBad }: OpenLimit, names?: Names): string {
  const { change, comparison, suiteRun } = lastBad;
  const [previous, name] = names ?? [comparison.pinned.target, run.target];
  const size = `${metricWords(change.metric)} was ${changeText(change)} against ${previous}`;
  return `${name} has not shown that a regression is fixed: ${size} on ${dateOf(suiteRun)}`;
}

/**
 * For each entry: how to find the cause of its largest regression, and how to accept all of them. `open` is largest
 * first, but `lead`, which the headline names, goes before the others.
 */
export function openLimitSteps(open: readonly OpenLimit[], lead?: OpenLimit): readonly NextStep[] {
  const ordered = open.toSorted((a, b) => Number(b === lead) - Number(a === lead));
  return [...Map.groupBy(ordered, ({ run }) => runSubject(run)).values()].flatMap((ofEntry) => {
    const first = ofEntry[0] as OpenLimit;
    const { run, lastBad } = first;
    const [search, ...more] = searchSteps(first);
    const subject = first === lead ? "" : `${runSubject(run)}, ${metricWords(lastBad.change.metric)}: `;
    const step = { ...search, text: subject + search.text };
    // `acceptingSteps` writes the entries for `known` that accept single costs, which is narrower than a new `against`.
    if (run.comparison?.costs !== undefined && run.acceptedBy !== undefined) return [step, ...more];
    const changes = ofEntry.map((one) => one.lastBad.change);
    return [step, ...more, acceptanceStep(run, lastBad.comparison, changes)];
  });
}

function searchSteps({ run, lastGood, firstBad, lastBad, current }: OpenLimit): readonly [NextStep, ...NextStep[]] {
  const growth = (1 + lastBad.change.change) / (1 + firstBad.change.change) - 1;
  const hasGrown = growth / lastBad.change.limit.share > 1;
  const bad = hasGrown ? lastBad : firstBad;
  const { pinned, bisect } = bad.comparison;
  const { build } = bad.run;
  // The reader is sent to the current report, so the profile of an earlier one does not count.
  const isProfiled = current?.status === "FAIL" && lastBad.comparison.isProfiled === true;
  const hasSameCode = build !== undefined && build.hash === pinned.build.hash && isSameSource(build, pinned.build);
  if (hasSameCode && bisect === undefined && !isProfiled)
    return [
      {
        text: "This build has the same code as the previous build, so find out what else differs between the targets.",
      },
    ];
  // The search starts at the previous build: the last good build may already have most of a change that grew in steps.
  const facts = {
    ...(bisect !== undefined && { bisect }),
    ...(isProfiled && { isProfiled }),
  };
  const step = causeStep(bad.change, facts, hasGrown ? firstBad.change : undefined);
  const grown = hasGrown
    ? ` The change has since grown from ${changeText(firstBad.change)} to ${changeText(lastBad.change)}.`
    : "";
  const slower = slowerFunctionSteps(lastBad.run);
  const onsets = run.onsets?.filter(({ isPaired }) => isPaired) ?? [];
  const onset = onsets.find((one) => one.bad.startedAt === firstBad.suiteRun.startedAt);
  if (onset?.good !== undefined) {
    // A limit that failed later than the entry's largest has a cause of its own.
    const others = onsets.filter((one) => one !== onset).flatMap((one) => otherLimitSteps(one));
    return [
      rangeStep(onset),
      ...slower,
      { ...step, text: `${grown} ${searchStartText(onset)}${step.text}`.trimStart() },
      ...others,
    ];
  }
  if (lastGood === null && firstBad.change === current) return [step, ...slower];
  const good = lastGood === null ? `the previous build, ${buildText(pinned.build)}` : pointText(lastGood);
  const builds = `The last good build is ${good}, and the first bad one is ${pointText(firstBad)}.`;
  return [{ ...step, text: `${builds}${grown} ${step.text}` }, ...slower];
}

/** How a suite accepts the `changes` that one of its entries has measured. */
export function acceptanceStep(
  { plan }: SuiteEntry,
  { newPin, costs }: EntryComparison,
  changes: readonly PairedChange[],
): NextStep {
  const accept =
    newPin === undefined ? "point `--against` at a copy of this build" : `pass \`--against ${shellWord(newPin)}\``;
  if (costs !== undefined) return { text: `To accept all costs of this build, ${accept}.` };
  const raised = raisedLimits(changes);
  if (raised === null) return { text: `If the change is intended, ${accept}.` };
  const lines = raised.map((text) => `\`${text}\``).join(" and ");
  return { text: `If the change is intended, set ${lines} in the \`limits\` of "${plan}", or ${accept}.` };
}

/** The build that a point measured, and its day. */
export function pointText({ run, suiteRun }: LimitPoint): string {
  return `${testedBuild(run, suiteRun) ?? run.target} of ${dateOf(suiteRun)}`;
}
