/**
 * The doubt of a check that also has findings. Beside a failure it is a remark, because a warning would read as a doubt
 * about that failure. Once the findings are accepted, it is a warning: the check may have missed another violation.
 */
import { about, type Evidence, failuresIn, sourceName } from "../model/outcome.ts";
import { REMARK, requalified } from "../model/qualifiers.ts";
import type { CheckResult } from "../model/verdict.ts";

export function doubtBesideFindings({ check, verdict, doubt }: CheckResult): readonly Evidence[] {
  if (verdict !== "invalid" || doubt === undefined) return [];
  const summary = `Apart from its findings, the check ${check} is inconclusive (${doubt.cause}): ${doubt.text}`;
  return [{ ...about("check", check), kind: "warning", ...REMARK, cause: doubt.cause, summary }];
}

/** Turns each such remark into a warning if a violation of its check has been waived. */
export function withDoubtsOfAccepted(evidence: readonly Evidence[]): readonly Evidence[] {
  const accepted = failuresIn(evidence.filter(({ waived }) => waived !== undefined));
  const checks = accepted.flatMap((failure) => (failure.kind === "violation" ? failure.check : []));
  return evidence.map((one) => {
    const isDoubt = one.kind === "warning" && one.cause !== undefined && one.waived === undefined;
    if (!isDoubt || !checks.some((check) => check === sourceName(one, "check"))) return one;
    return requalified(one, []);
  });
}
