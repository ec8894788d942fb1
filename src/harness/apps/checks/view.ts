/** Checks that the copy of the store that each instance prints keeps up with it, and is right in the end. */

import { findingOf, plainStep } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { formatRoughDuration, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { faultTimes } from "../metrics/holds.ts";
import { instanceNames } from "../model/app.ts";
import { type AppRecordOf, recordsOfKind, type View, type ViewDifference } from "../model/checks.ts";
import { type AppHistory, appCheck, exceeds, type NeededSituation } from "./kind.ts";
import { lagReport } from "./lag.ts";

export const APP_VIEW: CheckKind = appCheck({
  name: "app-view",
  label: "View equals the store",
  description: "Within `view.within` after the load, the keys that each instance has printed equal those of the store.",
  requires: ["view", ({ view }) => view !== undefined],
  check(history) {
    const { app, records, hostStalls } = history;
    const compared = recordsOfKind(records, "compared");
    const doubts = recordsOfKind(records, "not-compared").map(({ instance, reason }) => `${instance} ${reason}`);
    const findings: Finding[] = [];
    const stalled: Span[] = [];
    for (const record of compared) {
      const span = { startNs: record.startNs, endNs: record.atNs };
      const [first] = record.differences;
      if (first === undefined) {
        if (record.moving > 0)
          doubts.push(`${record.instance} never caught up on ${plural(record.moving, "changing key")}`);
      } else if (exceeds(span, (app.view as View).withinMs * 0.5e6, hostStalls) === "stalled")
        // The instance had less than half of its time.
        stalled.push(span);
      else findings.push(staleView(record, first));
    }
    if (compared.length === 0) doubts.push("no instance was compared at the end");
    const keys = Math.max(0, ...compared.map((record) => record.keys));
    const lag = lagReport(history);
    return {
      summary: `${plural(compared.length, "view")} compared with ${plural(keys, "key")}${lag.summary}`,
      checked: compared.length,
      findings: [...findings, ...lag.findings],
      // A stale view also lags, which adds nothing.
      warnings: findings.length > 0 ? [] : lag.warnings,
      doubts: [...doubts, ...lag.doubts],
      stalled: [...stalled, ...lag.stalled],
      situations: situationsOf(history),
    };
  },
});

/** A view that is right in the end proves a working watch only if there were changes to miss. */
function situationsOf({ app, records, events }: AppHistory): readonly NeededSituation[] {
  const compared = recordsOfKind(records, "compared");
  if (compared.every(({ changes }) => changes === undefined)) return [];
  const { prefix, writes } = app.view as View;
  const advice = writes === undefined ? " (see `view.writes`)" : "";
  const faults = faultTimes(events);
  const compactions = recordsOfKind(records, "watch-compacted");
  const kills = recordsOfKind(records, "exited").filter(({ planned }) => planned);
  const recoveries = instanceNames(app).flatMap((instance) => {
    const cuts = compared.find((record) => record.instance === instance)?.changes?.cuts;
    return faults.flatMap(({ name, members, startNs, endNs }): NeededSituation[] => {
      const kill = kills.find((record) => record.instance === instance && record.atNs >= startNs);
      // A fault that ends the process leaves no watch to recover.
      if (!members.includes(instance) || (kill !== undefined && kill.atNs <= endNs)) return [];
      const tests = `the recovery of ${instance}'s watch from ${name}`;
      const isRequired = compactions.some(({ fault }) => fault === name);
      const cut = cuts?.find(({ fault }) => fault === name);
      if (cut === undefined) return [{ tests, needs: "its view at the end of the run", arose: false, isRequired }];
      const arose = cut.during && cut.after;
      if (arose && kill !== undefined) return [{ tests, needs: "a view that no later fault has reset", arose: false }];
      const needs = `a key under ${prefix} that changed during the fault and was not overwritten, and one that changed after it${advice}`;
      return [{ tests, needs, arose, isRequired }];
    });
  });
  const following = {
    tests: "following changes",
    needs: `a key under ${prefix} that changed after the views were loaded and any faults had healed${advice}`,
    arose: compared.every(({ changes }) => changes?.afterAll),
  };
  return [...recoveries, following];
}

function staleView(
  { instance, startNs, atNs, stale }: AppRecordOf<"compared">,
  { key, viewed, viewedNs, stored, hint }: ViewDifference,
): Finding {
  const state = (value: string | null): string =>
    value === null ? `no ${JSON.stringify(key)}` : `${JSON.stringify(key)} = ${JSON.stringify(value)}`;
  const text = `${instance} had ${state(viewed)}, but the store had ${state(stored)} for ${formatRoughDuration(atNs - startNs)} after the load (${plural(stale, "key differs", "keys differ")}${hint === undefined ? "" : `; ${hint}`})`;
  const view = plainStep(instance, { startNs: viewedNs ?? startNs, endNs: atNs }, "view", state(viewed));
  const store = plainStep("the store", { startNs, endNs: atNs }, "linearizable reads", state(stored));
  return findingOf({ class: "stale view", text }, view, store);
}
