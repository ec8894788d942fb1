/** The check of serializable reads: they may be stale, but must be consistent and monotonic per session. */
import { plural } from "../model/format.ts";
import { declares } from "../model/store-traits.ts";
import { hasAnyOperation } from "../plan/checks.ts";
import type { ModelCheckKind } from "./kind.ts";

export const SERIALIZABLE: ModelCheckKind = {
  name: "serializable",
  label: "Serializable reads",
  description:
    "Serializable reads may be stale, but match the store at their revision and are monotonic for each client and member.",
  whenEmpty: "No serializable read succeeded",
  whyNotApplicable: () => null,
  isIdle: (plan) => !hasAnyOperation(plan, ({ serializable }) => serializable),
  checksEpochs: true,
  check({ header }, options) {
    const analysis = options.analysis();
    const reads = plural(analysis.uses("serializable"), "serializable read");
    return analysis.result(SERIALIZABLE, {
      scope: `${reads} over ${plural(analysis.uses("serializable", "sessions"), "session")}`,
      success: `all consistent with their revisions${declares(header, "cached-serializable-reads") ? "" : ", and monotonic"}`,
    });
  },
};
