/** Display labels for the built-in faults' metrics, whose names in events.jsonl are fixed by earlier releases. */
const LABELS: ReadonlyMap<string, string> = new Map([
  ["a sync took", "mean fsync"],
  ["back after", "serving after"],
  ["both builds together", "mixed versions for"],
  ["ended after", "down after"],
  ["ended by itself after", "exited after"],
  ["handovers", "leadership transfers"],
  ["handovers that failed", "failed leadership transfers"],
  ["held back", "blocked"],
  // This and the new leader are polled during the run, so they can differ from what the history shows.
  ["longest without a write", "write outage (live estimate)"],
  ["lost", "unsynced data lost"],
  ["new leader after", "new leader observed after"],
  ["room again after", "recovered after"],
  ["room taken", "space filled"],
  ["slowest handover", "slowest leadership transfer"],
]);

export function faultMetricLabel(name: string): string {
  return LABELS.get(name) ?? name;
}
