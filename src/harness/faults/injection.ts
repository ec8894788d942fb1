import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import { namedPrng } from "../../base/named-prng.ts";
import type { FaultMetric, RunEvent } from "../model/events.ts";
import type { PlannedFault } from "../model/plan.ts";
import { Consequences, type Witness } from "./consequences.ts";
import type { ActiveFault, FaultContext, FaultKind } from "./fault.ts";
import { UndoList } from "./undo.ts";

export interface InjectionOptions extends Pick<FaultContext, "cluster" | "toxiproxy" | "putLarge">, Witness {
  readonly kinds: readonly FaultKind[];
  /** Absent if no history is recorded. */
  readonly recordCustom?: FaultContext["record"];
  /** Of the run: each fault draws from it by its own name. */
  readonly seed: number;
  readonly record: (event: RunEvent) => void;
}

/** When is its injector's matter. */
type Injected = Pick<PlannedFault, "name" | "fault" | "durationMs">;

/** How one planned fault went. */
export interface FaultResult {
  readonly fault: string;
  /** Empty when it was not injected. */
  readonly members: readonly string[];
  /** Null: its effect was seen. Otherwise why nothing should be concluded from the run having withstood it. */
  readonly unproven: string | null;
  readonly healed: boolean;
}

/** One fault at work, from `begin` to `end`. Neither rejects: what went wrong is written down and told in the result. */
export class Injection {
  readonly #options: InjectionOptions;
  readonly #fault: string;
  readonly #interrupted: AbortSignal;
  readonly #done = new UndoList();
  readonly #figures = new Map<string, FaultMetric>();
  readonly #ended = new AbortController();
  #effect: ActiveFault | null = null;
  #consequences: Consequences | null = null;
  #inner: Injection | null = null;
  /** What was seen of its effect: null, that it took; undefined, nothing yet. */
  #seen: string | null | undefined = undefined;
  /** Why a step of what it goes on doing went wrong, or null. */
  #going: Promise<string | null> = Promise.resolve(null);

  private constructor(options: InjectionOptions, fault: string, interrupted: AbortSignal) {
    this.#options = options;
    this.#fault = fault;
    this.#interrupted = interrupted;
  }

  /** Resolves when it is in place; its effect is looked at from then on. `interrupted`: nothing is owed any more but to heal it. */
  static async begin(planned: Injected, options: InjectionOptions, interrupted: AbortSignal): Promise<Injection> {
    const injection = new Injection(options, planned.name, interrupted);
    await injection.#inject(planned);
    return injection;
  }

  /** Of the run's events, those that others write down. */
  happened(event: RunEvent): void {
    this.#consequences?.happened(event);
    this.#inner?.happened(event);
  }

  /** Heals it, and waits until its consequences are known, no longer than the load lasts. */
  async end(loadOver: AbortSignal): Promise<FaultResult> {
    const { nowNs, record } = this.#options;
    const fault = this.#fault;
    this.#ended.abort();
    const unproven = (await this.#going) ?? (await this.#whyUnproven());
    const cut = this.#interrupted.aborted;
    if (unproven !== null && !cut) record({ atNs: nowNs(), kind: "fault-unproven", fault, reason: unproven });
    const failures = await this.#done.run();
    for (const failure of failures)
      record({ atNs: nowNs(), kind: "note", text: `${fault}: could not be healed: ${failure}` });
    const healed = failures.length === 0;
    if (healed && this.#effect !== null) {
      record({ atNs: nowNs(), kind: "fault-healed", fault });
      if (!cut) await this.#effect.afterHeal?.();
    }
    const consequences = (await this.#consequences?.end(loadOver)) ?? [];
    const figures = [...this.#figures.values(), ...consequences];
    if (figures.length > 0) record({ atNs: nowNs(), kind: "fault-measured", fault, figures });
    return { fault, members: this.#effect?.members ?? [], unproven, healed };
  }

  /** Null: its effect is proven. */
  async #whyUnproven(): Promise<string | null> {
    const seen = this.#seen;
    if (this.#effect === null || this.#interrupted.aborted) return seen ?? null;
    const lasted = await (this.#effect.verifyAtEnd?.() ?? Promise.resolve(undefined)).catch(unseen);
    if (typeof seen === "string") return seen;
    if (lasted !== undefined) return lasted;
    if (seen === null) return null;
    const isLooked = this.#effect.verify !== undefined;
    return isLooked ? "it ended before its effect could be seen" : "this proxy does not say what it held back";
  }

  async #inject({ fault, durationMs }: Injected): Promise<void> {
    const kind = this.#options.kinds.find(({ name }) => name === fault.kind);
    assert(kind !== undefined, "a plan asks for faults of the catalogue", { fault });
    const { cluster, toxiproxy, putLarge, seed, nowNs, record } = this.#options;
    const name = this.#fault;
    let atNs: number | null = null;
    try {
      this.#effect = await kind.inject(fault, {
        name,
        durationMs,
        cluster,
        toxiproxy,
        putLarge,
        interrupted: this.#interrupted,
        record: this.#options.recordCustom ?? (() => undefined),
        prng: namedPrng(seed, name),
        undo: (step) => {
          // What came before its first step changed nothing.
          atNs ??= nowNs();
          this.#consequences ??= new Consequences(this.#options);
          this.#done.add(step);
        },
        metric: (figure) => this.#figures.set(figure.name, figure),
        injectNested: (planned, ended) => this.#also(planned, ended),
        log: (text) => record({ atNs: nowNs(), kind: "note", text }),
        recordRefusal: (member, reason) =>
          record({
            atNs: nowNs(),
            kind: "member-refused",
            member,
            fault: name,
            ...(reason === null ? {} : { reason }),
          }),
        recordDivergence: (members, text) =>
          record({ atNs: nowNs(), kind: "observed", check: "hashes", members, text }),
        recordRoundTrips: (when, membersNs) =>
          record({ atNs: nowNs(), kind: "round-trips", fault: name, when, membersNs }),
      });
    } catch (error) {
      this.#seen = `it could not be injected: ${message(error)}`;
      return;
    }
    const { members, description } = this.#effect;
    record({ atNs: atNs ?? nowNs(), kind: "fault-injected", fault: name, members, description });
    const { signal } = this.#ended;
    this.#going = this.#effect.sustain?.(signal).then(() => null, message) ?? this.#going;
    void this.#prove(this.#effect);
  }

  async #also(planned: Injected, ended: AbortSignal): Promise<void> {
    const inner = await Injection.begin(planned, this.#options, this.#interrupted);
    this.#inner = inner;
    await delay(planned.durationMs, undefined, { signal: ended }).catch(() => undefined);
    await inner.end(ended);
    this.#inner = null;
  }

  /** A look that takes longer than the fault proves nothing. */
  async #prove(effect: ActiveFault): Promise<void> {
    const { signal } = this.#ended;
    const seen = await (
      effect.verify?.(signal) ?? Promise.resolve(effect.verifyAtEnd === undefined ? null : undefined)
    ).catch(unseen);
    if (!signal.aborted) this.#seen = seen;
  }
}

function unseen(error: unknown): string {
  return `its effect could not be looked at: ${message(error)}`;
}

function message(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
