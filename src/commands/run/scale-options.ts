/** The options of `faultline run` that scale a plan: request rate, duration, cluster size and load workers. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { durationError, parseDurationMs } from "../../base/duration.ts";
import { MEMBERS_MAX, RATE_MAX, WORKERS_MAX } from "../../harness/model/plan.ts";
import { parseCount } from "../shared/option-values.ts";

const DURATION_MIN_MS = 1000;
const DURATION_MAX_MS = 24 * 3_600_000;

export interface ScaleOptions {
  readonly rate?: number;
  /** The duration as the user wrote it, such as "90s". */
  readonly duration?: string;
  readonly members?: number;
  readonly workers?: number;
}

export function addScaleOptions(command: Command): Command {
  return command
    .option(
      "--rate <n>",
      "requests per second in the busiest open-loop phase; other phases scale in proportion",
      readRate,
    )
    .option(
      "--duration <time>",
      "total duration of the open-loop phases, such as 90s or 10m; fault timing scales too",
      checkDuration,
    )
    .option("--members <n>", "cluster size (overrides the plan)", readMembers)
    .addOption(workersOption());
}

export function workersOption(): Option {
  return new Option("--workers <n>", "threads that send the load (overrides the plan)").argParser((text) =>
    parseCount(text, WORKERS_MAX, "workers"),
  );
}

/** Returns the given options as arguments, for the command line that reproduces the run. */
export function scaleArguments(options: ScaleOptions): readonly string[] {
  return (["rate", "duration", "members", "workers"] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}`, String(options[name])],
  );
}

export function readMembers(text: string): number {
  const members = Number(text);
  if (!/^\d+$/.test(text) || members < 1 || members > MEMBERS_MAX)
    throw new InvalidArgumentError(`expected 1 to ${MEMBERS_MAX} members.`);
  return members;
}

function readRate(text: string): number {
  const rate = Number(text);
  if (text.trim() === "" || !(rate > 0 && rate <= RATE_MAX))
    throw new InvalidArgumentError(`expected requests per second, above 0 and at most ${RATE_MAX}.`);
  return rate;
}

function checkDuration(text: string): string {
  const ms = parseDurationMs(text);
  if (ms === null) throw new InvalidArgumentError(`${durationError(text)}.`);
  if (ms < DURATION_MIN_MS || ms > DURATION_MAX_MS) throw new InvalidArgumentError("expected 1s to 24h.");
  return text;
}
