/** Formats the dates, durations and results of suite runs for the dashboard. */

import { isLarge } from "../../model/format.ts";
import { kindOfExitCode, statusOf } from "../../model/outcome.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { statusBadge } from "../document/badge.ts";
import type { Html } from "../document/html.ts";
import { startTimeOf } from "../text/dates.ts";
import { speedText } from "../text/regression.ts";

/** The characters that a shortened label keeps at each end. */
const LABEL_END = 8;

/** The start time, and the `--label` if there was one: "Fri 18 Dec 2026, 02:00 UTC · rc1". */
export function labelledTimeOf(suiteRun: SuiteRun): string {
  return suiteRun.label === undefined ? startTimeOf(suiteRun) : `${startTimeOf(suiteRun)} · ${suiteRun.label}`;
}

/** A `--label` for where there is little room. Labels may differ at either end, so the middle is left out. */
export function shortLabel(label: string): string {
  const characters = [...label];
  if (characters.length <= 2 * LABEL_END + 1) return label;
  return `${characters.slice(0, LABEL_END).join("")}…${characters.slice(-LABEL_END).join("")}`;
}

/** The duration: "28 min", "40 s". */
export function durationOf({ tookMs }: SuiteRun): string {
  return tookMs < 120_000 ? `${Math.round(tookMs / 1e3)} s` : `${Math.round(tookMs / 60_000)} min`;
}

/** The status badge of a suite run. Earlier releases stored only its exit code. */
export function suiteRunBadge({ outcome, exitCode }: SuiteRun): Html {
  return statusBadge(outcome?.status ?? statusOf(kindOfExitCode(exitCode)));
}

/** The number of runs per outcome: "24 passed, 2 failed, 3 known". */
export function countsOf({ runs }: SuiteRun): string {
  const counts = new Map<SuiteEntry["outcome"], number>();
  for (const { outcome } of runs) counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  return [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(", ");
}

/** The host probes that differ by over 10% from earlier suite runs, such as "sync 12 % slower"; else empty. */
function hostNoise({ machine }: SuiteRun): string {
  return machine.probes
    .flatMap(({ name, ratio }) => (ratio !== null && isLarge(ratio) ? [`${name} ${speedText(ratio)}`] : []))
    .join(", ");
}

/** Describes how the host differed from earlier suite runs, or changed during this one. Returns "" for a quiet host. */
export function hostNoiseText(suiteRun: SuiteRun): string {
  const noise = hostNoise(suiteRun);
  const changed = suiteRun.machine.probes.flatMap(({ name, beforeNs, afterNs }) => {
    const ratio = afterNs / beforeNs;
    return isLarge(ratio) ? [`${name} ${speedText(ratio)}`] : [];
  });
  return [
    ...(noise === "" ? [] : [`${noise} than in earlier suite runs`]),
    ...(changed.length === 0 ? [] : [`${changed.join(", ")} at the end of the suite than at its start`]),
  ].join("; ");
}

/** Why a suite run's metrics are less reliable: a shared node, or the host's speed. Empty if they are not. */
export function noiseOf(suiteRun: SuiteRun): string {
  if (suiteRun.runs.some(({ noisyFigures }) => noisyFigures !== undefined))
    return "shared node: its metrics are left out";
  const change = hostNoiseText(suiteRun);
  return change === "" ? "" : `host speed changed: ${change}`;
}
