/** Parsers for option values that several commands share. Each throws `InvalidArgumentError` for an invalid value. */
import { InvalidArgumentError, Option } from "commander";
import { durationError, parseDurationMs } from "../../base/duration.ts";

export function parseSeed(text: string): number {
  const seed = Number(text);
  if (text.trim() === "" || !Number.isSafeInteger(seed) || seed < 0)
    throw new InvalidArgumentError("a seed must be a non-negative integer.");
  return seed;
}

const LABEL_MAX_CHARACTERS = 100;

/** `--label`, for every command that records a build. */
export function labelOption(): Option {
  const description = "a name for the build under test, such as a branch or a tag; recorded and shown with its commit";
  return new Option("--label <text>", description).argParser((text) => {
    if (text.trim() !== "" && text.length <= LABEL_MAX_CHARACTERS && !/\p{Cc}/u.test(text)) return text;
    throw new InvalidArgumentError(`a label must be one line of 1 to ${LABEL_MAX_CHARACTERS} characters.`);
  });
}

/** Parses a duration into milliseconds. `rangeError` is the message for a value outside `minMs` to `maxMs`. */
export function parseTime(text: string, minMs: number, maxMs: number, rangeError: string): number {
  const ms = parseDurationMs(text);
  if (ms === null) throw new InvalidArgumentError(`${durationError(text)}.`);
  if (ms < minMs || ms > maxMs) throw new InvalidArgumentError(`${rangeError}.`);
  return ms;
}

/** Parses a count from 1 to `max`. `what` is a plural noun for the error message, such as "runs". */
export function parseCount(text: string, max: number, what: string): number {
  const count = Number(text);
  if (!/^\s*\d+\s*$/.test(text) || count < 1 || count > max)
    throw new InvalidArgumentError(`the number of ${what} must be an integer from 1 to ${max}.`);
  return count;
}

/** Collects the values of a repeatable option. */
export function addTo(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}
