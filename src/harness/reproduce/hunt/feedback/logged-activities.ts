/** Finds in the members' logs when they did the work that their build does automatically. */

import { logTimes } from "../../../diagnosis/timeline.ts";
import { readLogEnd } from "../../../host/managed-process.ts";
import type { RunEvent } from "../../../model/events.ts";
import { logOf, readSamples } from "../../../stored/run-files.ts";
import type { SearchSpace } from "../generate/search-space.ts";

/** The work is taken to last for this long before the line that reports it. */
const WORK_NS = 0.1e9;

/** A time in which a member did the work that `pattern` shows, once or again and again. */
export interface LoggedSpan {
  readonly member: string;
  readonly pattern: string;
  readonly startNs: number;
  readonly endNs: number;
}

/** Reads the end of each log in a run's folder. */
export function loggedIn(folder: string, events: readonly RunEvent[], { builds }: SearchSpace): readonly LoggedSpan[] {
  const patterns = (builds.initial.variations?.activities ?? []).flatMap(({ logged }) => logged ?? []);
  if (patterns.length === 0) return [];
  const startedAtMs = Date.parse(readSamples(folder).startedAt);
  const members = new Set(events.flatMap((event) => (event.kind === "member-started" ? event.member : [])));
  return [...members].flatMap((member) => {
    const file = logOf(folder, member);
    const lines = file === null ? [] : readLogEnd(file).split("\n");
    return patterns.flatMap((pattern) => loggedSpans(member, pattern, lines, startedAtMs));
  });
}

/** Work that overlaps is joined, because a member may log it hundreds of times in a second. */
export function loggedSpans(
  member: string,
  pattern: string,
  lines: readonly string[],
  startedAtMs: number,
): readonly LoggedSpan[] {
  const expression = new RegExp(pattern);
  const timeOf = logTimes(startedAtMs);
  const spans: LoggedSpan[] = [];
  for (const line of lines) {
    const endNs = expression.test(line) ? timeOf(line) : null;
    if (endNs === null) continue;
    const last = spans.at(-1);
    if (last !== undefined && endNs - WORK_NS <= last.endNs) spans[spans.length - 1] = { ...last, endNs };
    else spans.push({ member, pattern, startNs: endNs - WORK_NS, endNs });
  }
  return spans;
}
