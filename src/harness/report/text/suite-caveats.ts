/** The caveats of a suite run, which the terminal, Markdown and the trend dashboard share. */
import { type Caveat, caveatOf, phrasesOf } from "../../model/caveats.ts";
import type { Evidence } from "../../model/outcome.ts";
import { runSubject, SHARED_NODE_SUBJECT, type SuiteRun } from "../../model/suite-run.ts";
import { hostNoiseText } from "../dashboard/text.ts";
import { valueCaveats } from "./caveats.ts";
import { shownSummary } from "./rewording.ts";

export function suiteCaveats(suiteRun: SuiteRun): readonly Caveat[] {
  const { runs, outcome } = suiteRun;
  const change = hostNoiseText(suiteRun);
  const values = runs.flatMap((run) =>
    run.figures.map(({ name, caveat }) => ({ name: `${name} of ${runSubject(run)}`, phrases: phrasesOf(caveat) })),
  );
  return [
    ...(change === "" ? [] : [caveatOf("host-speed", `The host's speed changed: ${change}.`)]),
    ...(outcome?.notes ?? []).filter(isSuiteCaveat).map((note) => caveatOf("shared-node", shownSummary(note))),
    ...valueCaveats(values),
  ];
}

/** Whether a note is stored as a warning, but shown as a caveat. */
export function isSuiteCaveat({ subject }: Evidence): boolean {
  return subject === SHARED_NODE_SUBJECT;
}
