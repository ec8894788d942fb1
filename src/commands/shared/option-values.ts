import { randomInt } from "node:crypto";
import { InvalidArgumentError, Option } from "commander";
import { durationError, parseDurationMs } from "../../base/duration.ts";

/** Readers of options that several commands have. Each throws `InvalidArgumentError`. */

export function parseSeed(text: string): number {
  const seed = Number(text);
  if (text.trim() === "" || !Number.isSafeInteger(seed) || seed < 0)
    throw new InvalidArgumentError("a seed is a whole number, 0 or more.");
  return seed;
}

const LABEL_MAX_CHARACTERS = 100;

/** `--label`, for every command that records a build. */
export function labelOption(): Option {
  const about = "a name for the build under test, such as a branch or a tag; recorded and shown with its commit";
  return new Option("--label <text>", about).argParser((text) => {
    if (text.trim() !== "" && text.length <= LABEL_MAX_CHARACTERS && !/\p{Cc}/u.test(text)) return text;
    throw new InvalidArgumentError(`a label is one line of 1 to ${LABEL_MAX_CHARACTERS} characters.`);
  });
}

/** For a command that was given none: six digits, which can be read out. */
export function drawSeed(): number {
  return randomInt(1_000_000);
}

/** Milliseconds. `limits` is said of a time outside of them: "a night takes 10s to 168h". */
export function parseTime(text: string, leastMs: number, mostMs: number, limits: string): number {
  const ms = parseDurationMs(text);
  if (ms === null) throw new InvalidArgumentError(`${durationError(text)}.`);
  if (ms < leastMs || ms > mostMs) throw new InvalidArgumentError(`${limits}.`);
  return ms;
}

/** How many of something there are to be, from one on: `what` are "runs". */
export function parseCount(text: string, most: number, what: string): number {
  const count = Number(text);
  if (!/^\s*\d+\s*$/.test(text) || count < 1 || count > most)
    throw new InvalidArgumentError(`a number of ${what} is a whole number from 1 to ${most}.`);
  return count;
}

/** Of an option that may be repeated. */
export function addTo(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}
