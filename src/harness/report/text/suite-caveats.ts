/** The caveats of a suite run, which the terminal, Markdown and the trend dashboard share. */
import { seriesSubject } from "../../metrics/trends/standing.ts";
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { leadingReason } from "../../model/outcome.ts";
import { qualifierOf } from "../../model/qualifiers.ts";
import { baselineSubject, leadingRun, type SuiteRun } from "../../model/suite-run.ts";
import { hostNoiseText } from "../dashboard/text.ts";
import { noteCaveats, valueCaveats } from "./caveats.ts";
import { passAnswer } from "./suite-pass.ts";

/**
 * Only the caveats that bear on the headline reach the head: those of the host, and those of the run or the metric that
 * the headline is about. The table of metrics shows the others. `series` is the subject of a metric that the headline
 * is about although it is no reason against a pass.
 */
export function suiteCaveats(suiteRun: SuiteRun, series?: string): readonly Caveat[] {
  const { runs, outcome, gate } = suiteRun;
  const subject = series ?? (outcome && leadingReason(outcome))?.subject;
  const isQualified = series !== undefined || mayQualifyResult(suiteRun);
  const values = runs.flatMap((run) =>
    [...run.figures, ...(run.stalledFigures ?? [])].map(({ name, qualifiers }) => {
      const own = seriesSubject({ ...run, metric: name });
      const thresholds = (gate?.thresholds ?? []).filter(({ metric }) => metric === name);
      const subjects = [own, ...thresholds.map((threshold) => baselineSubject(run, threshold))];
      return { name: own, qualifiers, isLeading: subject !== undefined && subjects.includes(subject) };
    }),
  );
  const notes = outcome?.notes ?? [];
  const leadingNotes = notes.filter((note) => note.subject === subject || qualifierOf(note, "shared-node"));
  const change = hostNoiseText(suiteRun);
  const leading = [
    ...(change === "" ? [] : [caveatOf("host-speed", `The host's speed changed: ${change}.`)]),
    ...noteCaveats(leadingNotes),
    ...valueCaveats(values.filter(({ isLeading }) => isLeading)),
  ];
  const others = [
    ...noteCaveats(notes.filter((note) => !leadingNotes.includes(note))),
    ...valueCaveats(values.filter(({ isLeading }) => !isLeading)),
  ];
  return [
    ...leading.map((caveat) => ({ ...caveat, isDetail: !isQualified })),
    ...others.map((caveat) => ({ ...caveat, isDetail: true })),
  ];
}

/**
 * A suite's caveats are about the metrics of its plans. They do not qualify a violation or a crash, nor a comparison,
 * whose two builds ran under the same conditions.
 */
function mayQualifyResult(suiteRun: SuiteRun): boolean {
  const kind = suiteRun.outcome?.reasons[0]?.kind;
  const isCompared = leadingRun(suiteRun)?.comparison !== undefined || passAnswer(suiteRun) !== null;
  return kind !== "violation" && kind !== "crash" && !isCompared;
}
