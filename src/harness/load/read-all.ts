/** Reads all of a run's keys on the connections of the mix: after the load, or beside it for an audit. */

import { ProgressDeadline } from "../../base/progress-deadline.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { finalReadSource, finalReadsMaxMs, keysPerFinalRead, keysPerPage } from "./final-reads.ts";
import { runLanes } from "./loops.ts";
import type { PhaseRun, PhaseRunner } from "./phase-runner.ts";
import { ReadBack } from "./read-back.ts";
import type { Senders } from "./senders.ts";

/** Concurrent reads per member during the final reads. */
const FINAL_LANES_PER_MEMBER = 16;
/** The same between sites, where each read takes round trips that leave the members idle. */
const FINAL_LANES_BETWEEN_SITES = 256;
const FINAL_DEADLINE_NS = 5e9;

/** Runs the phase "final" through the members in `through`. Gives up after `idleMs` without a successful read. */
export function runFinalReads(
  senders: Senders,
  phases: PhaseRunner,
  idleMs: number,
  through: readonly string[],
): Promise<PhaseRun> {
  const { members, plan, clock, signal } = senders.options;
  const clients = through.map((name) => senders.mix.clientOf(name).number);
  const { pacer } = senders;
  const perRead = senders.hasLargeValues ? 1 : keysPerFinalRead(plan.keys, pacer !== undefined);
  const pacedMs = (pacer?.intervalMs ?? 0) * through.length * Math.ceil(senders.keys.count / perRead);
  const maxMs = finalReadsMaxMs(plan.keys, through.length) + pacedMs;
  const deadline = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs, maxMs });
  const isExpired = (): boolean => {
    const nowMs = clock.monotonicMs();
    deadline.observe(senders.calls.tally.ok, nowMs);
    return deadline.isExpired(nowMs);
  };
  if (perRead > 1) senders.workload.resizeRanges(perRead);
  const source = finalReadSource(senders.keys.count, clients, isExpired, perRead);
  // The plan's deadline may be too short for any response, and these reads must succeed.
  senders.calls.deadlineNs = Math.max(senders.calls.deadlineNs, FINAL_DEADLINE_NS);
  return phases.measure(FINAL_PHASE, idleMs, async (stopped) => {
    // Wait for broken connections to be redialled, but leave half of the time for reading in case a member is gone.
    await senders.until(idleMs / 2, () => !senders.mix.unconnected.some((name) => through.includes(name)));
    const options = { calls: senders.calls, clock, nowNs: senders.nowNs, phase: plan.phases.length, signal, stopped };
    const lanes = plan.topology === undefined || perRead > 1 ? FINAL_LANES_PER_MEMBER : FINAL_LANES_BETWEEN_SITES;
    await runLanes({ ...options, pacer }, lanes * members.length, source, Number.POSITIVE_INFINITY);
    return 0;
  });
}

export function readBackOf(senders: Senders): ReadBack {
  const { plan, profile, lacks = [] } = senders.options;
  return new ReadBack({
    keys: senders.keys,
    keysPerPage: () => (senders.hasLargeValues ? 1 : keysPerPage(plan.keys)),
    lacksTransactions: profile === "kubernetes" || lacks.includes("txn.read-only"),
    workload: senders.workload,
    recorder: senders.recorder,
    clients: () => senders.mix.lasting.filter((client) => client === senders.mix.clientOf(client.member)),
    timeoutMs: Math.max(plan.clients.deadlineMs, FINAL_DEADLINE_NS / 1e6),
    nowNs: senders.nowNs,
  });
}
