/** The life cycle of one fault: inject it, verify its effect, heal it, and record each step. */

import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import { namedPrng } from "../../base/named-prng.ts";
import { nodeClock } from "../../env/node/clock.ts";
import type { Consequence } from "../model/consequence.ts";
import { NEW_LEADER_METRIC } from "../model/election-cause.ts";
import type { FaultMetric, RunEvent, Unverified } from "../model/events.ts";
import type { PlannedFault, ProxyChoice } from "../model/plan.ts";
import { type ActiveFault, type FaultContext, type FaultKind, type RestoreListener, UnverifiedError } from "./fault.ts";
import { ImpactMeter, type LoadProgressSource } from "./impact.ts";
import { MaintenanceCalls } from "./maintenance-calls.ts";
import { LostError, lossOfSignal, QuorumWatch } from "./members/lost.ts";
import { consequenceOn } from "./promised.ts";
import { requireNoStuckMember } from "./stuck-members.ts";
import { UndoList } from "./undo.ts";

/** Learns of a fault while its members are still untouched. No fault waits for more than the call itself. */
interface OnsetListener {
  /** Called a moment before a fault is due, if its schedule tells that. */
  faultIsNear(stopsProcesses: boolean): void;
  /** Called before a fault's first step. `atNs` is the time of its event, which is recorded once it is in place. */
  faultBegins(atNs: number): void;
}

export interface InjectionOptions
  extends Pick<FaultContext, "cluster" | "apps" | "topology" | "toxiproxy" | "putLarge"> {
  readonly proxy?: ProxyChoice | undefined;
  /** @internal */
  readonly storeSettings?: FaultContext["storeSettings"];
  /** @internal */
  readonly accountFor?: FaultContext["accountFor"];
  readonly nowNs: LoadProgressSource["nowNs"];
  /**
   * Returns the number of writes that the cluster has acknowledged. Absent if faultline does not generate the
   * load; the fault's effect on writes is then not measured.
   */
  readonly acknowledgedWrites?: LoadProgressSource["acknowledgedWrites"];
  /** @internal */
  readonly unservedWrites?: LoadProgressSource["unservedWrites"];
  /** @internal */
  readonly loadEndNs?: LoadProgressSource["loadEndNs"];
  /** Whether the current phase sends no requests, so that a gap between writes is no outage. */
  readonly isLoadIdle?: () => boolean;
  /** The time from the injection to the first election that the fault has caused so far. */
  readonly newLeaderAfterNs?: (fault: string) => number | null;
  /** @internal Whether any other fault than the named one is in effect now. Default: one may be. */
  readonly hasOtherFault?: (fault: string) => boolean;
  /** Whether a user or a program has asked for the fault now, possibly to repair a stuck member. */
  readonly isOnDemand?: boolean;
  /** @internal */
  readonly onset?: OnsetListener | undefined;
  readonly kinds: readonly FaultKind[];
  /** Adds a custom entry to the history. Absent if no history is recorded. */
  readonly recordCustom?: FaultContext["record"];
  readonly restoreListener?: RestoreListener;
  /** The run's seed. Each fault derives its own PRNG from this seed and its name. */
  readonly seed: number;
  readonly record: (event: RunEvent) => void;
}

/** A planned fault without its schedule, which is up to the caller. */
export interface Injected
  extends Pick<PlannedFault, "name" | "fault" | "durationMs" | "role">,
    Pick<FaultContext, "triggerMember"> {
  /** Counts from 1 after a fault's first occurrence, so that each makes its own random choices. */
  readonly repetition?: number;
}

/** The outcome of one planned fault. */
export interface FaultResult {
  readonly fault: string;
  /** The affected members. Empty if the fault was not injected. */
  readonly members: readonly string[];
  /** Why the fault's effect could not be verified, so that surviving it proves nothing. Null if it was verified. */
  readonly unverified: Unverified | null;
  readonly healed: boolean;
}

