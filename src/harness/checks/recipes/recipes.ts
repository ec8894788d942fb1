/** Checks what the client library has told the applications of the workload `recipes`. */

import { plural } from "../../model/format.ts";
import type { CustomRecord } from "../../model/history.ts";
import { canFailOver } from "../../model/recipes.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { lacksWorkload } from "../../plan/checks.ts";
import { Findings } from "../findings.ts";
import type { CheckKind } from "../kind.ts";
import { MemberClocks } from "../member-clocks.ts";
import { checkFencedWrites, checkFinalState, checkHolds, checkObservers, checkRegistrations } from "./sessions.ts";
import { type Entries, entriesOf } from "./steps.ts";
import { checkExactlyOnce, checkOrder } from "./transactions.ts";

export const RECIPES: CheckKind = {
  name: "recipes",
  label: "Client recipes",
  description:
    "The client library's locks and elections have one holder at a time with growing fencing tokens, its transactions apply exactly once, its views follow the store, and it leaves no key behind.",
  whenEmpty: "No recipe completed",
  rules: ["MutualExclusion", "Fencing", "Transactions", "Views", "Cleanup"],
  whyNotApplicable: (plan) => lacksWorkload(plan, "recipes"),
  check: (run) => checkRecipes(run.custom ?? [], new MemberClocks(run)),
};

const RULES = [
  checkHolds,
  checkFencedWrites,
  checkObservers,
  checkRegistrations,
  checkFinalState,
  checkOrder,
  checkExactlyOnce,
];

/** Reports the earliest anomaly of each class. Without one, it is inconclusive unless every recipe has completed. */
export function checkRecipes(records: readonly CustomRecord[], clocks: MemberClocks = new MemberClocks()): CheckResult {
  const entries = entriesOf(records);
  const all = RULES.flatMap((rule) => [...rule(entries, clocks)]).sort((a, b) => (a.atNs ?? 0) - (b.atNs ?? 0));
  const findings = new Findings();
  for (const [earliest, ...others] of Map.groupBy(all, (each) => each.class).values())
    if (earliest !== undefined) findings.addFinding({ ...earliest, count: 1 + others.length });
  const { hold, increment, registration, final } = entries;
  const locks = hold.filter(({ name }) => name.startsWith("locks/")).length;
  const commits = increment.filter(({ outcome }) => outcome === "ok").length;
  const done = {
    lock: locks,
    leadership: hold.length - locks,
    registration: registration.length,
    transaction: commits,
  };
  const missing = Object.entries({ ...done, "final read": final.length }).flatMap(([what, n]) => (n === 0 ? what : []));
  const unsettled = unsettledClients(entries);
  // A single member may rightly stay down, or take longer to recover than its client waits. Liveness decides that.
  const stuck = unsettled.filter(canFailOver);
  if (stuck.length > 0) missing.push(`final read of client ${stuck.join(", ")}`);
  const unchecked = [`The final views of client ${unsettled.join(", ")}, which did not reach the store in time.`];
  const refused = entries["fenced-write"].filter(({ replaced }) => replaced === null).length;
  const counts = Object.entries(done).map(([what, n]) => plural(n, what));
  const hardships = [
    `${plural(hold.filter(({ isLost }) => isLost).length, "hold")} lost`,
    `${plural(refused, "write")} fenced off`,
    plural(increment.length - commits, "unknown outcome"),
  ];
  const result =
    all.length === 0 && missing.length > 0
      ? `no ${missing.join(" or ")} completed`
      : plural(all.length, "anomaly", "anomalies");
  const summary = `${counts.join(", ")} (${hardships.join(", ")}): ${result}.`;
  const checked = hold.length + registration.length + commits;
  const verdict = missing.length === 0 ? "valid" : "missing-data";
  return {
    ...findings.result(RECIPES, checked, verdict, summary),
    findingsTotal: all.length,
    ...(unsettled.length > 0 && { unchecked }),
  };
}

/** The clients whose views were never compared with the store. Any final entry has a counter for each client. */
function unsettledClients({ final }: Entries): readonly number[] {
  const clients = [...(final[0]?.counters.keys() ?? [])];
  return clients.filter((index) => !final.some(({ client }) => client === index));
}
