/** Schedules the faults of each phase around that phase's load. */
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import { ElectionCauses } from "../model/election-cause.ts";
import type { RunEvent } from "../model/events.ts";
import {
  coversPhase,
  LEASE_EXPIRED,
  MEMBERSHIP_TRIGGERS,
  NEEDS_SNAPSHOT,
  occurrencesOf,
  type Phase,
  type PlannedFault,
  SNAPSHOT,
} from "../model/plan.ts";
import { UPGRADE_KIND } from "../plan/faults.ts";
import { type FaultResult, type Injected, Injection, type InjectionOptions } from "./injection.ts";
import { leaveBehind } from "./members/behind.ts";
import { Triggers } from "./triggers.ts";

/** How long after the healing of a fault its member may take to reconnect and to be sent a snapshot. */
const SNAPSHOT_WAIT_MS = 3000;
/** The triggers whose causes take as long as the store needs, and so may outlast the load. */
const LATE_TRIGGERS: readonly unknown[] = [SNAPSHOT, ...MEMBERSHIP_TRIGGERS];
/** The longest duration of a fault that is triggered after the load. Its cause may be waiting for the same member. */
const LATE_DURATION_MS = 3000;
/** How long before a scheduled fault it is announced: long enough for a member to serve its /metrics. */
const NOTICE_MS = 150;

interface PhaseSignals {
  /** Aborts when the run is interrupted. */
  readonly signal: AbortSignal;
  /** Aborts when the load has ended. */
  readonly over: AbortSignal;
  /** Aborts when none of the late triggers can fire any more. */
  readonly triggersOver: AbortSignal;
}

/** Injects and heals a plan's faults on one cluster, and records each step as an event. */
export class FaultController {
  readonly #options: InjectionOptions;
  readonly #elections = new ElectionCauses();
  /** The names of the faults that have been injected and not healed. */
  readonly #inEffect = new Set<string>();
  /** The names of the current phase's upgrades. */
  #upgrades: readonly string[] = [];
  readonly #triggers = new Triggers();
  /** `LATE_TRIGGERS`, and the names of the current phase's faults that last until a member needs a snapshot. */
  #lateTriggers: readonly unknown[] = LATE_TRIGGERS;
  #loadEndNs = Infinity;

  constructor(options: InjectionOptions) {
    this.#options = {
      ...options,
      newLeaderAfterNs: (fault) => this.#elections.newLeaderAfterNs(fault),
      loadEndNs: () => this.#loadEndNs,
      hasOtherFault: (fault) => [...this.#inEffect].some((name) => name !== fault && !this.#takeTurns(name, fault)),
    };
  }

  /** Must receive every event of the run: events trigger `after:` faults and time leader changes. */
  onEvent(event: RunEvent): void {
    this.#triggers.onEvent(event);
    this.#elections.add(event);
    if (event.kind === "fault-injected") this.#inEffect.add(event.fault);
    if (event.kind === "fault-healed") this.#inEffect.delete(event.fault);
    if (event.kind === "phase-started") this.#loadEndNs = Infinity;
    if (event.kind === "phase-ended") this.#loadEndNs = event.atNs;
    if (event.kind === "cluster-restored") this.#loadEndNs = Math.max(this.#loadEndNs, event.atNs);
  }

