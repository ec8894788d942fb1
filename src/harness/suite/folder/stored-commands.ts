/**
 * Restates the commands of stored suite runs for the user who reads them. A history or a shard may be another user's,
 * and a CI job runs the `bisect` command that a suite derives from them.
 */

import { type Invocation, restatedCommand } from "../../invocation.ts";
import type { BisectCommands } from "../../model/onset.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { incrementalReader, type SuiteHistoryReader } from "../../stored/suite-history.ts";

type Restate = (command: string) => string;

/** An `incrementalReader` that applies `withRestatedCommands`. */
export function restatingReader(invocation: Invocation): SuiteHistoryReader {
  return incrementalReader((stored) => withRestatedCommands(stored, invocation));
}

/** The suite run's own `bisect` is dropped. It is for the job that made the run, and its onset has the same command. */
export function withRestatedCommands({ bisect: _, ...suiteRun }: SuiteRun, invocation: Invocation): SuiteRun {
  const restate: Restate = (command) => restatedCommand(command, invocation);
  return { ...suiteRun, runs: suiteRun.runs.map((run) => restatedEntry(run, restate)) };
}

function restatedEntry(run: SuiteEntry, restate: Restate): SuiteEntry {
  const { bisect, comparison, onsets, shrinkCommand } = run;
  const withBisect = <Holder extends { readonly bisect?: string }>(holder: Holder): Holder =>
    holder.bisect === undefined ? holder : { ...holder, bisect: restate(holder.bisect) };
  return {
    ...run,
    command: restate(run.command),
    ...(bisect && { bisect: restatedBisections(bisect, restate) }),
    ...(comparison && { comparison: withBisect(comparison) }),
    ...(onsets && { onsets: onsets.map(withBisect) }),
    ...(shrinkCommand !== undefined && { shrinkCommand: restate(shrinkCommand) }),
  };
}

function restatedBisections({ run, paired, findings }: BisectCommands, restate: Restate): BisectCommands {
  return {
    ...(run !== undefined && { run: restate(run) }),
    ...(paired && { paired: { ...paired, command: restate(paired.command) } }),
    ...(findings && { findings: findings.map((finding) => ({ ...finding, command: restate(finding.command) })) }),
  };
}
