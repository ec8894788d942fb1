import { kindOfExitCode, type Status, statusOf } from "../../model/outcome.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import type { VerdictKind } from "../../model/verdict.ts";
import { formatChange, isLarge } from "../format.ts";
import { type Html, html } from "../html.ts";

const DAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
export const MONTHS: readonly string[] = [
  "Jan",
  "Feb",
  "Mar",
  "Apr",
  "May",
  "Jun",
  "Jul",
  "Aug",
  "Sep",
  "Oct",
  "Nov",
  "Dec",
];

/** "Fri 18 Dec", in UTC. */
export function dayOf({ startedAt }: SuiteRun): string {
  const date = new Date(startedAt);
  return `${DAYS[date.getUTCDay()]} ${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]}`;
}

/** "Fri 18 Dec 2026, 02:00 UTC" */
export function momentOf(night: SuiteRun): string {
  return `${dayOf(night)} ${night.startedAt.slice(0, 4)}, ${night.startedAt.slice(11, 16)} UTC`;
}

/** "28 min", "40 s" */
export function lengthOf({ tookMs }: SuiteRun): string {
  return tookMs < 120_000 ? `${Math.round(tookMs / 1e3)} s` : `${Math.round(tookMs / 60_000)} min`;
}

const BADGES: Readonly<Record<Status, VerdictKind>> = { PASS: "valid", FAIL: "invalid", INCONCLUSIVE: "unknown" };

/** The status of a suite run. Lines of earlier releases have only its exit code. */
export function nightBadge({ outcome, exitCode }: SuiteRun): Html {
  const status = outcome?.status ?? statusOf(kindOfExitCode(exitCode));
  return html`<span class="badge ${BADGES[status]}">${status}</span>`;
}

/** "24 passed, 2 failed, 3 known" */
export function countsOf({ runs }: SuiteRun): string {
  const counts = new Map<SuiteEntry["outcome"], number>();
  for (const { outcome } of runs) counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  return [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(", ");
}

/** By how much the machine's own probes took longer or shorter than on other nights, "sync +12 %"; empty when it was itself. */
export function machineTrouble({ machine }: SuiteRun): string {
  return machine.probes
    .flatMap(({ name, ratio }) => (ratio !== null && isLarge(ratio) ? [`${name} ${formatChange(ratio)}`] : []))
    .join(", ");
}
