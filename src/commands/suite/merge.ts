/** `faultline merge`: its options, and the result that it publishes. */

import type { Command } from "commander";
import { mergeFolders } from "../../harness/suite/merge-folders.ts";
import { parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { suiteRunResult } from "./text.ts";

interface MergeOptions extends OutputOptions {
  readonly out: string;
  /** The maximum age of a shard's result, in milliseconds. */
  readonly maxAge?: number;
}

const HOUR_MS = 3_600_000;
/**
 * The default of `--max-age`: well under a day, so that yesterday's result cannot stand in for a shard that failed to
 * report.
 */
const MAX_AGE_DEFAULT_MS = 12 * HOUR_MS;
const MAX_AGE_MAX_MS = 8760 * HOUR_MS;

/**
 * `faultline merge <folders>`: combines the last suite run of each shard's folder, and adds the result to the history.
 */
export function addMerge(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("merge"))
    .argument("<reports...>", "folders that `faultline suite --shard i/n` wrote, one for each shard")
    .option("--out <dir>", "directory for the merged folder and the history", "reports")
    .option("--max-age <time>", "treat shards that ended longer ago as stale (default: 12h)", (text) =>
      parseTime(text, 1000, MAX_AGE_MAX_MS, "must be between 1s and 8760h"),
    )
    .option("--json", "print the merged suite run as JSON instead of the table")
    .action(async (folders: readonly string[], options: MergeOptions) => exit(await run(folders, options)));
}

async function run(folders: readonly string[], options: MergeOptions): Promise<number> {
  const merged = mergeFolders(folders, options.out, options.maxAge ?? MAX_AGE_DEFAULT_MS);
  return await publishResult(suiteRunResult(merged, options.out), options);
}
