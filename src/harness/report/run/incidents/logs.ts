/** Reads what the members logged around given moments. */

import type { AppRecord } from "../../../apps/model/checks.ts";
import { logOf } from "../../../stored/run-files.ts";
import { type LogLine, readableLine, timedLines } from "../member-log.ts";
import { isRoutine, withoutRepeats } from "../notable-lines.ts";
import { Nearest } from "./nearest.ts";

export const LOG_REACH_NS = 5e9;
const CANDIDATES_MAX = 300;
const LINES_PER_MEMBER = 6;

type MemberLine = LogLine & { readonly member: string };

export interface LogExcerpt {
  /** The members that have a log. */
  readonly members: readonly string[];
  /** The lines of all members, in order of time. */
  readonly lines: readonly MemberLine[];
  /** The lines from before the load, which say little about a moment in it. */
  readonly startUp: readonly MemberLine[];
}

/**
 * An excerpt for each moment. `startedMs` is the wall-clock time at the run's time 0. Lines from `shutdownNs` on
 * are left out, except around a moment that late. Rejects on a read error.
 */
export async function readExcerpts(
  folder: string,
  members: readonly string[],
  { startedMs, loadNs, shutdownNs }: Readonly<Record<"startedMs" | "loadNs" | "shutdownNs", number>>,
  momentsNs: readonly number[],
): Promise<readonly LogExcerpt[]> {
  const logged = momentsNs.length === 0 ? [] : members.filter((member) => logOf(folder, member) !== null);
  const excerpts = momentsNs.map(() => ({ members: logged, lines: [] as MemberLine[], startUp: [] as MemberLine[] }));
  for (const member of logged) {
    const nearest = (): Nearest<LogLine> => new Nearest(CANDIDATES_MAX, LOG_REACH_NS);
    const near = momentsNs.map((atNs) => ({ atNs, plain: nearest(), routine: nearest(), early: nearest() }));
    for await (const line of timedLines(logOf(folder, member), startedMs)) {
      const isRoutineLine = isRoutine(line.text);
      for (const { atNs, plain, routine, early } of near) {
        if (line.atNs >= shutdownNs && atNs < shutdownNs) continue;
        const isStartUp = line.atNs < loadNs && atNs > loadNs;
        (isStartUp ? early : isRoutineLine ? routine : plain).add(Math.abs(line.atNs - atNs), line);
      }
    }
    for (const [i, { plain, routine, early }] of near.entries()) {
      // Routine lines would crowd out the rest, so they are shown only if there are no others.
      const [items = []] = [plain.take().items, routine.take().items].filter(({ length }) => length > 0);
      excerpts[i]?.lines.push(...varied(items).map((line) => ({ ...line, member })));
      excerpts[i]?.startUp.push(...varied(early.take().items).map((line) => ({ ...line, member })));
    }
  }
  for (const lines of excerpts.flatMap((one) => [one.lines, one.startUp])) lines.sort((a, b) => a.atNs - b.atNs);
  return excerpts;
}

/** The lines of each instance of an application that are nearest to a moment. */
export function outputExcerpt(records: readonly AppRecord[], atNs: number): LogExcerpt {
  const distance = (line: LogLine): number => Math.abs(line.atNs - atNs);
  const byInstance = Map.groupBy(
    records.filter((record) => "text" in record),
    ({ instance }) => instance,
  );
  const lines = [...byInstance].flatMap(([member, own]) =>
    varied(own.filter((line) => distance(line) <= LOG_REACH_NS).sort((a, b) => distance(a) - distance(b))).map(
      (line) => ({ ...line, member }),
    ),
  );
  return { members: [...byInstance.keys()].sort(), lines: lines.sort((a, b) => a.atNs - b.atNs), startUp: [] };
}

function varied(nearestFirst: readonly LogLine[]): readonly LogLine[] {
  return withoutRepeats(nearestFirst)
    .slice(0, LINES_PER_MEMBER)
    .map(({ atNs, text }) => ({ atNs, text: readableLine(text) }));
}
