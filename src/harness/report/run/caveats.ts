/** The caveats of a run's measurements and checks. Those of its thresholds come with their evidence. */
import { indicativeHeadlines } from "../../metrics/indicative.ts";
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { hasBroken } from "../document/head.ts";
import { environmentRemarks } from "../text/environment.ts";
import { indicativeText } from "../text/indicative.ts";
import { limitCaveats, limitsOf, limitText } from "../text/limit.ts";

export function runCaveats(samples: Samples, verdict: Verdict): readonly Caveat[] {
  const ofSpeed = isBroken(verdict) ? [] : [...limitCaveats(limitsOf(samples)), ...lateCaveats(samples)];
  return [...ofSpeed, ...environmentRemarks(samples.environment).caveats, ...checkCaveats(verdict)];
}

/** Beside a violation or a crash, a caveat on speed would read as a doubt about the failure. */
export function isBroken({ outcome }: Verdict): boolean {
  return hasBroken(outcome);
}

/** What limited a broken run, to be shown beside its metrics. Any other run has this among its caveats. */
export function brokenRunLimit(samples: Samples, verdict: Verdict): string | null {
  return isBroken(verdict) ? limitText(limitsOf(samples)) : null;
}

/** What the checks had to leave out. */
export function checkCaveats({ checks }: Verdict): readonly Caveat[] {
  const partial = checks.filter(({ unchecked = [] }) => unchecked.length > 0);
  const effect = `Checked only in part: ${partial.map(({ check }) => check).join(", ")}`;
  return partial.flatMap(({ unchecked = [] }) => unchecked.map((detail) => ({ effect, detail })));
}

/** Most runs have a few late requests, which only mark the tail in the table. A caveat takes a late median. */
function lateCaveats(samples: Samples): readonly Caveat[] {
  const isMedianLate = indicativeHeadlines(samples)?.some(({ measures }) => measures.includes("p50")) ?? false;
  return isMedianLate ? [caveatOf("generator-late", `Some latencies are ${indicativeText(samples)}.`)] : [];
}
