/** The evidence of the liveness check, and the phrases that its parts share. */

import { assert } from "../../../base/assert.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { DoubtCause } from "../../model/doubts.ts";
import type { Evidence, Outage, WaiverName } from "../../model/outcome.ts";
import { type ExceededLimit, limitText } from "../../model/request-limits.ts";
import { waive } from "../../policy/waivers.ts";
import { earliestOfEach } from "./outages.ts";

const DETAILS_MAX = 20;
/** The main symptom and the details. */
export const SYMPTOMS_MAX: number = 1 + DETAILS_MAX;

export function evidence(kind: "warning" | "pass", summary: string): Evidence {
  return { subject: "liveness", kind, summary };
}

export function doubt(cause: DoubtCause, summary: string): Evidence {
  return { subject: "liveness", kind: "inconclusive", cause, summary };
}

/** A waiver of a liveness failure, with the observed fact that it needs. */
export interface Excuse {
  readonly waiver: WaiverName;
  readonly fact: string;
}

export function limitExcuse(limit: ExceededLimit): Excuse {
  return { waiver: "oversized-requests", fact: `Requests exceeded ${limitText(limit)}` };
}

/** The summary of an excused failure. It shows the symptom before a host stall, which may be a mere coincidence. */
export function excusedSummary(excuse: Excuse, symptom: string): string {
  const doubted = `${excuse.fact}, so liveness is inconclusive`;
  return excuse.waiver === "stalled-host" ? `${symptom}. ${doubted}` : `${doubted}: ${symptom}`;
}

/** Something that was stuck. By default, it has the text and the end of the main symptom. */
type Stuck = Pick<Outage, "what" | "sinceNs"> & Partial<Outage>;

/**
 * Reports the first of `symptoms`, which lasted for `span`, with the rest as details: a failure, or inconclusive if
 * there is an `excuse`. `stuck` must list every unexcused outage, or a known bug that matches the listed ones would
 * waive the others too.
 */
export function failure(
  stuck: readonly Stuck[],
  [main, ...details]: readonly string[],
  excuse: Excuse | null,
  span?: Span,
  heading = "Liveness failure",
): Evidence {
  assert(main !== undefined, "a liveness failure has a symptom");
  const found = {
    ...unidentified(`${heading}: ${main}`),
    details: details.slice(0, DETAILS_MAX),
    ...(span && { window: { startNs: span.startNs, endNs: span.endNs } }),
  };
  if (excuse !== null) return waive(excuse.waiver, { ...found, summary: excusedSummary(excuse, main) });
  assert(stuck.length > 0, "a liveness failure names what was stuck");
  const outages = stuck.map(
    ({ what, sinceNs, members, laterMembers, errorClass, untilNs = span?.endNs ?? sinceNs, text = main }) => ({
      what,
      sinceNs,
      untilNs,
      ...(members && { members }),
      ...(laterMembers && { laterMembers }),
      ...(errorClass && { errorClass }),
      text,
    }),
  );
  return { ...found, outages: earliestOfEach(outages) };
}

/** Not exported, so that a liveness failure leaves this file either with its identities or waived. */
function unidentified(summary: string): Evidence {
  return { subject: "liveness", kind: "liveness", summary };
}

/** Reports the first of `symptoms` as a note under a waiver that allows a pass; nothing if there are none. */
export function tolerated(waiver: WaiverName, [main, ...details]: readonly string[], count: number): Evidence[] {
  if (main === undefined) return [];
  return [waive(waiver, { ...unidentified(main), details: details.slice(0, DETAILS_MAX) }, count)];
}

/** A store's error as part of a line. */
export function oneLine(reason: string): string {
  return reason.replaceAll(/\s+/g, " ").slice(0, 200);
}

export function quorumText(excused: readonly string[]): string {
  return `on the quorum that remained without ${excused.join(", ")}`;
}

export function seconds(ns: number): string {
  return `${(ns / 1e9).toFixed(1)} s`;
}
