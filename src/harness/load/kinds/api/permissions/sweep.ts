/** After the last phase, sends every RPC through every member as both callers, so that none is left to chance. */
import { pollUntil } from "../../../../../env/poll.ts";
import { CALLERS, type Caller, type SentKind } from "../../../../model/permissions.ts";
import type { WorkloadContext } from "../../../kind.ts";
import type { Prober, Response } from "./prober.ts";
import { HARMFUL_KINDS, HARMLESS_KINDS } from "./rpcs.ts";

/** A member that gives a request no response for this long gets no further requests. */
const RETRY_TIMEOUT_MS = 10_000;
const RETRY_MS = 50;

type SweepProber = Pick<Prober, "attemptKind">;

export class Sweep {
  /** The members that still respond. */
  readonly #probers: Set<SweepProber>;
  readonly #context: Pick<WorkloadContext, "clock" | "signal">;
  /** The callers for which some member has served or denied each kind. */
  readonly #decided = new Map<SentKind, Set<Caller>>();

  constructor(probers: readonly SweepProber[], context: Pick<WorkloadContext, "clock" | "signal">) {
    this.#probers = new Set(probers);
    this.#context = context;
  }

  /** Resolves with the kinds that no member served or denied for one of the callers. */
  async run(): Promise<readonly SentKind[]> {
    await Promise.all([...this.#probers].map((prober) => this.#sendHarmless(prober)));
    const wasServed = await this.#sendHarmful();
    const due = wasServed ? HARMLESS_KINDS : [...HARMLESS_KINDS, ...HARMFUL_KINDS];
    return due.filter((kind) => this.#decided.get(kind)?.size !== CALLERS.length);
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
        for (const prober of this.#probers) {
          if ((await this.#send(prober, kind, caller)) === "served") return true;
        }
      }
    }
    return false;
  }

  async #send(prober: SweepProber, kind: SentKind, caller: Caller): Promise<Response | null> {
    const { clock, signal } = this.#context;
    if (signal.aborted || !this.#probers.has(prober)) return null;
    const options = { clock, signal, intervalMs: RETRY_MS, timeoutMs: RETRY_TIMEOUT_MS };
    const response = await pollUntil(() => prober.attemptKind(kind, caller), options);
    if (response === null) this.#probers.delete(prober);
    else if (response !== "other") this.#decided.set(kind, new Set(this.#decided.get(kind)).add(caller));
    return response;
  }
}
