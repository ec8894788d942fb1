/** The check of etcd's watch guarantees. */

import { plural } from "../model/format.ts";
import { CANCELED_PREFIX, type WatcherRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { lacksWrites } from "../plan/checks.ts";
import { Findings } from "./findings.ts";
import { isRefusal, refusalText } from "./index/watch-sessions.ts";
import type { ModelCheckKind } from "./kind.ts";

/** The guarantees, named as in etcd's robustness tests. */
const RULES = ["Filter", "Ordered", "Unique", "Atomic", "Bookmarkable", "Resumable", "Reliable", "IsCreate", "PrevKV"];

export const WATCH: ModelCheckKind = {
  name: "watch",
  label: "Watches",
  description: "Watchers receive every matching change exactly once, in order, atomically per revision, and unaltered.",
  whenEmpty: "No watch event was delivered",
  rules: RULES,
  whyNotApplicable: (plan) =>
    plan.clients.watchersPerMember === 0 ? "requires watchers (clients.watchersPerMember)" : lacksWrites(plan),
  checksEpochs: true,
  check({ header: { watchEventsLost }, watchEvents, watchers: records, events }, options) {
    if (watchEventsLost > 0) {
      const summary = `${plural(watchEventsLost, "event")} could not be recorded: the history was full.`;
      return new Findings().result(WATCH, watchEvents.length, "missing-data", summary);
    }
    const analysis = options.analysis();
    const watchers = analysis.uses("watch", "watchers");
    const idle = watchers - analysis.uses("watch", "active watchers");
    const until = events.some(({ kind }) => kind === "watchers-waited") ? "" : " up to each watcher's last event";
    const result = analysis.result(WATCH, {
      scope: `${plural(watchers, "watcher")}, ${plural(analysis.uses("watch", "events"), "event")}`,
      success: `in order, no duplicates, none missing${until}${idle > 0 ? ` (${plural(idle, "watcher")} received none)` : ""}`,
      features: RULES,
    });
    const doubt = analysis.replay.doubts.get("watch");
    // If refusals left nothing to check, they are the cause to report.
    if (result.cause === "nothing-to-check" && doubt?.cause === "watch-refused")
      return { ...result, cause: doubt.cause, summary: `${doubt.text}.` };
    return { ...result, ...refusalWarning(records) };
  },
};

/** Warns of the cancellations that members sent on their own. Broken streams and expired tokens are routine. */
function refusalWarning(records: readonly WatcherRecord[]): Pick<CheckResult, "warnings"> {
  const refusals = records.filter((record) => isRefusal(record) && record.reason.startsWith(CANCELED_PREFIX));
  const [first] = refusals;
  if (first === undefined) return {};
  // The history leaves out the retries that were refused too.
  return { warnings: [`Watches were refused at least ${plural(refusals.length, "time")}: ${refusalText(first)}.`] };
}
