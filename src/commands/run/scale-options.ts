import { type Command, InvalidArgumentError } from "commander";
import { durationError, parseDurationMs } from "../../base/duration.ts";
import { MEMBERS_MAX, RATE_MAX } from "../../harness/model/plan.ts";

const DURATION_MIN_MS = 1000;
const DURATION_MAX_MS = 24 * 3_600_000;

/** Of `faultline run`: how much of a plan's load, for how long, on how many members. */
export interface ScaleOptions {
  readonly rate?: number;
  /** As it was written. */
  readonly duration?: string;
  readonly members?: number;
}

export function addScaleOptions(command: Command): Command {
  return command
    .option("--rate <n>", "operations a second in the busiest open phase, the others in proportion", readRate)
    .option("--duration <time>", "of all open phases together, with the faults in them: 90s, 10m", checkDuration)
    .option("--members <n>", "size of the cluster: wins over the plan's", readMembers);
}

/** The options as they were given, for the command that repeats the run. */
export function scaleArguments(options: ScaleOptions): readonly string[] {
  return (["rate", "duration", "members"] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}`, String(options[name])],
  );
}

export function readMembers(text: string): number {
  const members = Number(text);
  if (!/^\d+$/.test(text) || members < 1 || members > MEMBERS_MAX)
    throw new InvalidArgumentError(`a cluster has 1 to ${MEMBERS_MAX} members.`);
  return members;
}

function readRate(text: string): number {
  const rate = Number(text);
  if (text.trim() === "" || !(rate > 0 && rate <= RATE_MAX))
    throw new InvalidArgumentError(`a rate is a number of operations a second, above 0 and up to ${RATE_MAX}.`);
  return rate;
}

function checkDuration(text: string): string {
  const ms = parseDurationMs(text);
  if (ms === null) throw new InvalidArgumentError(`${durationError(text)}.`);
  if (ms < DURATION_MIN_MS || ms > DURATION_MAX_MS) throw new InvalidArgumentError("a run's load lasts 1s to 24h.");
  return text;
}
