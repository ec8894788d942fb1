/** The check of etcd's watch guarantees. */
import { plural } from "../model/format.ts";
import { lacksWrites } from "../plan/checks.ts";
import { Findings } from "./findings.ts";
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
  check({ header: { watchEventsLost }, watchEvents, events }, options) {
    if (watchEventsLost > 0) {
      const summary = `${plural(watchEventsLost, "event")} could not be recorded: the history was full.`;
      return new Findings().result(WATCH, watchEvents.length, "missing-data", summary);
    }
    const analysis = options.analysis();
    const { sessions } = analysis.replay.history;
    const watchers = new Set(sessions.map(({ watcher }) => watcher)).size;
    const idle = watchers - new Set(sessions.flatMap(({ watcher, events }) => (events.length > 0 ? watcher : []))).size;
    const until = events.some(({ kind }) => kind === "watchers-waited") ? "" : " up to each watcher's last event";
    return analysis.result(WATCH, {
      scope: `${plural(watchers, "watcher")}, ${plural(watchEvents.length, "event")}`,
      success: `in order, no duplicates, none missing${until}${idle > 0 ? ` (${plural(idle, "watcher")} received none)` : ""}`,
      features: RULES,
    });
  },
};
