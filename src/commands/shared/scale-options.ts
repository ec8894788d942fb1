/** The options that scale a plan's load. */

import { InvalidArgumentError } from "commander";
import { RATE_MAX } from "../../harness/model/plan.ts";
import { DURATION_MAX_MS } from "../../harness/plan/duration.ts";
import { type Option, option } from "./option.ts";
import { timeBetween } from "./options.ts";

export const RATE: Option<number | undefined> = option(
  "<n>",
  "requests per second in the busiest open-loop (fixed-rate) phase. The rates of the other phases are scaled in proportion",
  readRate,
);

export const DURATION: Option<string | undefined> = option(
  "<time>",
  "total duration of the open-loop (fixed-rate) phases, such as 90s or 10m. The timing of the faults is scaled in proportion",
  checkDuration,
);

export function readRate(text: string): number {
  const rate = Number(text);
  if (text.trim() !== "" && rate > 0 && rate <= RATE_MAX) return rate;
  throw new InvalidArgumentError(`expected requests per second, above 0 and at most ${RATE_MAX}.`);
}

/** Validates the duration but keeps it as text, as in a suite's entries. */
function checkDuration(text: string): string {
  timeBetween(1000, DURATION_MAX_MS, "expected 1s to 168h")(text);
  return text;
}
