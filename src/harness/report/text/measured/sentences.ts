/** The plain sentences under a run's verdict. The terminal, Markdown and the page all show the same ones. */

import type { Samples } from "../../../model/samples.ts";
import type { Verdict } from "../../../model/verdict.ts";
import { baselineOf } from "../../service/baseline.ts";
import { faultPeriodsOf, leadingPeriodOf } from "../../service/periods.ts";
import { writePauseText } from "../impact/failovers.ts";
import { readCostTexts } from "./read-cost.ts";
import { calmServiceText, faultServiceText } from "./service.ts";

/**
 * What the read modes cost for gets and for ranges, what was served during the faults, and how long writes paused. What
 * the run did not measure is left out.
 */
export function measuredSentences(samples: Samples, verdict: Verdict): readonly string[] {
  const baseline = baselineOf(samples);
  const periods = faultPeriodsOf(samples, verdict);
  const fault = leadingPeriodOf(periods, samples);
  const service =
    fault === null ? calmServiceText(baseline, verdict) : faultServiceText(fault, periods, baseline, samples);
  const texts = [...readCostTexts(baseline, samples, verdict), service, writePauseText(samples)];
  return texts.flatMap((text) => (text === null ? [] : `${text}.`));
}
