/** `faultline merge`: its options, and the result that it publishes. */

import { mergeFolders } from "../../harness/suite/folder/merge-folders.ts";
import { restatingReader } from "../../harness/suite/folder/stored-commands.ts";
import { suiteRunResult } from "../../harness/suite/result/outputs.ts";
import { type Command, defineCommand } from "../shared/command.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option } from "../shared/option.ts";
import { outOption, timeBetween } from "../shared/options.ts";
import { outputOptions, TRACKER_OPTIONS } from "../shared/outputs.ts";
import { Progress } from "../shared/progress.ts";
import { thisInvocation } from "../shared/this-invocation.ts";

const MAX_AGE_MAX_MS = 8760 * 3_600_000;

/**
 * `faultline merge <folders>`: combines the last suite run of each shard's folder, and adds the result to the history.
 */
export const MERGE: Command = defineCommand({
  name: "merge",
  options: {
    folders: argument("<reports...>", "the reports folders that `suite --shard i/n` wrote, one for each shard"),
    out: outOption("directory for the merged suite run and the suite's history"),
    // The default is well under a day, so that yesterday's result cannot stand in for a shard that failed to report.
    maxAge: option(
      "<time>",
      "the maximum age of a shard's result. An older result makes the suite run INCONCLUSIVE",
      timeBetween(1000, MAX_AGE_MAX_MS, "must be between 1s and 8760h"),
    ).default("12h"),
    ...outputOptions("print the merged suite run as JSON instead of the table"),
    open: OPEN,
    ...TRACKER_OPTIONS,
  },
  async run({ folders, out, maxAge }) {
    const invocation = thisInvocation();
    const readHistory = restatingReader(invocation);
    const progress = new Progress();
    const merged = mergeFolders(folders, out, maxAge, readHistory, (text) => progress.log(text), invocation);
    return suiteRunResult(merged, out, out, readHistory);
  },
});
