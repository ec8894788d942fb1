/** The times that test/run.ts records for each file of a whole tier, and the order in which it starts files. */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import type { Tier } from "../tiers.ts";

export const TIMES_FOLDER = ".build/test-times";

/** A path on each line, from the slowest file on. `npm run program -- times --slow-files` renews it. */
export const SLOW_FILES = "test/slow-files.txt";

export interface FileTime {
  readonly path: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export const timesFileOf = (tier: Tier): string => `${TIMES_FOLDER}/${tier}.tsv`;

const linesOf = (file: string): readonly string[] => readFileSync(file, "utf8").match(/[^\r\n]+/g) ?? [];

export function writeTimes(tier: Tier, times: readonly FileTime[]): void {
  const rows = times.map(({ path, seconds, cpuSeconds }) => [seconds.toFixed(1), cpuSeconds.toFixed(1), path]);
  mkdirSync(TIMES_FOLDER, { recursive: true });
  writeFileSync(timesFileOf(tier), [["seconds", "cpu", "file"], ...rows].map((row) => `${row.join("\t")}\n`).join(""));
}

export function readTimes(tier: Tier): readonly FileTime[] {
  return linesOf(timesFileOf(tier))
    .slice(1)
    .map((line) => line.split("\t"))
    .map(([seconds, cpuSeconds, path]) => ({ path: path!, seconds: Number(seconds), cpuSeconds: Number(cpuSeconds) }));
}

export function readSlowFiles(): readonly string[] {
  return existsSync(SLOW_FILES) ? linesOf(SLOW_FILES) : [];
}

/**
 * A slow file that started last would leave the other cores idle. The files that are not listed as slow follow by size,
 * because large files tend to take long.
 */
export function slowestFirst(files: readonly string[]): readonly string[] {
  const slow = readSlowFiles().filter((file) => files.includes(file));
  const others = files.filter((file) => !slow.includes(file));
  return [...slow, ...others.sort((first, second) => statSync(second).size - statSync(first).size)];
}
