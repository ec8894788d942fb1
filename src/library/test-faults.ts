/** The faults that a test injects, and their healing: by the test, after their duration, or by `stop`. */

import type { Timer } from "../env/clock.ts";
import { nodeClock } from "../env/node/clock.ts";
import { COMPACT } from "../harness/faults/kinds/compact.ts";
import type { PlannedFault } from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { RunError } from "../harness/run/error.ts";
import type { HeldCluster } from "./hold.ts";
import { requireRealTimers } from "./real-timers.ts";

/** A fault that has been injected. */
export interface FaultHandle {
  /** The name of its interval in metrics: the fault's `name`, or its kind and number, such as "partition-1". */
  readonly name: string;
  /** The affected members. */
  readonly members: readonly string[];
  readonly description: string;
  /**
   * Undoes the fault now, unless its `duration` or an earlier call has, and gives the result either way. Rejects with
   * `RunError` if the fault could not be undone, or if a `compact` has compacted nothing. `unverified` says why the
   * fault's effect could not be confirmed, and is null if it was.
   */
  heal(): Promise<{ readonly unverified: string | null }>;
}

/** Validates and names a fault. Rejects with `PlanError`. */
export type FaultPlanner = (fault: object) => Promise<PlannedFault>;

interface ActiveFault {
  readonly isCompaction: boolean;
  readonly heal: FaultHandle["heal"];
  readonly timer: Timer | null;
}

export class TestFaults {
  readonly #session: HeldCluster["session"];
  readonly #plan: FaultPlanner;
  readonly #names = new Set<string>();
  readonly #active = new Set<ActiveFault>();
  readonly #withoutEffect = new Set<string>();
  readonly #unreported = new Set<unknown>();
  #isEnding = false;

  constructor(session: HeldCluster["session"], plan: FaultPlanner) {
    this.#session = session;
    this.#plan = plan;
  }

  /** The names of the healed faults that showed no effect. */
  get withoutEffect(): ReadonlySet<string> {
    return this.#withoutEffect;
  }

  /** The errors of the timed faults and the compactions for which the test has not called `heal`. */
  get unreported(): readonly unknown[] {
    return [...this.#unreported];
  }

  /** `caller` is the method that the test has called. */
  async inject(caller: string, request: object): Promise<FaultHandle> {
    requireRealTimers(caller);
    const planned = await this.#plan(request);
    const { name } = planned;
    if (this.#names.has(name)) throw new PlanError(`inject: name: the fault ${name} has not been healed yet`);
    this.#names.add(name);
    const injected = await this.#session.inject(planned).catch((error: unknown) => {
      this.#names.delete(name);
      throw error;
    });
    const isCompaction = planned.fault.kind === COMPACT.name;
    const isTimed = "duration" in request && request.duration !== undefined;
    const undo = async (): ReturnType<FaultHandle["heal"]> => {
      active.timer?.cancel();
      const { healed, unverified } = await injected.heal().finally(() => this.#names.delete(name));
      if (unverified?.cause === "no-effect") this.#withoutEffect.add(name);
      if (!healed) throw new RunError(`fault ${name} could not be healed`, "environment");
      if (isCompaction && unverified !== null) throw new RunError(`fault ${name}: ${unverified.reason}`, "environment");
      return { unverified: unverified?.reason ?? null };
    };
    let healing: ReturnType<typeof undo> | undefined;
    const heal = (): ReturnType<typeof undo> => {
      if (healing !== undefined) return healing;
      healing = undo();
      const forget = (): boolean => this.#active.delete(active);
      healing.then(forget, (error: unknown) => {
        if (isTimed || isCompaction) this.#unreported.add(error);
        forget();
      });
      return healing;
    };
    const timer = isTimed && !this.#isEnding ? nodeClock.after(planned.durationMs, heal) : null;
    const active: ActiveFault = { isCompaction, heal, timer };
    this.#active.add(active);
    const healForTest = async (): ReturnType<typeof undo> => {
      if (this.#active.has(active)) requireRealTimers("heal");
      return await heal().catch((error: unknown) => {
        this.#unreported.delete(error);
        throw error;
      });
    };
    return { name, members: injected.members, description: injected.description, heal: healForTest };
  }

  /** Cancels the timers, calls `stop`, which heals all faults, and collects their results. */
  async endWith<Stopped>(stop: () => Promise<Stopped>): Promise<Stopped> {
    this.#isEnding = true;
    for (const { timer } of this.#active) timer?.cancel();
    const healAll = (faults: readonly ActiveFault[]): Promise<unknown> =>
      Promise.allSettled(faults.map(({ heal }) => heal()));
    // A cluster without a report verifies no fault once it is stopping.
    await healAll([...this.#active].filter(({ isCompaction }) => isCompaction));
    const stopped = await stop();
    await healAll([...this.#active]);
    return stopped;
  }
}
