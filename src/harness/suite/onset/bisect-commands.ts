/** Writes the `bisect` commands of a suite: first what repeats an entry's runs, and then what to search for. */

import { relative } from "node:path";
import { pathArgument } from "../../../base/shell-word.ts";
import { readLimits } from "../../bench/compare/limits.ts";
import { comparedPhase } from "../../bench/compare/load.ts";
import { commandText, extendedCommand } from "../../invocation.ts";
import { metricOf } from "../../metrics/metrics.ts";
import { limitAsWritten, refersToBaseline } from "../../metrics/thresholds.ts";
import { type Failure, failureName, failureText } from "../../model/failure.ts";
import type { Metric } from "../../model/metric.ts";
import type { BisectCommands } from "../../model/onset.ts";
import type { SuiteEntry } from "../../model/suite-run.ts";
import { includesFailure } from "../../policy/match.ts";
import { halfOfChange } from "../../report/text/paired-steps.ts";
import type { BisectEnds } from "../../targets/bisect-ends.ts";
import { isSourceTarget } from "../../targets/source/spec.ts";
import type { Attempt } from "../attempt.ts";
import type { PortableEntry } from "../entry.ts";
import { bisectOptions } from "../kinds/arguments.ts";
import type { RunOptions } from "../kinds/kind.ts";
import { worseInAll } from "../previous/grossly-worse.ts";
import type { Suspect } from "./suspects.ts";

/** The field `bisect` of an entry that has failed, or whose metrics the history may still fail. */
export function bisectField(
  line: SuiteEntry,
  entry: PortableEntry,
  ended: readonly Attempt[],
  { suite, program }: { readonly suite: RunOptions; readonly program: string },
): Pick<SuiteEntry, "bisect"> {
  const tracked = line.part === "search" ? [] : line.figures.map(({ name }) => name);
  if (!isSourceTarget(line.target) || (line.outcome !== "failed" && tracked.length === 0)) return {};
  const command = (...args: readonly string[]): string => commandText({ program }, ["bisect", ...args]);
  const findings = ended
    .flatMap((attempt) => attempt.findings ?? [])
    .map(({ failure, folder }) => ({
      failure,
      command: command(pathArgument(relative(".", folder)), ...suite.pluginArguments),
    }));
  const ofFindings = findings.length === 0 ? {} : { findings };
  // These entries have no plan with phases that `bisect` could run.
  if (["hunts", "conformance", "simulation"].includes(entry.kind) || entry.plan.costs !== undefined)
    return { bisect: ofFindings };
  const { rate, duration } = entry.scale;
  const load = [entry.argument, ...bisectOptions(entry, suite), ...(rate === undefined ? [] : ["--rate", `${rate}`])];
  const run = command(
    ...load,
    ...(duration === undefined ? [] : ["--duration", duration]),
    ...(entry.kind === "upgrades" && suite.against !== null ? ["--upgrade-from", suite.against] : []),
    ...entry.thresholds.filter((text) => !refersToBaseline(text)).flatMap(thresholdSetting),
  );
  const phase = entry.kind === "upgrades" || entry.plan.faults.length > 0 ? null : comparedPhase(entry.plan);
  const metrics = tracked.filter((name) => phase && readLimits([`${name} 2x`], entry.plan, phase).errors.length === 0);
  return {
    bisect: { run, ...ofFindings, ...(metrics.length > 0 && { paired: { command: command(...load), metrics } }) },
  };
}

/** Null if `bisect` cannot follow the symptom. The limit of a comparison has its command already. */
export function bisectCommand({ run, symptom, firstBad }: Suspect, { good, bad }: BisectEnds): string | null {
  const commands: BisectCommands = run.bisect ?? {};
  const line = (start: string | undefined, question: readonly string[]): string | null =>
    start === undefined ? null : extendedCommand(start, [...question, "--good", good, "--bad", bad]);
  // The bad end is the first bad build, so the search begins with the seed that failed there.
  const seeded = commands.run && extendedCommand(commands.run, ["--seed", `${firstBad.run.seed}`]);
  switch (symptom.kind) {
    case "failure": {
      const finding = commands.findings?.find(({ failure }) => includesFailure([failure], symptom.failure));
      return line(finding?.command ?? seeded, ["--check", checkOf(symptom.failure)]);
    }
    case "threshold":
      return line(seeded, ["--check", symptom.text]);
    case "metric": {
      const { before, after } = symptom;
      const change = after.value / before - 1;
      if (commands.paired?.metrics.includes(after.name) && Number.isFinite(change))
        return line(commands.paired.command, ["--limit", halfOfChange(after.name, change, after.better === "lower")]);
      return line(seeded, newThreshold({ ...after, value: (before + after.value) / 2 }));
    }
    case "other": {
      const pairs = run.previous?.pairs ?? [];
      const worse = pairs[0]?.find(({ name }) => name === worseInAll(pairs)[0]);
      return worse === undefined ? null : line(seeded, newThreshold(metricOf(worse.name, worse.limit, 1)));
    }
    case "limit":
      return null;
  }
}

/** The value of `--check`. Any shape of request counts as the same failure, so it is left out. */
function checkOf(failure: Failure): string {
  if (failure.kind === "violation") return failureText({ ...failure, shape: undefined });
  return failure.kind === "liveness" ? failureText(failure) : failureName(failure);
}

/** The options that make a run fail if the metric is worse than `limit`. */
function newThreshold(limit: Pick<Metric, "name" | "value" | "unit" | "better">): readonly string[] {
  const text = `${limit.name} ${limit.better === "higher" ? ">" : "<"} ${limitAsWritten(limit.value, limit.unit)}`;
  return [...thresholdSetting(text), "--check", text];
}

function thresholdSetting(text: string): readonly string[] {
  return ["--set", `thresholds.+=${text}`];
}
