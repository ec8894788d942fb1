/**
 * Writes to real members while maintaining, killing and replacing them, and checks their state against all acknowledged
 * writes:
 *
 *   npm run program -- system/maintenance --minutes 60 (rounds with random seeds until the time is up)
 *   npm run program -- system/maintenance --seed N (one round; --moments N runs only its first N steps)
 *
 * Exits with 1 if any round fails.
 */
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { type RoundResult, runRound } from "./round.ts";
import { STEP_KIND_COUNT } from "./steps.ts";

const { values } = parseArgs({
  options: { minutes: { type: "string" }, seed: { type: "string" }, moments: { type: "string" } },
});
const steps = countOf("moments", values.moments ?? String(3 * STEP_KIND_COUNT));
const minutes = countOf("minutes", values.minutes ?? "10");
const seed = values.seed === undefined ? null : countOf("seed", values.seed);

/** Stop after this many failed rounds, because each leaves its data directories on disk. */
const FAILURES_MAX = 5;
const startedMs = nodeClock.monotonicMs();
const elapsedSeconds = (): number => Math.round((nodeClock.monotonicMs() - startedMs) / 1000);
const isTimeLeft = (): boolean => seed !== null || elapsedSeconds() < minutes * 60;
const log = (text: string): void => console.log(`${elapsedSeconds()} s: ${text}`);

const results: RoundResult[] = [];
const failures: string[] = [];
do {
  const result = await runRound({ seed: seed ?? randomInt(2 ** 32), steps, shouldContinue: isTimeLeft, log });
  results.push(result);
  if (result.failure === null) continue;
  failures.push(result.failure);
  log(`FAIL: ${result.failure}`);
} while (seed === null && isTimeLeft() && failures.length < FAILURES_MAX);

console.log(`\n${results.length} rounds in ${elapsedSeconds()} s`);
console.log(`actions: ${sumOf(results.map(({ actions }) => actions))}`);
console.log(`requests: ${sumOf(results.map(({ outcomes }) => outcomes))}`);
console.log(
  failures.length === 0 ? "PASS: no data was lost" : `FAIL in ${failures.length} rounds:\n\n${failures.join("\n\n")}`,
);
process.exitCode = failures.length === 0 ? 0 : 1;

function countOf(name: string, text: string): number {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count > 0) return count;
  console.error(`--${name}: must be a positive integer, got "${text}"`);
  process.exit(64);
}

function sumOf(all: readonly Readonly<Record<string, number>>[]): string {
  const names = Object.keys(all[0] ?? {});
  return names.map((name) => `${name} ${all.reduce((sum, each) => sum + (each[name] ?? 0), 0)}`).join(", ");
}