/** One injected fault. `begin` and `end` never reject: failures are recorded as events and returned in the result. */
export class Injection {
  readonly #options: InjectionOptions;
  readonly #fault: string;
  readonly #interrupted: AbortSignal;
  readonly #quorum: QuorumWatch;
  readonly #undoSteps = new UndoList();
  /** The failures of the undo steps that have run early, because the fault was given up. */
  #earlyFailures: readonly string[] = [];
  readonly #metrics = new Map<string, FaultMetric>();
  readonly #ended = new AbortController();
  readonly #calls: MaintenanceCalls;
  readonly #beganNs: number;
  #context: FaultContext | null = null;
  #effect: ActiveFault | null = null;
  #impact: ImpactMeter | null = null;
  /** The result of `verify`: null if the fault took effect, the cause if not, undefined while there is no result. */
  #verified: Unverified | null | undefined = undefined;
  /** Why the condition that the fault was to last until did not come to hold. */
  #unmet: Unverified | null = null;
  /** The result of `sustain`: its error, or null. */
  #sustained: Promise<Unverified | null> = Promise.resolve(null);

  private constructor(options: InjectionOptions, fault: string, interrupted: AbortSignal) {
    this.#options = options;
    this.#fault = fault;
    this.#interrupted = interrupted;
    this.#quorum = new QuorumWatch(options.cluster);
    this.#calls = new MaintenanceCalls({ ...options, fault, clock: nodeClock });
    this.#beganNs = options.nowNs();
  }

  /**
   * Resolves once the fault is in place; verification continues in the background. After `interrupted` aborts, only
   * healing is still done.
   */
  static async begin(planned: Injected, options: InjectionOptions, interrupted: AbortSignal): Promise<Injection> {
    const cluster = planned.role === undefined ? options.cluster : options.cluster.roles?.get(planned.role);
    assert(cluster !== undefined, "a plan with an unknown role is refused before its run", { role: planned.role });
    const injection = new Injection({ ...options, cluster }, planned.name, interrupted);
    await injection.#inject(planned);
    return injection;
  }

  /** The injected fault, or null if injecting it failed. */
  get active(): ActiveFault | null {
    return this.#effect;
  }

