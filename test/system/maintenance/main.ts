/**
 * Writes to real members, maintains, kills and replaces them, and compares what they hold with all that was acknowledged:
 *
 *   npm run test:maintenance -- --minutes 60     rounds of fresh seeds, until the time is up
 *   npm run test:maintenance -- --seed N         the round of one seed; --moments N: only its beginning
 *
 * Exit code 1 when something was lost.
 */
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { playRound, type RoundResult } from "./round.ts";
import { CHAPTERS } from "./steps.ts";

const { values } = parseArgs({
  options: { minutes: { type: "string" }, seed: { type: "string" }, moments: { type: "string" } },
});
const moments = countOf("moments", values.moments ?? String(3 * CHAPTERS));
const minutes = countOf("minutes", values.minutes ?? "10");
const seed = values.seed === undefined ? null : countOf("seed", values.seed);

/** Each leaves its members' data behind. */
const FAILURES_MAX = 5;
const startedMs = nodeClock.monotonicMs();
const secondsGone = (): number => Math.round((nodeClock.monotonicMs() - startedMs) / 1000);
const isTimeLeft = (): boolean => seed !== null || secondsGone() < minutes * 60;
const say = (text: string): void => console.log(`${secondsGone()} s: ${text}`);

const results: RoundResult[] = [];
const failures: string[] = [];
do {
  const result = await playRound({ seed: seed ?? randomInt(2 ** 32), moments, goesOn: isTimeLeft, say });
  results.push(result);
  if (result.failure === null) continue;
  failures.push(result.failure);
  say(`LOST: ${result.failure}`);
} while (seed === null && isTimeLeft() && failures.length < FAILURES_MAX);

console.log(`\n${results.length} rounds in ${secondsGone()} s`);
console.log(`done: ${sumOf(results.map(({ deeds }) => deeds))}`);
console.log(`requests: ${sumOf(results.map(({ outcomes }) => outcomes))}`);
console.log(
  failures.length === 0 ? "nothing was lost" : `LOST in ${failures.length} rounds:\n\n${failures.join("\n\n")}`,
);
process.exitCode = failures.length === 0 ? 0 : 1;

function countOf(name: string, text: string): number {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count > 0) return count;
  console.error(`--${name}: "${text}" is no whole number above 0`);
  process.exit(64);
}

function sumOf(all: readonly Readonly<Record<string, number>>[]): string {
  const names = Object.keys(all[0] ?? {});
  return names.map((name) => `${name} ${all.reduce((sum, each) => sum + (each[name] ?? 0), 0)}`).join(", ");
}
