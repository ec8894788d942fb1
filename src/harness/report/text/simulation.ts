/** What to do after a suite's simulation has failed. It has no report, and its seed is the only way to the failure. */
import type { SuiteEntry } from "../../model/suite-run.ts";
import type { NextStep } from "../document/result.ts";

/** Empty for any other entry. */
export function simulationSteps({ shrinkCommand: command }: SuiteEntry): readonly NextStep[] {
  return command === undefined ? [] : [{ text: "Shrink the failing seed to its smallest schedule:", command }];
}