  /**
   * Runs a phase's load together with its faults, and resolves when all faults have healed. A fault that spans the
   * whole phase is injected before the load starts and healed after its last request; the others run concurrently on
   * their own schedules. An abort heals at once and injects nothing more. Rejects only if `load` does: a failure to
   * inject, verify or heal a fault is reported in its result. With `untilFaultsEnd`, `load` gets the signal that
   * ends it.
   */
  async runPhase(
    phase: Phase,
    planned: readonly PlannedFault[],
    signal: AbortSignal,
    load: (until?: AbortSignal) => Promise<void>,
  ): Promise<readonly FaultResult[]> {
    this.#triggers.faultNames = planned.map(({ name }) => name);
    this.#upgrades = planned.filter(({ fault }) => fault.kind === UPGRADE_KIND).map(({ name }) => name);
    const slow = planned.filter(({ until }) => until === NEEDS_SNAPSHOT);
    this.#lateTriggers = [...LATE_TRIGGERS, ...slow.map(({ name }) => name)];
    const whole = planned.filter((fault) => coversPhase(fault, phase));
    const phaseLong = await Promise.all(whole.map((fault) => Injection.begin(fault, this.#options, signal)));
    const over = new AbortController();
    const triggersOver = new AbortController();
    const signals = { signal, over: over.signal, triggersOver: triggersOver.signal };
    const running = new Map<PlannedFault, Promise<FaultResult[]>>();
    for (const fault of planned.filter((fault) => !whole.includes(fault))) {
      const results = this.#runAll(fault, phase, signals).finally(() => running.delete(fault));
      running.set(fault, results);
    }
    const scheduled = [...running.values()];
    let healed: readonly FaultResult[] = [];
    const lastSteps = (): Promise<unknown> =>
      Promise.all([...phaseLong.map((injection) => injection.finishSteps()), ...untriggered(running)]);
    try {
      await (phase.untilFaultsEnd ? prolonged(load, phase.durationMs, lastSteps) : load());
    } finally {
      over.abort();
      const healing = phaseLong.map((injection) => injection.end(over.signal));
      await waitForLateTriggers(running, this.#lateTriggers, healing, triggersOver.signal);
      triggersOver.abort();
      healed = await Promise.all(healing);
    }
    return [...healed, ...(await Promise.all(scheduled)).flat()];
  }

  /** An upgrade counts as injected while it still waits for another, which it therefore cannot disturb. */
  #takeTurns(...faults: readonly string[]): boolean {
    return faults.every((name) => this.#upgrades.includes(name));
  }

  /** Runs each occurrence of a fault. One that is due before the previous one has healed is left out. */
  async #runAll(planned: PlannedFault, phase: Phase, signals: PhaseSignals): Promise<FaultResult[]> {
    const { nowNs, record } = this.#options;
    const { name, atMs, everyMs = 0 } = planned;
    const firstMs = nowNs() / 1e6 + atMs;
    const results = [await this.#runOne(planned, signals)];
    const ended = AbortSignal.any([signals.signal, signals.over]);
    for (let repetition = 1; repetition < occurrencesOf(planned, phase.durationMs); repetition++) {
      if (results.at(-1)?.healed === false) break;
      const waitMs = firstMs + repetition * everyMs - nowNs() / 1e6;
      if (waitMs < 0) {
        const text = `${name}: occurrence ${repetition + 1} was left out, because an earlier one had not ended`;
        record({ atNs: nowNs(), kind: "note", text });
        continue;
      }
      await this.#waitUntilDue(planned, waitMs, ended);
      if (ended.aborted) break;
      results.push(await this.#runOne({ ...planned, atMs: 0, repetition }, signals));
    }
    return results;
  }

  async #runOne(planned: PlannedFault & Injected, { signal, over, triggersOver }: PhaseSignals): Promise<FaultResult> {
    const { name, after, atMs } = planned;
    const lastChance = this.#lateTriggers.includes(after) ? triggersOver : over;
    const missed = after === undefined ? signal : AbortSignal.any([signal, lastChance]);
    const triggerMember = after === undefined ? undefined : await this.#triggers.next(after, missed);
    await this.#waitUntilDue(planned, atMs, missed);
    if (missed.aborted) return this.#missed(name, after, signal);
    // A trigger can fire at any time, so a triggered fault ends with the load, or is short if that has ended.
    const isLate = after !== undefined && over.aborted;
    const until = after === undefined || isLate ? signal : AbortSignal.any([signal, over]);
    const durationMs = isLate ? Math.min(planned.durationMs, LATE_DURATION_MS) : planned.durationMs;
    const sinceNs = this.#options.nowNs();
    const injection = await Injection.begin({ ...planned, durationMs, triggerMember }, this.#options, signal);
    if (planned.until === undefined) await sleep(durationMs, until);
    else if (planned.until === NEEDS_SNAPSHOT) await injection.lastUntil(leaveBehind);
    else if (planned.until === LEASE_EXPIRED)
      await injection.lastUntil(async (instances, { apps, interrupted }) => {
        assert(apps !== undefined, "a validated plan has the applications that its faults name", { name });
        await apps.outlastLease(planned.fault["app"] as string, instances, sinceNs, interrupted);
      });
    else await injection.lastUntil(() => this.#fired(planned.until as string, durationMs, until));
    const result = await injection.end(over);
    if (planned.until === LEASE_EXPIRED)
      await this.#options.apps?.awaitStepDown(planned.fault["app"] as string, signal);
    return result;
  }

  /** Announces the fault shortly before the end of the wait, unless the wait is shorter than that. */
  async #waitUntilDue({ fault }: PlannedFault, waitMs: number, signal: AbortSignal): Promise<void> {
    const { kinds, onset } = this.#options;
    const kind = kinds.find(({ name }) => name === fault.kind);
    const announce = (): void => onset?.faultIsNear(kind?.pauses === true || kind?.ranges?.takesDown === true);
    const timer = waitMs > NOTICE_MS ? setTimeout(announce, waitMs - NOTICE_MS) : undefined;
    await sleep(waitMs, signal);
    clearTimeout(timer);
  }

  /** Resolves when the trigger fires. Rejects if it has not within `timeoutMs`, or when the signal aborts. */
  async #fired(trigger: string, timeoutMs: number, signal: AbortSignal): Promise<void> {
    const done = new AbortController();
    const fired = this.#triggers.next(trigger, done.signal).then(() => true);
    const hasFired = await Promise.race([fired, sleep(timeoutMs, AbortSignal.any([signal, done.signal]))]);
    done.abort();
    if (hasFired !== true) throw new Error(`it ended before its condition held (until: ${trigger})`);
  }

  #missed(fault: string, after: string | undefined, signal: AbortSignal): FaultResult {
    const reason =
      after === undefined || signal.aborted
        ? "the run ended before it was injected"
        : `the load ended before its trigger (after: ${after})`;
    const unverified = { cause: "not-injected", reason } as const;
    const { nowNs, record } = this.#options;
    if (!signal.aborted) record({ atNs: nowNs(), kind: "fault-unproven", fault, ...unverified });
    return { fault, members: [], unverified, healed: true };
  }

  /** Injects a fault on demand, whatever its schedule. */
  begin(planned: PlannedFault, signal: AbortSignal): Promise<Injection> {
    return Injection.begin(planned, { ...this.#options, isOnDemand: true }, signal);
  }
}

/** Runs the load for `durationMs`, and then until `lastSteps` resolves. An interrupted load ends sooner. */
async function prolonged(
  load: (until: AbortSignal) => Promise<void>,
  durationMs: number,
  lastSteps: () => Promise<unknown>,
): Promise<void> {
  const ended = new AbortController();
  const loading = load(ended.signal);
  await Promise.race([loading, sleep(durationMs, ended.signal).then(lastSteps)]).finally(() => ended.abort());
  await loading;
}

/** The results of those `running` faults that have no trigger. */
function untriggered(running: ReadonlyMap<PlannedFault, Promise<unknown>>): readonly Promise<unknown>[] {
  return [...running].flatMap(([{ after }, result]) => (after === undefined ? [result] : []));
}

/**
 * If one of the `running` faults has a late trigger, waits for those that could still cause it, including the
 * phase-long ones that are `healing`.
 */
async function waitForLateTriggers(
  running: ReadonlyMap<PlannedFault, Promise<unknown>>,
  lateTriggers: readonly unknown[],
  healing: readonly Promise<unknown>[],
  ended: AbortSignal,
): Promise<void> {
  const waiting = [...running].flatMap(([{ after }, result]) => (lateTriggers.includes(after) ? [result] : []));
  const causes = [...healing, ...untriggered(running)];
  if (waiting.length === 0 || causes.length === 0) return;
  await Promise.all(causes);
  await Promise.race([Promise.all(waiting), sleep(SNAPSHOT_WAIT_MS, ended)]);
}

/** Resolves early, without an error, when the signal aborts. */
async function sleep(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal }).catch(() => undefined);
}
