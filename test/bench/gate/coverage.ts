/** Merges the logs of recorder.ts into the parts of each script that ran. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Block, Sample } from "./recorder.ts";

export type Span = readonly [start: number, end: number];
/** The sorted spans that ran, by the script's path in its package. */
export type Coverage = Readonly<Record<string, readonly Span[]>>;

export function readCoverage(folder: string): Coverage {
  // What follows the last line break was cut short by a kill.
  const linesOf = (name: string): string[] => readFileSync(join(folder, name), "utf8").split("\n").slice(0, -1);
  const samples = [...new Set(readdirSync(folder).flatMap(linesOf))].map((line): Sample => JSON.parse(line));
  const scripts = [...Map.groupBy(samples, ([script]) => script)];
  return Object.fromEntries(scripts.map(([script, own]) => [script, spansRun(own.map(([, ...blocks]) => blocks))]));
}

/**
 * The spans that ran in any sample of one script. Only a function's own samples decide about it, because a sample of
 * the enclosing function counts the text of a closure as run even if nothing called it.
 */
export function spansRun(samples: readonly (readonly Block[])[]): readonly Span[] {
  const functions = [...Map.groupBy(samples, ([whole]) => `${whole[0]} ${whole[1]}`).values()]
    .map((own) => ({ start: own[0][0][0], end: own[0][0][1], own }))
    .sort((a, b) => a.start - b.start || b.end - a.end);
  const merged = new Uint8Array(functions.reduce((length, { end }) => Math.max(length, end), 0));
  for (const { start, end, own } of functions) {
    merged.fill(0, start, end);
    for (const blocks of own) {
      const ran = new Uint8Array(end - start);
      for (const [from, to, hasRun] of blocks) ran.fill(Number(hasRun), from - start, to - start);
      for (const [from, to] of spansOf(ran)) merged.fill(1, start + from, start + to);
    }
  }
  return spansOf(merged);
}

function spansOf(flags: Uint8Array): readonly Span[] {
  const spans: Span[] = [];
  for (let start = flags.indexOf(1); start !== -1;) {
    const gap = flags.indexOf(0, start);
    const end = gap === -1 ? flags.length : gap;
    spans.push([start, end]);
    start = flags.indexOf(1, end);
  }
  return spans;
}
