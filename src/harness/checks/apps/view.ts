/** Checks that the copy of the store that each instance prints is right in the end. */

import type { Span } from "../../metrics/intervals.ts";
import { type AppRecordOf, recordsOfKind, type View, type ViewDifference } from "../../model/app-checks.ts";
import { formatRoughDuration, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { findingOf, plainStep } from "../findings.ts";
import type { CheckKind } from "../kind.ts";
import { appCheck, exceeds } from "./kind.ts";

export const APP_VIEW: CheckKind = appCheck({
  name: "app-view",
  label: "View equals the store",
  description: "Within `view.within` after the load, the keys that each instance has printed equal those of the store.",
  requires: ["view", ({ view }) => view !== undefined],
  check({ app, records, starvation }) {
    const compared = recordsOfKind(records, "compared");
    const doubts = recordsOfKind(records, "not-compared").map(({ instance, reason }) => `${instance} ${reason}`);
    const findings: Finding[] = [];
    const starved: Span[] = [];
    for (const one of compared) {
      const span = { startNs: one.startNs, endNs: one.atNs };
      const [first] = one.differences;
      if (first === undefined) {
        if (one.moving > 0) doubts.push(`${one.instance} never caught up on ${plural(one.moving, "changing key")}`);
      } else if (exceeds(span, (app.view as View).withinMs * 0.5e6, starvation) === "starved")
        // The instance had less than half of its time.
        starved.push(span);
      else findings.push(staleView(one, first));
    }
    if (compared.length === 0) doubts.push("no instance was compared at the end");
    const keys = Math.max(0, ...compared.map((one) => one.keys));
    const summary = `${plural(compared.length, "view")} compared with ${plural(keys, "key")}`;
    return { summary, checked: compared.length, findings, doubts, starved };
  },
});

function staleView(
  { instance, startNs, atNs, stale }: AppRecordOf<"compared">,
  { key, viewed, viewedNs, stored }: ViewDifference,
): Finding {
  const state = (value: string | null): string =>
    value === null ? `no ${JSON.stringify(key)}` : `${JSON.stringify(key)} = ${JSON.stringify(value)}`;
  const text = `${instance} had ${state(viewed)}, but the store had ${state(stored)} for ${formatRoughDuration(atNs - startNs)} after the load (${plural(stale, "key differs", "keys differ")})`;
  const view = plainStep(instance, { startNs: viewedNs ?? startNs, endNs: atNs }, "view", state(viewed));
  const store = plainStep("the store", { startNs, endNs: atNs }, "linearizable reads", state(stored));
  return findingOf({ class: "stale view", text }, view, store);
}
