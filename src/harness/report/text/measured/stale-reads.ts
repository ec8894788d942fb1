/** Finds the linearizable reads that returned old values, which no sentence may present as a service. */

import type { CheckResult, Finding, Verdict } from "../../../model/verdict.ts";

export function staleReads({ checks }: Pick<Verdict, "checks">): readonly Finding[] {
  return checks.flatMap((check) => check.findings.filter((finding) => isStaleLinearizableRead(check, finding)));
}

export function isStaleLinearizableRead(
  check: Pick<CheckResult, "check"> | null,
  finding: { readonly class?: Finding["class"] | undefined },
): boolean {
  return check?.check === "linearizable" && finding.class === "stale read";
}
