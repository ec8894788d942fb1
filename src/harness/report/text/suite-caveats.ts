/** The caveats of a suite run, which the terminal, Markdown and the trend dashboard share. */
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { runSubject, type SuiteRun } from "../../model/suite-run.ts";
import { hostNoiseText } from "../dashboard/text.ts";
import { noteCaveats, valueCaveats } from "./caveats.ts";

export function suiteCaveats(suiteRun: SuiteRun): readonly Caveat[] {
  const { runs, outcome } = suiteRun;
  const change = hostNoiseText(suiteRun);
  const values = runs.flatMap((run) =>
    run.figures.map(({ name, qualifiers }) => ({ name: `${name} of ${runSubject(run)}`, qualifiers })),
  );
  return [
    ...(change === "" ? [] : [caveatOf("host-speed", `The host's speed changed: ${change}.`)]),
    ...noteCaveats(outcome?.notes ?? []),
    ...valueCaveats(values),
  ];
}
