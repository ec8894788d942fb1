/** Runs the phases of a load, whole or in slices, and records when each began and ended. */
import { assert } from "../../base/assert.ts";
import type { Clock } from "../../env/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import { groupDurationMs, type PhaseGroup } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { type Phase, PROLONGATION_MAX } from "../model/plan.ts";
import { routesByRole } from "./clients.ts";
import type { PhaseOrder } from "./mix.ts";
import { type SequenceContext, sendRequests, turnsOf, warmUp } from "./sequence.ts";
import type { Workloads } from "./workloads.ts";

const POLL_MS = 10;
/** Maximum wait for a leader at the start of a phase that routes operations by role. */
const LEADER_TIMEOUT_MS = 5000;

type Order = Pick<PhaseOrder, "phase" | "leader" | "partMs">;

interface PhaseRunnerOptions extends Pick<SequenceContext, "isOver"> {
  readonly phases: readonly Phase[];
  /** The members that have clients. */
  readonly members: readonly string[];
  readonly leader: () => Promise<string | null>;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly signal: AbortSignal;
  readonly onEvent: (event: RunEvent) => void;
  readonly workloads: Pick<Workloads, "during">;
  /** Sends the operation mix, unless `until` stops it. Resolves with the dropped requests when none is in flight. */
  readonly send: (order: Order, stopped: (workersBusy?: number) => void, until?: AbortSignal) => Promise<number>;
  /** The number of successful operations so far. */
  readonly successes: () => number;
  /** Called if a phase has not reached its `untilRequests`, on which the later ones rely. */
  readonly onShortfall?: ((reason: string) => void) | undefined;
}

/** One phase or slice. Operations started between `startNs` and `stopNs`, and all had finished by `endNs`. */
export interface PhaseRun {
  readonly phase: string;
  readonly startNs: number;
  readonly stopNs: number;
  readonly endNs: number;
  /** Dropped requests: due, but not sent because too many were in flight. */
  readonly unsent: number;
  /** The utilization of the busiest thread's event loop between start and stop, from 0 to 1. */
  readonly busy: number;
}

export class PhaseRunner {
  /** Null between phases. */
  running: { readonly name: string; readonly startNs: number; readonly durationMs: number } | null = null;
  /** Whether the running phase still starts operations. Afterwards it only waits for those in flight. */
  isStarting = false;
  readonly #options: PhaseRunnerOptions;
  readonly #sequence: SequenceContext;

  constructor(options: PhaseRunnerOptions) {
    this.#options = options;
    this.#sequence = { nowMs: () => options.clock.monotonicMs(), isOver: options.isOver };
  }

