/** Checks one segment of a long history. A live run and `faultline check` both repeat this step. */
import type { CheckResult, VerdictKind } from "../../model/verdict.ts";
import type { Epoch } from "../kind.ts";
import { analysisOptionsOf, type RunChecksOptions, resultsOf, usableEvents } from "../run-checks.ts";
import type { Archive, ArchivedWrite } from "./archive.ts";
import { type ModelCarry, ModelEpoch, type Segment } from "./model-epoch.ts";

/** What the checks of one epoch leave to the next. It survives JSON. */
export interface Carry {
  readonly model: ModelCarry;
  /** The state of each check that has its own, by name. */
  readonly checks: Readonly<Record<string, unknown>>;
}

export interface EpochResult {
  /** The results of the reference model's checks cover all epochs so far. */
  readonly checks: readonly CheckResult[];
  readonly carry: Carry;
  /** Whether the reference model found a violation in this step. */
  readonly hasNewViolation: boolean;
  /** The writes that the caller must add to the archive before the next step. */
  readonly archived: readonly ArchivedWrite[];
  /** The model's verdict so far on linearizable and serializable requests, whether or not the plan checks them. */
  readonly readsVerdict: VerdictKind;
}

/** `carry` is null for the first segment. Throws if the archive cannot be read. */
export function checkEpoch(
  carry: Carry | null,
  recorded: Segment,
  options: RunChecksOptions & { readonly archive?: Archive | undefined },
): EpochResult {
  const segment = { ...recorded, events: usableEvents(recorded.events) };
  const { archive } = options;
  const model = new ModelEpoch(carry?.model ?? null, segment, { ...analysisOptionsOf(segment, options), archive });
  const states = { ...carry?.checks };
  const epochOf = (check: string): Epoch => ({
    carried: carry?.checks[check],
    untilNs: segment.untilNs,
    isLast: segment.isLast,
    carry(state) {
      states[check] = state;
    },
  });
  const checks = resultsOf(segment, options, () => model.analysis, epochOf);
  const readsVerdict = model.analysis.verdictOn(["linearizable", "serializable"]);
  const finished = model.finish();
  return { ...finished, checks, readsVerdict, carry: { model: finished.carry, checks: states } };
}
