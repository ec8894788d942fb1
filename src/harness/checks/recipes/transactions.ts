/** The rules for transactions that each add 1 to a shared counter and to the client's own. */
import type { IncrementEntry } from "../../model/recipes.ts";
import type { Finding } from "../../model/verdict.ts";
import { type Entries, finding, type Timed } from "./steps.ts";

const RULE = "Transactions";

/** The shared counter orders the commits: no two may have read the same value, and the order must match real time. */
export function* checkOrder({ increment }: Entries): Generator<Finding> {
  const commits = increment.filter(({ outcome }) => outcome === "ok").sort((a, b) => a.total - b.total);
  let latest: Timed<IncrementEntry> | undefined;
  for (const [i, each] of commits.entries()) {
    const before = commits[i - 1];
    if (before?.total === each.total) {
      const text = `Clients ${before.client} and ${each.client} both incremented the total from ${each.total}.`;
      yield finding(RULE, "lost update", text, each, before);
    } else if (latest !== undefined && each.endNs < latest.startNs) {
      const text = `Client ${latest.client} incremented the total from ${latest.total} after it had passed ${each.total}.`;
      yield finding(RULE, "stale read", text, latest, each);
    }
    if (latest === undefined || each.startNs > latest.startNs) latest = each;
  }
}

/**
 * A client runs one transaction at a time, so its own counter must have grown by 1 for its last commit, plus at most 1
 * for each unknown outcome since. A transaction that ran again after such an outcome, or took effect although it was
 * reported as failed, exceeds that.
 */
export function* checkExactlyOnce({ increment, final }: Entries): Generator<Finding> {
  const last = final.at(-1);
  const byClient = Map.groupBy(increment, ({ client }) => client);
  for (const client of new Set([...byClient.keys(), ...(last?.counters.keys() ?? [])])) {
    let commit: Timed<IncrementEntry> | undefined;
    let unknown = 0;
    const check = (counter: number, reader: Timed): Finding[] => {
      const least = commit === undefined ? 0 : commit.own + 1;
      if (counter >= least && counter <= least + unknown) return [];
      const expected = unknown === 0 ? least : `${least} to ${least + unknown}`;
      const text = `Client ${client}'s counter is ${counter}, but its transactions account for ${expected}.`;
      return [finding(RULE, counter < least ? "lost write" : "duplicate write", text, reader, commit)];
    };
    for (const each of byClient.get(client) ?? []) {
      yield* check(each.own, each);
      if (each.outcome === "ok") [commit, unknown] = [each, 0];
      else unknown++;
    }
    if (last !== undefined) yield* check(last.counters[client] ?? 0, last);
  }
  const sum = last?.counters.reduce((a, b) => a + b, 0);
  if (last !== undefined && sum !== last.total)
    yield finding(RULE, "lost update", `The total is ${last.total}, but the clients' counters add up to ${sum}.`, last);
}
