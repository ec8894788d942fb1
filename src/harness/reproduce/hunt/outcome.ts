/** The outcome of a hunt, and its JSON. Each group of failures is evidence, and a pass needs enough conclusive runs. */
import type { StopSignal } from "../../model/events.ts";
import { formatDuration } from "../../model/format.ts";
import {
  classified,
  decideOutcome,
  type Evidence,
  interruptEvidence,
  isFailure,
  type Outcome,
} from "../../model/outcome.ts";
import { evaluateSeries } from "../../model/series.ts";
import { failureName, failureText } from "../trials/failure.ts";
import { summarizeSeries } from "../trials/tally.ts";
import type { FailureGroup, HuntResult } from "./hunt.ts";

const SUBJECT = "hunt";

interface HuntFacts {
  readonly interruptedBy: StopSignal | null;
  readonly durationMs: number;
  /** The lines that say how to reproduce a group's failure. */
  readonly detailsOf: (kind: FailureGroup) => readonly string[];
}

export function outcomeOfHunt({ plans, passed, kinds, idle, runs }: HuntResult, facts: HuntFacts): Outcome {
  const failures = kinds.map(
    (kind, i): Evidence => ({
      subject: failureText(kind.failure),
      // The runs' own doubts decide the outcome. Their group only says how to repeat such a run.
      kind: kind.failure.kind === "inconclusive" ? "warning" : kind.failure.kind,
      summary: `${failureText(kind.failure)}: in ${kind.count} of ${plans} runs${kind.isNew ? "" : " (found by an earlier hunt too)"}`,
      // One bug often causes several failures in a run, and how to repeat that run is said once.
      details:
        kinds.slice(0, i).some(({ first }) => first === kind.first) && kind.shrunk === null
          ? [`first    ${kind.first.folder}`]
          : [...facts.detailsOf(kind), `after    ${formatDuration(kind.foundAfterMs * 1e6)}`],
    }),
  );
  const unexercised = idle.map(
    (check): Evidence => ({
      subject: `coverage of ${check}`,
      kind: "inconclusive",
      cause: "nothing-to-check",
      summary: `The check ${check} had nothing to check in most of its runs`,
    }),
  );
  const series = evaluateSeries("generated-plans", runs);
  const grouped = new Set(failures.map(({ kind }) => kind).filter(isFailure));
  const others = summarizeSeries(series).filter(({ kind }) => !(isFailure(kind) && grouped.has(kind)));
  const isCovered = series.isWithinLimit && (passed > 0 || grouped.size > 0);
  const coverage: Evidence = {
    subject: SUBJECT,
    ...classified(isCovered ? "pass" : "inconclusive", "too-few-runs"),
    summary: isCovered
      ? `${passed} of ${plans} runs passed`
      : `${series.isWithinLimit ? plans : series.inconclusive} of ${plans} runs were inconclusive`,
    durationMs: facts.durationMs,
  };
  const outcome = decideOutcome(
    [SUBJECT],
    [...failures, ...interruptEvidence(SUBJECT, facts.interruptedBy), coverage, ...unexercised, ...others],
  );
  const old = new Set(failures.filter((_, i) => kinds[i]?.isNew === false));
  return { ...outcome, reasons: outcome.reasons.toSorted((a, b) => Number(old.has(a)) - Number(old.has(b))) };
}

/** What `hunt --json` prints of a result. Its released fields hold names; `cause` is the group's failure as a value. */
export function huntJson({ runs: _runs, ...result }: HuntResult): object {
  const kinds = result.kinds.map((group) => {
    const { plan, folder, status, failures, anomalies, unproven, idle } = group.first;
    const [broken, odd] = [failures.map(failureName), anomalies.map(failureName)];
    const first = { plan, folder, broken, odd, unproven, idle, passed: status === "PASS" };
    return { ...group, failure: failureName(group.failure), first, cause: group.failure };
  });
  return { ...result, kinds };
}
