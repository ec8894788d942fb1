/**
 * The recovery probe: shows that each shape of request that the load has sent succeeds again through each member. It
 * runs after the history has ended and on keys of its own, so it can neither hide a lost write nor enter a metric.
 */

import type { Login } from "../../../client/login.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { GrpcError } from "../../../grpc/status.ts";
import { RECOVERY_STREAK, type RecoveryFailure } from "../../model/account.ts";
import { isTimeout } from "../../model/history.ts";
import type { ShapeProbes } from "../kind.ts";
import { Link, type LinkOptions } from "../link.ts";
import { Pauses } from "../pause.ts";
import { type AttemptOptions, ProbeAttempt, type ProbedMember, ProbeError } from "./attempt.ts";
import { PROBES, probeExpiry, type RecoveryProbe, WRITING_SHAPES } from "./probes.ts";

/** The attempts of one probe that run at the same time. `ProbeWatches.create` has this many variants. */
const BATCH = 8;
/** The pause after an error. It limits the number of streaks that a failing store can try. */
const RETRY_MS = 100;
const POLL_MS = 10;

/** What the run decides about its probe. */
export interface ProbeSettings extends Pick<AttemptOptions, "deadlineMs"> {
  /** The shapes to probe. One that has no probe is left out. */
  readonly shapes: readonly string[];
  /** Whether each shape needs a whole streak. If not, one attempt at a time shows that the store answers it at all. */
  readonly isThorough: boolean;
  /** Whether one batch is a whole streak. Default: false. */
  readonly isBrief?: boolean | undefined;
  /** No streak begins after this long. One that has begun may finish. */
  readonly timeoutMs: number;
  /** How much longer than `timeoutMs` an expiry may take, because of other leases that expire first. */
  readonly expiryBacklogMs: number;
  /** Whether an error counts as a success, because the plan asks for it. `attempt` got it. */
  readonly tolerates: (error: GrpcError, attempt: ProbeAttempt) => boolean | Promise<boolean>;
}

export interface RecoveryProbeOptions
  extends ProbeSettings,
    Pick<AttemptOptions, "profile" | "clock" | "prefix">,
    Pick<LinkOptions, "network" | "prng"> {
  readonly members: readonly ProbedMember[];
  /** The login of root, if authentication is on. */
  readonly operator?: Login | undefined;
  /** The probes of shapes that are not gRPC requests. */
  readonly otherProbes: ShapeProbes;
  readonly nowNs: () => number;
  readonly signal: AbortSignal;
}

export interface ProbeResult {
  /** The shapes that were probed. */
  readonly shapes: readonly string[];
  readonly failures: readonly RecoveryFailure[];
  /** When the last error that a streak followed ended. Absent if there was none. */
  readonly lastErrorNs?: number;
}

/** Never rejects because of the store. After an abort, the result says nothing. */
export async function probeRecovery(options: RecoveryProbeOptions): Promise<ProbeResult> {
  const { members, isThorough, isBrief, timeoutMs, expiryBacklogMs, signal } = options;
  const known: Record<string, RecoveryProbe> = { ...PROBES };
  for (const [shape, send] of Object.entries(options.otherProbes))
    known[shape] = async ({ options: { member, name, deadlineMs } }) => {
      const reason = await send(member, `recovery-${name}`, deadlineMs);
      if (reason !== null) throw new ProbeError(shape, reason);
    };
  const shapes = Object.keys(known).filter((shape) => options.shapes.includes(shape));
  const prober = new Prober(
    options,
    WRITING_SHAPES.some((shape) => shapes.includes(shape)),
  );
  const probes = [...new Set(shapes.map((shape) => known[shape] as RecoveryProbe))];
  const streak = isThorough
    ? { batches: isBrief ? 1 : RECOVERY_STREAK / BATCH, width: BATCH }
    : { batches: 2, width: 1 };
  const onEachMember = (probe: RecoveryProbe, length = streak, through = members): Promise<void>[] =>
    through.map((member) => prober.untilStreak(probe, member, length));
  const expiry: RecoveryProbe = (attempt) => probeExpiry(attempt, timeoutMs + expiryBacklogMs, signal);
  await Promise.all([
    ...probes.filter((probe) => probe !== PROBES.compaction).flatMap((probe) => onEachMember(probe)),
    ...(isThorough && shapes.includes("lease-grant") ? onEachMember(expiry, { batches: 1, width: 1 }) : []),
  ]);
  // Compactions come last, because they would take away the revisions that other probes read and watch.
  if (prober.failures.length === 0 && shapes.includes("compaction"))
    await asOperator(options, (through) => Promise.all(onEachMember(PROBES.compaction, streak, through)));
  const { failures, lastErrorNs } = prober;
  return { shapes, failures, ...(lastErrorNs === null ? {} : { lastErrorNs }) };
}

