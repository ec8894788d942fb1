/** Checks one segment of a long history. A live run and `faultline check` both repeat this step. */

import { CLOCK_RATE_ENTRY } from "../../model/clock.ts";
import type { CustomRecord, IdentityRecord } from "../../model/history.ts";
import type { Checked } from "../../model/verdict.ts";
import { analysisOptionsOf, checkRecords, type RunChecksOptions, usableEvents } from "../run-checks.ts";
import type { ArchiveEntry } from "./archive.ts";
import type { Epoch, EpochTimes } from "./epoch.ts";
import { doubtedAsLate, hasLateResponse, hasLateRevision } from "./late.ts";
import { type ModelCarry, ModelEpoch, type ModelEpochOptions } from "./model-epoch.ts";
import { MARGINS, type Segment } from "./window.ts";

/** How long, beyond a request's deadline, it may take until a term, a stall or a failed injection is recorded. */
const SETTLING_MS = 60_000;
/** The same for a cluster with slow elections, in election timeouts. */
const SETTLING_ELECTIONS = 10;

/** What the checks of one epoch leave to the next. It survives JSON, except for the layers of its past. */
export interface Carry {
  readonly model: ModelCarry;
  /** The state of each check that has its own, by name. */
  readonly checks: Readonly<Record<string, unknown>>;
  /** The end of the segment. */
  readonly untilNs: number;
  /** All changes of ids, terms and clock rates. They are as rare as events, so every epoch gets them all. */
  readonly identities: readonly IdentityRecord[];
  readonly clockRates: readonly CustomRecord[];
}

/** `mergeEpochs` says which parts of the result are the epoch's own. */
export interface EpochResult extends Checked {
  readonly carry: Carry;
  /** The entries that the caller must add to the archive before the next step. */
  readonly archived: readonly ArchiveEntry[];
}

/** `carry` is null for the first segment. Throws if the archive cannot be read. */
export function checkEpoch(
  carry: Carry | null,
  recorded: Segment,
  options: RunChecksOptions & ModelEpochOptions,
): EpochResult {
  const identities = [...(carry?.identities ?? []), ...(recorded.identities ?? [])];
  const custom = [...(carry?.clockRates ?? []), ...(recorded.custom ?? [])];
  const segment = { ...recorded, identities, custom, events: usableEvents(recorded.events) };
  const { archive, margins = MARGINS, listDeadlineMs = 0 } = options;
  const times = timesOf(carry, segment, options);
  const model = new ModelEpoch(carry?.model ?? null, segment, {
    ...analysisOptionsOf(segment, options),
    archive,
    settledNs: times.settledNs,
    // A list is recorded at its end, when its revision may long have been compacted.
    margins: { ...margins, inFlightNs: margins.inFlightNs + listDeadlineMs * 1e6 },
  });
  const states = { ...carry?.checks };
  const epochOf = (check: string): Epoch => ({
    ...times,
    carried: carry?.checks[check],
    carry(state) {
      states[check] = state;
    },
  });
  const checked = checkRecords(segment, options, () => model.analysis, epochOf);
  const clockRates = custom.filter(({ name }) => name === CLOCK_RATE_ENTRY);
  const isLate =
    hasLateRevision(model.analysis.replay, carry?.model.completeNs ?? 0) ||
    hasLateResponse(recorded, times.previousSettledNs);
  return {
    ...checked,
    checks: isLate ? checked.checks.map(doubtedAsLate) : checked.checks,
    archived: model.archived,
    carry: { model: model.carry, checks: states, untilNs: segment.untilNs, identities, clockRates },
  };
}

function timesOf(carry: Carry | null, { untilNs, isLast }: Segment, options: RunChecksOptions): EpochTimes {
  const { deadlineMs = 0, electionTimeoutMs = 0 } = options.liveness ?? {};
  const longestMs = Math.max(deadlineMs, options.listDeadlineMs ?? 0);
  const settlingNs = (longestMs + Math.max(SETTLING_MS, SETTLING_ELECTIONS * electionTimeoutMs)) * 1e6;
  return {
    untilNs,
    isLast,
    settledNs: isLast ? Number.POSITIVE_INFINITY : untilNs - settlingNs,
    previousSettledNs: carry === null ? Number.NEGATIVE_INFINITY : carry.untilNs - settlingNs,
  };
}
