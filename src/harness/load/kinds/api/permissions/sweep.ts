/** After the last phase, sends every RPC through every member as both callers, so that none is left to chance. */
import { pollUntil } from "../../../../../env/poll.ts";
import { CALLERS, type Caller, type SentKind } from "../../../../model/permissions.ts";
import type { WorkloadContext } from "../../../kind.ts";
import type { Prober, Response } from "./prober.ts";
import { HARMFUL_KINDS, HARMLESS_KINDS } from "./rpcs.ts";

const RETRY_TIMEOUT_MS = 10_000;
/** A member that leaves this many requests unanswered gets no more. One RPC that hangs accounts for two. */
const UNANSWERED_MAX = 3;
const RETRY_MS = 50;

type SweepProber = Pick<Prober, "attemptKind">;

interface SweepResult {
  /** The kinds that no member served or denied for one of the callers. */
  readonly untested: readonly SentKind[];
  /** Those of them that no member refused either, as it does a call that it lacks. */
  readonly unanswered: readonly SentKind[];
}

export class Sweep {
  /** Each member, and how many requests it has left unanswered. */
  readonly #probers: Map<SweepProber, number>;
  readonly #context: Pick<WorkloadContext, "clock" | "signal">;
  /** The callers for which some member has served or denied each kind. */
  readonly #decided = new Map<SentKind, Set<Caller>>();
  /** The same for any response. */
  readonly #answered = new Map<SentKind, Set<Caller>>();

  constructor(probers: readonly SweepProber[], context: Pick<WorkloadContext, "clock" | "signal">) {
    this.#probers = new Map(probers.map((prober) => [prober, 0]));
    this.#context = context;
  }

  async run(): Promise<SweepResult> {
    await Promise.all([...this.#probers.keys()].map((prober) => this.#sendHarmless(prober)));
    const wasServed = await this.#sendHarmful();
    const due = wasServed ? HARMLESS_KINDS : [...HARMLESS_KINDS, ...HARMFUL_KINDS];
    const missingIn = (callers: ReadonlyMap<SentKind, ReadonlySet<Caller>>): readonly SentKind[] =>
      due.filter((kind) => callers.get(kind)?.size !== CALLERS.length);
    return { untested: missingIn(this.#decided), unanswered: missingIn(this.#answered) };
  }

  async #sendHarmless(prober: SweepProber): Promise<void> {
    for (const kind of HARMLESS_KINDS) {
      for (const caller of CALLERS) await this.#send(prober, kind, caller);
    }
  }

  /** Stops and returns true at the first request that is served, since it may have changed the callers' rights. */
  async #sendHarmful(): Promise<boolean> {
    for (const kind of HARMFUL_KINDS) {
      for (const caller of CALLERS) {
        for (const prober of this.#probers.keys()) {
          if ((await this.#send(prober, kind, caller)) === "served") return true;
        }
      }
    }
    return false;
  }

  async #send(prober: SweepProber, kind: SentKind, caller: Caller): Promise<Response | null> {
    const { clock, signal } = this.#context;
    const unanswered = this.#probers.get(prober) ?? 0;
    if (signal.aborted || unanswered >= UNANSWERED_MAX) return null;
    const options = { clock, signal, intervalMs: RETRY_MS, timeoutMs: RETRY_TIMEOUT_MS };
    const response = await pollUntil(() => prober.attemptKind(kind, caller), options);
    if (response === null) {
      this.#probers.set(prober, unanswered + 1);
      return null;
    }
    this.#answered.set(kind, new Set(this.#answered.get(kind)).add(caller));
    if (response !== "other") this.#decided.set(kind, new Set(this.#decided.get(kind)).add(caller));
    return response;
  }
}