/** Runs `use` with connections that have the root role, which compactions need. */
async function asOperator(
  { members, operator: login, network, clock, prng, deadlineMs }: RecoveryProbeOptions,
  use: (members: readonly ProbedMember[]) => Promise<unknown>,
): Promise<unknown> {
  if (login === undefined) return await use(members);
  const own = members.map((member) => ({ ...member, link: new Link({ ...member, network, clock, prng, login }) }));
  try {
    const isConnected = (): boolean => own.every(({ link }) => link.connection !== null);
    await pollUntil(isConnected, { clock, intervalMs: POLL_MS, timeoutMs: deadlineMs });
    return await use(own);
  } finally {
    for (const { link } of own) link.close();
  }
}

class Prober {
  /** At most one for each shape and member. */
  readonly failures: RecoveryFailure[] = [];
  lastErrorNs: number | null = null;
  readonly #options: RecoveryProbeOptions;
  readonly #mayWrite: boolean;
  readonly #pauses: Pauses;
  #lanes = 0;
  /** The batches in flight of the probes that have had a timeout. */
  #slowBatches = 0;

  constructor(options: RecoveryProbeOptions, mayWrite: boolean) {
    this.#options = options;
    this.#mayWrite = mayWrite;
    this.#pauses = new Pauses(options.clock, options.signal);
  }

  /**
   * Repeats the probe until `batches` batches of `width` attempts have succeeded in a row, or the time is up. After a
   * timeout it takes turns with the other such probes, or their retries could keep a slow store overloaded.
   */
  async untilStreak(
    probe: RecoveryProbe,
    member: ProbedMember,
    { batches, width }: { readonly batches: number; readonly width: number },
  ): Promise<void> {
    const { clock, timeoutMs, nowNs } = this.#options;
    const untilMs = clock.monotonicMs() + timeoutMs;
    let lane = this.#lanes++;
    let isSlow = false;
    for (let left = batches; left > 0 && !this.#pauses.over; left--) {
      while (isSlow && this.#slowBatches > 0 && clock.monotonicMs() < untilMs && !this.#pauses.over)
        await this.#pauses.wait(POLL_MS);
      if (isSlow) this.#slowBatches++;
      const attempts = Array.from({ length: width }, (_, variant) => {
        const options = { ...this.#options, member, mayWrite: this.#mayWrite, name: `${lane}-${variant}`, variant };
        return this.#errorOf(probe, new ProbeAttempt(options));
      });
      const error = (await Promise.all(attempts)).find((one) => one !== null);
      if (isSlow) this.#slowBatches--;
      if (error === undefined) continue;
      isSlow ||= isTimeout(error.message);
      if (clock.monotonicMs() >= untilMs)
        return this.#failed({ shape: error.shape, member: member.name, reason: error.message });
      this.lastErrorNs = nowNs();
      left = batches + 1;
      // New keys, because a failed attempt may still hold a lock on its own.
      lane = this.#lanes++;
      await this.#pauses.wait(RETRY_MS);
    }
  }

  async #errorOf(probe: RecoveryProbe, attempt: ProbeAttempt): Promise<ProbeError | null> {
    try {
      await probe(attempt);
      return null;
    } catch (error) {
      if (!(error instanceof ProbeError)) throw error;
      return error.status !== null && (await this.#options.tolerates(error.status, attempt)) ? null : error;
    }
  }

  #failed(failure: RecoveryFailure): void {
    if (!this.failures.some(({ shape, member }) => shape === failure.shape && member === failure.member))
      this.failures.push(failure);
  }
}
