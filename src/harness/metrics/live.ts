/** Follows a load while it runs, for the progress line and for Prometheus. */

import { Histogram } from "../../base/histogram.ts";
import type { Operations } from "../history/operations.ts";
import { isTimeout } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { CANCELLED_REASON, FINAL_PHASE } from "../model/history.ts";
import type { OperationClass } from "../model/operations.ts";
import { isIdle, type Phase } from "../model/plan.ts";
import { isWithin, scheduledTime } from "./intervals.ts";
import { latencyStartNs } from "./latency-start.ts";
import { classesOf } from "./tally.ts";

/** The upper bounds of the latency buckets, in nanoseconds: 250 µs to 16 s, doubling as etcd's own histograms do. */
export const LIVE_BOUNDS_NS: readonly number[] = Array.from({ length: 17 }, (_, i) => 250_000 * 2 ** i);
const WINDOW_NS = 1e9;

/** The requests of one class to one member in one phase that have ended. */
export interface LiveRequests {
  readonly class: OperationClass;
  readonly member: string;
  readonly phase: string;
  readonly outcomes: Record<"ok" | "failed" | "unknown", number>;
  /** The successes in each bucket of `LIVE_BOUNDS_NS`, not cumulative. Slower ones are in none. */
  readonly buckets: number[];
  sumNs: number;
}

/** Reads the history as it grows, so the code that sends requests does no extra work. */
export class LiveMeter {
  /** The faults that have been injected and not yet healed. */
  readonly faults: Set<string> = new Set();
  /** The requests that neither succeeded nor were cancelled by `clients.cancel`, and those of them that timed out. */
  errors = 0;
  timeouts = 0;
  phase: string | null = null;
  leader: { readonly member: string; readonly term: number } | null = null;
  /** The latencies of the successes that ended in the last whole second; null if there were none. */
  recent: { readonly p50Ns: number; readonly p99Ns: number } | null = null;
  /** By the phase's code, by the member's code, and then by class. */
  readonly #requests: Map<OperationClass, LiveRequests>[][] = [];
  #inFlight: number[] = [];
  #nextRow = 0;
  #phaseStartNs = 0;
  #window = { startNs: 0, latencies: new Histogram() };

  get requests(): readonly LiveRequests[] {
    return this.#requests.flat().flatMap((byClass) => [...byClass.values()]);
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  happened(event: RunEvent): void {
    if (event.kind === "fault-injected") this.faults.add(event.fault);
    else if (event.kind === "fault-healed") this.faults.delete(event.fault);
    else if (event.kind === "leader") this.leader = event;
    else if (event.kind === "phase-started" || event.kind === "slice-started") {
      this.phase = event.phase;
      this.#phaseStartNs = event.atNs;
    } else if (event.kind === "phase-ended") this.phase = null;
  }

  /** Whether the running one of `phases` schedules no requests at `nowNs`. */
  isIdle(phases: readonly Phase[], nowNs: number): boolean {
    const phase = phases.find(({ name }) => name === this.phase);
    if (phase === undefined) return false;
    const scheduled = scheduledTime(phase, this.#phaseStartNs);
    return isIdle(phase) || (scheduled !== null && !isWithin(nowNs, scheduled));
  }

  /** Leaves out the operations so far, which must all have ended. */
  skip(operations: Operations): void {
    this.#nextRow = operations.length;
  }

  /** Counts the operations that have ended since the last call. `nowNs` is the time since the run began. */
  update(operations: Operations, nowNs: number): void {
    const classOf = classesOf(operations);
    const open: number[] = [];
    const visit = (row: number): void => {
      if (row < operations.firstRow) return;
      // The final reads are the checker's, and no part of the load.
      if (operations.texts.phases.text(operations.phase.get(row)) === FINAL_PHASE) return;
      if (operations.isOpen(row)) open.push(row);
      else this.#count(operations, row, classOf(row));
    };
    for (const row of this.#inFlight) visit(row);
    while (this.#nextRow < operations.length) visit(this.#nextRow++);
    this.#inFlight = open;
    const { startNs, latencies } = this.#window;
    if (nowNs - startNs < WINDOW_NS) return;
    this.recent = latencies.count === 0 ? null : { p50Ns: latencies.quantile(0.5), p99Ns: latencies.quantile(0.99) };
    this.#window = { startNs: nowNs, latencies: new Histogram() };
  }

  #count(operations: Operations, row: number, name: OperationClass): void {
    const requests = this.#requestsOf(operations, row, name);
    const outcome = operations.outcome(row);
    requests.outcomes[outcome]++;
    if (outcome !== "ok") {
      if (operations.reason(row) !== CANCELLED_REASON) this.errors++;
      if (isTimeout(operations.reason(row))) this.timeouts++;
      return;
    }
    const latencyNs = operations.endNs.get(row) - latencyStartNs(operations, row);
    const bucket = LIVE_BOUNDS_NS.findIndex((boundNs) => latencyNs <= boundNs);
    if (bucket >= 0) requests.buckets[bucket] = (requests.buckets[bucket] as number) + 1;
    requests.sumNs += latencyNs;
    this.#window.latencies.record(latencyNs);
  }

  #requestsOf(operations: Operations, row: number, name: OperationClass): LiveRequests {
    const { texts } = operations;
    const phase = operations.phase.get(row);
    const member = operations.member.get(row);
    this.#requests[phase] ??= [];
    const byMember = this.#requests[phase];
    byMember[member] ??= new Map();
    let requests = byMember[member].get(name);
    if (requests === undefined) {
      const [outcomes, buckets] = [{ ok: 0, failed: 0, unknown: 0 }, LIVE_BOUNDS_NS.map(() => 0)];
      requests = {
        class: name,
        member: texts.members.text(member),
        phase: texts.phases.text(phase),
        outcomes,
        buckets,
        sumNs: 0,
      };
      byMember[member].set(name, requests);
    }
    return requests;
  }
}
