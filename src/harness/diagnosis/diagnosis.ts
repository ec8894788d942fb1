/** The diagnosis of one failed run: its causes, each with its symptoms and the known bug that it matches. */

import type { Divergence } from "../model/divergence.ts";
import type { Failure } from "../model/failure.ts";
import type { BugMatch } from "../model/known-bug.ts";
import type { PrecedingFault } from "../model/preceding-fault.ts";
import type { Counterexample } from "../model/verdict.ts";

export interface Diagnosis {
  /** Names the cause, in the same words in every run that has it. Files of findings store it. */
  readonly cause: string;
  /** What people are shown in place of `cause`, where this run tells more. */
  readonly title?: string | undefined;
  /** Set if diverged members are among the symptoms. People are shown it in place of `text` and `counterexample`. */
  readonly divergence?: Divergence | undefined;
  /** The earliest first. */
  readonly symptoms: readonly Failure[];
  /** The outages among `symptoms` that a wrong state is proven to explain. Absent if there are none. */
  readonly provenConsequences?: readonly Failure[];
  /** The earliest symptom in a sentence. Empty if the run's records were not read. */
  readonly text: string;
  readonly counterexample: Counterexample | null;
  /** The fault that bore most on the member of the earliest symptom. Absent if none had begun, and for an outage. */
  readonly after?: PrecedingFault | undefined;
  readonly match: BugMatch | null;
}
