/** Decides whether an instance is owed time to step down from a lock that it no longer has, and how much. */

import type { Span } from "../../metrics/intervals.ts";
import { type ClaimedHold, type Loss, lossNs } from "../metrics/claims.ts";
import { faultEffects } from "../metrics/holds.ts";
import { disturbs, type Lock } from "../metrics/locks.ts";
import { type Leads, STEP_DOWN_MS } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import type { AppHistory } from "./kind.ts";

/** The end of a lease is found by polling, so one this close to the end of the run may have no record. */
const NOTICE_NS = 1e9;

/** Why there is time to step down. `plan` stands for an explicit `stepDown`, which needs no other reason. */
export type Reason = "plan" | "lease" | "key" | "fault";

export const REASON_TEXTS: Readonly<Record<Reason, string>> = {
  plan: "by `leads.stepDown`",
  lease: "after the end of a lease",
  key: "after the removal of a key",
  fault: "after a fault",
};

/** Finds the reasons to step down in one application's history. */
export class StepDownReasons {
  readonly #history: AppHistory;
  readonly #faults: ReturnType<typeof faultEffects>;
  readonly #whyUnobserved: string | null;

  constructor(history: AppHistory) {
    this.#history = history;
    this.#faults = faultEffects(history.events);
    this.#whyUnobserved = whyUnobserved(history.records);
  }

  /**
   * Why `former` may have lost the lock unawares by the end of `span`, or null. A loss of `next` counts too, because a
   * delayed response makes an instance announce a hold that is already over.
   */
  find({ ttlMs }: Lock, span: Span, former: ClaimedHold, next?: ClaimedHold): Reason | null {
    const { app, instances } = this.#history;
    const { stepDownMs, outputDelayMs } = app.leads as Leads;
    if (stepDownMs !== undefined) return "plan";
    const held = { startNs: span.startNs - outputDelayMs * 1e6, endNs: span.endNs + outputDelayMs * 1e6 };
    const losses = [...former.losses, ...(next?.losses ?? [])].filter((loss) => lossNs(loss) <= held.endNs);
    if (losses.length > 0) return losses.every(({ kind }) => kind === "key-removed") ? "key" : "lease";
    const concerns = (members: readonly string[]): boolean =>
      members.includes(former.acquired.instance) || !members.some((member) => instances.has(member));
    return this.#faults.some((fault) => concerns(fault.members) && disturbs(fault, held, ttlMs)) ? "fault" : null;
  }

  /** Why a reason that existed at `atNs` may be missing from the records, or null if it cannot be. */
  whyUnknown(atNs: number): string | null {
    const endNs = this.#history.records.at(-1)?.atNs ?? 0;
    return this.#whyUnobserved ?? (endNs - atNs < NOTICE_NS ? "the run ended too soon" : null);
  }
}

/**
 * How long after `startNs` the instance of one of `holds` may act without the lock if it has a reason, in ns. That time
 * begins when a successor appears or a frozen instance resumes. A revocation extends it, because only a keepalive
 * reveals one.
 */
export function stepDownNs({ stepDownMs }: Leads, startNs: number, holds: readonly ClaimedHold[]): number {
  let untilNs = startNs + (stepDownMs ?? STEP_DOWN_MS) * 1e6;
  for (const loss of holds.flatMap(({ losses }) => losses))
    if (lossNs(loss) <= untilNs) untilNs = Math.max(untilNs, revocationDeadlineNs(loss, stepDownMs) ?? untilNs);
  return untilNs - startNs;
}

/** When an instance must have noticed that its lease was revoked. Null if the loss extends nothing. */
function revocationDeadlineNs(loss: Loss, stepDownMs: number | undefined): number | null {
  if (loss.kind === "lease-revoked") return loss.atNs + (stepDownMs ?? loss.ttlMs) * 1e6;
  // A lease that another client revoked would have lasted until then. For one that expired, that time has passed.
  return loss.kind === "lease-ended" && stepDownMs === undefined ? loss.renewedNs + loss.ttlMs * 1e6 : null;
}