  /** Waits for `condition`, unless injecting failed. If it rejects, the fault is unverified. */
  async lastUntil(condition: (members: readonly string[], context: FaultContext) => Promise<void>): Promise<void> {
    if (this.#effect === null || this.#context === null) return;
    this.#unmet = await this.#outcomeOf(condition(this.#effect.members, this.#context));
  }

  /** Tells the fault that its time is over, and resolves when it has taken its last step. It is not healed yet. */
  async finishSteps(): Promise<void> {
    this.#ended.abort();
    await this.#sustained;
  }

  /** Heals the fault, then waits for writes to resume in order to measure its impact, at most until `loadOver` aborts.
   */
  async end(loadOver: AbortSignal): Promise<FaultResult> {
    const { nowNs, record } = this.#options;
    const fault = this.#fault;
    this.#ended.abort();
    const unverified = (await this.#sustained) ?? (await this.#whyUnverified()) ?? this.#unmet;
    const isInterrupted = this.#interrupted.aborted;
    const attempt = this.#effect === null && { sinceNs: this.#beganNs };
    if (unverified !== null && !isInterrupted)
      record({ atNs: nowNs(), kind: "fault-unproven", fault, ...unverified, ...attempt });
    const sinceNs = nowNs();
    const failures = [...this.#earlyFailures, ...(await this.#undoSteps.run())];
    this.#calls.end();
    const healed = failures.length === 0;
    if (!healed) record({ atNs: nowNs(), kind: "fault-unhealed", fault, reason: failures.join("; ") });
    if (healed && this.#effect !== null) {
      const silenceMs = this.#effect.silenceMs?.();
      const silence = silenceMs !== undefined && { silenceNs: Math.round(silenceMs * 1e6) };
      record({ atNs: nowNs(), kind: "fault-healed", fault, sinceNs, ...silence });
      if (!isInterrupted && !this.#quorum.signal.aborted) await this.#effect.afterHeal?.();
    }
    const impact = (await this.#impact?.end(AbortSignal.any([loadOver, this.#quorum.signal]))) ?? [];
    this.#quorum.stop();
    const electedNs = this.#impact === null ? null : (this.#options.newLeaderAfterNs?.(fault) ?? null);
    if (electedNs !== null)
      this.#metrics.set(NEW_LEADER_METRIC, { name: NEW_LEADER_METRIC, value: electedNs, unit: "ns" });
    const figures = [...this.#metrics.values(), ...impact];
    if (figures.length > 0) record({ atNs: nowNs(), kind: "fault-measured", fault, figures });
    return { fault, members: this.#effect?.members ?? [], unverified, healed };
  }

  /** Returns null if the fault's effect was verified. */
  async #whyUnverified(): Promise<Unverified | null> {
    const seen = this.#verified;
    if (this.#effect === null || this.#interrupted.aborted) return seen ?? null;
    const lasted = await resultOf(this.#effect.verifyAtEnd?.() ?? Promise.resolve(undefined));
    if (seen) return seen;
    if (lasted !== undefined) return lasted;
    if (seen === null) return null;
    const hasVerify = this.#effect.verify !== undefined;
    const reason = hasVerify
      ? "it ended before its effect could be verified"
      : "this proxy does not report the traffic that it blocked";
    return { cause: "no-effect", reason };
  }

  async #inject({ fault, durationMs, repetition, triggerMember }: Injected): Promise<void> {
    const kind = this.#options.kinds.find(({ name }) => name === fault.kind);
    assert(kind !== undefined, "a validated plan names only registered faults", { fault });
    const { cluster, apps, topology, toxiproxy, proxy, putLarge, seed, nowNs, acknowledgedWrites, record } =
      this.#options;
    const name = this.#fault;
    let atNs: number | null = null;
    try {
      if (this.#options.isOnDemand !== true) await requireNoStuckMember(cluster);
      this.#context = {
        name,
        durationMs,
        triggerMember,
        cluster,
        apps,
        topology,
        toxiproxy,
        proxy,
        putLarge,
        storeSettings: this.#options.storeSettings,
        accountFor: this.#options.accountFor,
        interrupted: AbortSignal.any([this.#interrupted, this.#quorum.signal]),
        restoreListener: this.#options.restoreListener,
        mayBeDisturbed: () => this.#options.isOnDemand === true || (this.#options.hasOtherFault?.(name) ?? true),
        record: this.#options.recordCustom ?? (() => undefined),
        prng: namedPrng(seed, repetition === undefined ? name : `${name} ${repetition}`),
        undo: (step) => {
          // The fault starts with its first undoable step: nothing before that changed the cluster.
          atNs ??= this.#announce();
          const { unservedWrites, loadEndNs, isLoadIdle } = this.#options;
          if (acknowledgedWrites !== undefined && !isLoadIdle?.())
            this.#impact ??= new ImpactMeter({ nowNs, acknowledgedWrites, unservedWrites, loadEndNs, isLoadIdle });
          this.#undoSteps.add(step);
        },
        metric: (metric) => this.#metrics.set(metric.name, metric),
        injectNested: (planned, ended) => this.#injectNested(planned, ended),
        maintain: (call) => this.#calls.during(call),
        log: (text) => record({ atNs: nowNs(), kind: "note", text }),
        recordRefusal: (member, reason, uptimeNs) =>
          record({
            atNs: nowNs(),
            kind: "member-refused",
            member,
            fault: name,
            ...(reason === null ? {} : { reason }),
            ...(uptimeNs === undefined ? {} : { uptimeNs }),
          }),
        recordDivergence: (members, text) =>
          record({ atNs: nowNs(), kind: "observed", check: "hashes", members, text }),
        recordComparison: (result) => record({ atNs: nowNs(), kind: "metadata-compared", isFinal: false, ...result }),
        recordStanding: (member, standing, step) =>
          record({ atNs: nowNs(), kind: "fault-stepped", fault: name, member, standing, ...step }),
        recordMembership: (change) => record({ atNs: nowNs(), ...change }),
        recordAdminFailure: (failure) => record({ atNs: nowNs(), fault: name, ...failure }),
        recordDisarming: (disarming) => record({ atNs: nowNs(), kind: "alarm-disarmed", fault: name, ...disarming }),
        recordBug: (error) => record({ atNs: nowNs(), kind: "harness-broke", reason: `fault ${name}: ${error}` }),
        recordSites: (sites) => record({ atNs: nowNs(), kind: "lock-sites", fault: name, sites }),
        recordRoundTrips: (when, membersNs) =>
          record({ atNs: nowNs(), kind: "round-trips", fault: name, when, membersNs }),
      };
      this.#effect = await kind.inject(fault, this.#context);
    } catch (error) {
      const { cause, reason } = unverifiedBy(error, "not-injected");
      const loss = this.#lossBehind(error);
      this.#verified = {
        cause: loss === null ? cause : "not-injected",
        reason: `it could not be injected: ${loss?.message ?? reason}`,
      };
      return;
    }
    atNs ??= this.#announce();
    this.#recordInjection(kind, this.#effect, atNs);
    const steps = this.#effect.sustain?.(this.#ended.signal);
    if (steps !== undefined) this.#sustained = this.#outcomeOf(steps, () => this.#undoEarly());
    void this.#verify(this.#effect);
  }

  /** Null if `work` has succeeded. Work that the loss of the quorum ends may resolve, as it does at an interrupt. */
  async #outcomeOf(work: Promise<void>, onGivenUp?: () => Promise<void>): Promise<Unverified | null> {
    const failure = await work.then(
      () => null,
      (error: unknown) => ({ error }),
    );
    const loss = this.#lossBehind(failure?.error);
    if (loss === null) return failure && unverifiedBy(failure.error, "no-effect");
    await onGivenUp?.();
    return loss.unverified;
  }

  #lossBehind(error: unknown): LostError | null {
    return error instanceof LostError ? error : lossOfSignal(this.#quorum.signal);
  }

  /** Other faults may be waiting for the members or the locks that this one holds, and the load for those faults. */
  async #undoEarly(): Promise<void> {
    this.#earlyFailures = await this.#undoSteps.run();
  }

  /** Returns the time at which the fault begins, which is now. */
  #announce(): number {
    const atNs = this.#options.nowNs();
    this.#options.onset?.faultBegins(atNs);
    return atNs;
  }

  #recordInjection(kind: FaultKind, effect: ActiveFault, atNs: number): void {
    const { nowNs, record } = this.#options;
    const { members, description, powerLoss = "never" } = effect;
    const consequence = this.#consequenceOf(effect);
    const effects = {
      onlyDelays: kind.onlyDelays === true,
      powerLoss,
      ...(kind.pauses && { pauses: kind.pauses }),
      ...(consequence && { consequence, placedNs: nowNs() }),
    };
    record({ atNs, kind: "fault-injected", fault: this.#fault, members, description, ...effects });
  }

  #consequenceOf({ consequence, members }: ActiveFault): Consequence | undefined {
    if (consequence === undefined || consequence === "everything") return undefined;
    return consequenceOn(this.#options.cluster, consequence, members);
  }

  async #injectNested(planned: Injected, ended: AbortSignal): Promise<void> {
    const nested = await Injection.begin(planned, this.#options, this.#interrupted);
    await delay(planned.durationMs, undefined, { signal: ended }).catch(() => undefined);
    await nested.end(ended);
  }

  /** A verification that finishes after the fault has ended is ignored. */
  async #verify(effect: ActiveFault): Promise<void> {
    const { signal } = this.#ended;
    const seen = await resultOf(
      effect.verify?.(signal) ?? Promise.resolve(effect.verifyAtEnd === undefined ? null : undefined),
    );
    if (!signal.aborted) this.#verified = seen;
  }
}

/** The result of `verify` or `verifyAtEnd`, with the cause of a reason or a rejection. */
function resultOf(verification: Promise<string | null | undefined>): Promise<Unverified | null | undefined> {
  return verification.then(
    (reason) => (typeof reason === "string" ? { cause: "no-effect", reason } : reason),
    (error) => unverifiedBy(error, "no-effect", "its effect could not be verified: "),
  );
}

/** `cause` and `prefix` apply to an error that has no cause of its own. */
function unverifiedBy(error: unknown, cause: Unverified["cause"], prefix = ""): Unverified {
  if (error instanceof UnverifiedError) return error.unverified;
  return { cause, reason: prefix + (error instanceof Error ? error.message : String(error)) };
}