  /**
   * Runs one phase of the plan, and resolves when all its operations have finished. Phases must not overlap. `until`
   * takes the place of the phase's duration.
   */
  async run(phase: Phase, until?: AbortSignal): Promise<PhaseRun> {
    const order = await this.#orderOf(phase);
    return await this.#withWorkloads(order.phase, () =>
      this.measure(phase.name, phase.untilSteadyMs ?? phase.durationMs, (stopped) => {
        if (phase.untilSteadyMs !== undefined) return this.#warmUp(phase, order, stopped);
        if (phase.untilRequests !== undefined) return this.#sendRequests(phase, order, stopped);
        if (until !== undefined) return this.#options.send({ ...order, partMs: Infinity }, stopped, until);
        return this.#options.send(order, stopped);
      }),
    );
  }

  /** Runs the phases in alternating slices. The workloads run throughout, as in the first of the phases. */
  async alternate(group: PhaseGroup): Promise<readonly PhaseRun[]> {
    const orders = new Map<Phase, Order>();
    for (const phase of group) orders.set(phase, await this.#orderOf(phase));
    const announce = (kind: "phase-started" | "phase-ended"): void => {
      for (const { name } of group) this.#options.onEvent({ atNs: this.#options.nowNs(), kind, phase: name });
    };
    return await this.#withWorkloads((orders.get(group[0]) as Order).phase, async () => {
      const slices: PhaseRun[] = [];
      announce("phase-started");
      const whole = { startNs: this.#options.nowNs(), durationMs: groupDurationMs(group) };
      for (const phase of turnsOf(group, this.#sequence)) {
        const order = { ...(orders.get(phase) as Order), partMs: phase.durationMs / (phase.slices ?? 1) };
        slices.push(await this.measure(phase.name, whole, (stopped) => this.#options.send(order, stopped)));
      }
      announce("phase-ended");
      return slices;
    });
  }

  async #warmUp(phase: Phase, order: Order, stopped: () => void): Promise<0> {
    const isSteady = await warmUp(phase, (partMs) => this.#window(order, partMs), this.#sequence);
    stopped();
    const text = `${phase.name}: the throughput was not yet steady at the limit of ${phase.untilSteadyMs} ms`;
    if (!isSteady) this.#options.onEvent({ atNs: this.#options.nowNs(), kind: "note", text });
    return 0;
  }

  async #sendRequests(phase: Phase, order: Order, stopped: () => void): Promise<0> {
    const missing = await sendRequests(phase, (partMs) => this.#window(order, partMs), this.#sequence);
    stopped();
    if (missing > 0)
      this.#options.onShortfall?.(
        `phase "${phase.name}" was ${plural(missing, "request")} short of \`untilRequests\` after ${PROLONGATION_MAX} times its duration`,
      );
    return 0;
  }

  /** Runs a part of a phase, and resolves with its number of successes. */
  async #window(order: Order, partMs: number): Promise<number> {
    const before = this.#options.successes();
    await this.#options.send({ ...order, partMs }, () => {});
    return this.#options.successes() - before;
  }

  async #orderOf(phase: Phase): Promise<Order> {
    const index = this.#options.phases.indexOf(phase);
    assert(index >= 0, "the phase is one of the plan's");
    return { phase: index, leader: await this.#leaderFor(phase) };
  }

  async #withWorkloads<Result>(phase: number, run: () => Promise<Result>): Promise<Result> {
    const ended = new AbortController();
    const workloads = this.#options.workloads.during(phase, ended.signal);
    try {
      return await run();
    } finally {
      ended.abort();
      await workloads;
    }
  }

  /** The leader for the phase's `via`. Null if it needs none, or if none is known: requests then go to all members. */
  async #leaderFor(phase: Phase): Promise<string | null> {
    const { members, leader, onEvent, clock, signal } = this.#options;
    if (!routesByRole(phase)) return null;
    const leading = await pollUntil(leader, { clock, intervalMs: POLL_MS, timeoutMs: LEADER_TIMEOUT_MS, signal });
    if (leading !== null && members.includes(leading)) return leading;
    onEvent({
      atNs: this.#options.nowNs(),
      kind: "note",
      text: `${phase.name}: no leader is known, so requests go to all members`,
    });
    return null;
  }

  /** Runs a phase whose `extent` is this many milliseconds, or a slice of the alternation that `extent` describes. */
  async measure(
    name: string,
    extent: number | { readonly startNs: number; readonly durationMs: number },
    run: (stopped: (workersBusy?: number) => void) => Promise<number>,
  ): Promise<PhaseRun> {
    assert(this.running === null, "one phase at a time");
    const { onEvent } = this.#options;
    const startNs = this.#options.nowNs();
    const isSlice = typeof extent !== "number";
    this.running = isSlice ? { name, ...extent } : { name, startNs, durationMs: extent };
    this.isStarting = true;
    onEvent({ atNs: startNs, kind: isSlice ? "slice-started" : "phase-started", phase: name });
    const idleBefore = performance.eventLoopUtilization();
    let busy = 0;
    let stopNs = startNs;
    const stopped = (workersBusy = 0): void => {
      this.isStarting = false;
      stopNs = this.#options.nowNs();
      busy = Math.max(workersBusy, performance.eventLoopUtilization(idleBefore).utilization);
      if (!isSlice) onEvent({ atNs: stopNs, kind: "phase-ended", phase: name });
    };
    try {
      const unsent = await run(stopped);
      const endNs = this.#options.nowNs();
      // A slice lasts until its last response. Otherwise the requests in flight at its end would cost it no time.
      if (isSlice) onEvent({ atNs: endNs, kind: "slice-ended", phase: name });
      return { phase: name, startNs, stopNs, endNs, unsent, busy };
    } finally {
      this.running = null;
    }
  }
}
