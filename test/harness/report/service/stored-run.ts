/** Reads a run folder for the oracle. */
import { allRecordsOf, readRunHeader } from "../../../../src/harness/stored/open-run.ts";
import { readRun } from "../../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { assertTrueToHistory } from "./oracle.ts";

/** Returns the clauses that it has checked. */
export async function assertStoredRunIsTrue(folder: string) {
  const { plan, events, samples } = readRun(folder);
  const header = await readRunHeader(folder);
  const records = Object.groupBy(await Array.fromAsync(allRecordsOf(folder)), ({ type }) => type);
  const { operation: operations = [], event: watchEvents = [], watcher: watchers = [] } = records;
  const { watchersPerMember, watchedKeys = null, watchFrom = "next" } = plan.clients;
  const isPlain =
    watchedKeys === null &&
    watchFrom === "next" &&
    Map.groupBy(watchers, ({ watcher, member }) => `${watcher} ${member}`).size === watchersPerMember * plan.members &&
    plan.phases.every(({ loop }) => loop.kind === "open") &&
    !watchers.some(({ compactRevision }) => compactRevision !== undefined) &&
    !events.some(({ kind }) => kind === "cluster-restored");
  const history = { header, events, operations, watchEvents, watchers };
  return assertTrueToHistory({ plan, history, samples, verdict: readVerdict(folder) }, isPlain);
}
