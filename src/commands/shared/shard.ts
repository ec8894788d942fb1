/** Reads which shard of a job this machine runs: from `--shard i/n`, or from the variables that CI runners set. */
import type { Shard } from "../../harness/model/suite-run.ts";
import { UNSHARDED } from "../../harness/suite/start/shard.ts";
import { CommandError } from "./exit.ts";

/** The variables in which CI runners publish a parallel job's index and count. `first` is the first job's index. */
const RUNNERS: readonly { readonly index: string; readonly total: string; readonly first: number }[] = [
  // GitLab CI sets these variables for `parallel` jobs.
  { index: "CI_NODE_INDEX", total: "CI_NODE_TOTAL", first: 1 },
  { index: "CIRCLE_NODE_INDEX", total: "CIRCLE_NODE_TOTAL", first: 0 },
  { index: "BUILDKITE_PARALLEL_JOB", total: "BUILDKITE_PARALLEL_JOB_COUNT", first: 0 },
  { index: "CLOUD_RUN_TASK_INDEX", total: "CLOUD_RUN_TASK_COUNT", first: 0 },
  // A Kubernetes Indexed Job sets only the index, so its manifest has to copy `completions` to JOB_COMPLETIONS.
  { index: "JOB_COMPLETION_INDEX", total: "JOB_COMPLETIONS", first: 0 },
];

/**
 * Parses `i/n`, where 1 <= i <= n, and returns null for anything else. Without `max`, any spelling that `Number` reads
 * is accepted. With it, n must be at most `max`, and both numbers must be plain digits, no more of them than `max` has.
 */
export function parseShard(text: string, max?: number): Shard | null {
  const parts = text.split("/");
  const isPlain = (part: string): boolean => /^\d+$/.test(part) && part.length <= String(max).length;
  if (parts.length !== 2 || (max !== undefined && !parts.every(isPlain))) return null;
  const shard = { index: Number(parts[0]), of: Number(parts[1]) };
  return isValid(shard) && shard.of <= (max ?? shard.of) ? shard : null;
}

/**
 * The shard that the CI runner's variables name, and the variable that holds its index. Without such variables the job
 * is not sharded. Throws `CommandError` for invalid values.
 */
export function shardOfEnvironment(environment: NodeJS.ProcessEnv): {
  readonly shard: Shard;
  readonly from: string | null;
} {
  for (const { index, total, first } of RUNNERS) {
    const [indexText, totalText] = [environment[index], environment[total]];
    if (indexText === undefined || indexText === "" || totalText === undefined || totalText === "") continue;
    const shard = { index: Number(indexText) - first + 1, of: Number(totalText) };
    if (!isValid(shard))
      throw new CommandError(`${index}=${indexText} and ${total}=${totalText} are not a valid shard: pass --shard i/n`);
    return { shard, from: index };
  }
  return { shard: UNSHARDED, from: null };
}

function isValid({ index, of }: Shard): boolean {
  return Number.isSafeInteger(index) && Number.isSafeInteger(of) && 1 <= index && index <= of;
}
