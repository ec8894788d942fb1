/** The check that writes and linearizable reads match the reference model, in an order that respects real time. */

import { plural } from "../model/format.ts";
import { hasAnyOperation } from "../plan/checks.ts";
import { ownIdentities } from "./deviations.ts";
import { settlesIn, WHOLE_HISTORY } from "./epochs/epoch.ts";
import { identityAnomalies, replacementDoubt } from "./identity.ts";
import type { IndexedHistory } from "./index/history.ts";
import type { ModelCheckKind } from "./kind.ts";

export const LINEARIZABLE: ModelCheckKind = {
  name: "linearizable",
  label: "Linearizability",
  description: "Every acknowledged operation took effect at one instant between its request and its response.",
  whenEmpty: "No linearizable operation of the load succeeded",
  whyNotApplicable: () => null,
  isIdle: (plan) => !hasAnyOperation(plan, ({ serializable }) => !serializable),
  needsFinalReads: true,
  checksEpochs: true,
  check({ header, identities = [], events }, options) {
    const analysis = options.analysis();
    const { history } = analysis.replay;
    const operations = plural(analysis.uses("linearizable"), "operation");
    // An epoch does not know the keys that were deleted long ago.
    const keys = `${history.past === null || history.continuation?.isRestored ? "" : "at least "}${plural(keyCountOf(history), "key")}`;
    const unknown = `${plural(analysis.uses("linearizable", "unknown writes"), "write")} of unknown outcome`;
    const finalReads = analysis.uses("linearizable", "final reads");
    const finals = finalReads === 0 ? "" : ` and ${plural(finalReads, "final read")}`;
    return analysis.result(LINEARIZABLE, {
      scope: `${operations} on ${keys} (${unknown})${finals}`,
      success: "linearizable",
      features: ["comparisons", "multi-key transactions", "range deletes", "prev_kv", "keys on leases"],
      doubt: replacementDoubt(events),
      findings: identityAnomalies(ownIdentities(header, identities), events).filter(({ atNs }) =>
        settlesIn(options.epoch ?? WHOLE_HISTORY, atNs ?? 0),
      ),
    });
  },
};

/** The number of keys that existed at the cut, or that the history names. */
function keyCountOf({ past, store }: IndexedHistory): number {
  let count = past?.keyCount ?? 0;
  for (const key of store.loaded) if (past === null || key.at(past.cut) === null) count++;
  return count;
}
