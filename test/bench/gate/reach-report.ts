/** Shows a suite's reach by folder and by entry, and lists what it does not reach. */
import { formatTable } from "../../../src/commands/shared/table.ts";
import type { EntryResult } from "./entries.ts";
import { placeOf } from "./mutation.ts";
import type { Region } from "./syntax.ts";

export interface EntryReach {
  readonly name: string;
  readonly result: EntryResult;
  readonly regions: ReadonlySet<Region>;
}

export function reachTables(all: readonly Region[], entries: readonly EntryReach[]): string {
  const times = (region: Region): number => entries.filter(({ regions }) => regions.has(region)).length;
  const folders = [
    ...Map.groupBy(all, ({ file }) => file.split("/").slice(0, -1).slice(0, 3).join("/")),
    ["all", all] as const,
  ];
  const byFolder = folders.map(([folder, own]) => [folder, ...shares(own, (region) => times(region) > 0)]);
  const byEntry = entries.map(({ name, result, regions }) => [
    name,
    ...shares(all, (region) => regions.has(region)),
    String([...regions].filter((region) => times(region) === 1).length),
    `${Math.round(result.tookMs / 1000)} s`,
    result.status,
  ]);
  return [
    formatTable([["folder", "functions", "branches"], ...byFolder]),
    formatTable([["entry", "functions", "branches", "only here", "time", "result"], ...byEntry]),
  ].join("\n\n");
}

function shares(regions: readonly Region[], isReached: (region: Region) => boolean): readonly string[] {
  return ["function", "branch"].map((wanted) => {
    const own = regions.filter(({ kind }) => kind === wanted);
    const reached = own.filter(isReached).length;
    return own.length === 0 ? "none" : `${reached} of ${own.length} (${((100 * reached) / own.length).toFixed(1)} %)`;
  });
}

/** One line for each unreached function or branch that is not inside another. */
export function unreachedList(all: readonly Region[], entries: readonly EntryReach[]): string {
  const unreached = all.filter((region) => !entries.some(({ regions }) => regions.has(region)));
  const lines: string[] = [];
  for (const own of Map.groupBy(unreached, ({ file }) => file).values()) {
    let listedEnd = 0;
    for (const region of own.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
      if (region.end <= listedEnd) continue;
      lines.push(`${placeOf(region)} ${region.kind}: ${region.firstLine}\n`);
      listedEnd = region.end;
    }
  }
  return lines.join("");
}
