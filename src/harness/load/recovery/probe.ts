/**
 * The recovery probe: shows that each shape of request that the load has sent succeeds again through each member, and
 * that the load's keys can be read and written again. It runs after the history has ended, so it can neither hide a
 * lost write nor enter a metric.
 */

import { mostFrequent } from "../../../base/most-frequent.ts";
import type { Login } from "../../../client/login.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { GrpcError } from "../../../grpc/status.ts";
import { RECOVERY_STREAK, type RecoveryFailure, WRITING_SHAPES } from "../../model/account.ts";
import { isBackpressure, isTimeout } from "../../model/etcd-errors.ts";
import type { OperationClass } from "../../model/operations.ts";
import type { FailedRead } from "../account/failed-reads.ts";
import type { ShapeProbes } from "../kind.ts";
import { Link, type LinkOptions } from "../link.ts";
import { lacksSpace } from "../outcomes.ts";
import { Pauses } from "../pause.ts";
import { type AttemptOptions, ProbeAttempt, type ProbedMember, ProbeError } from "./attempt.ts";
import { PROBES, probeExpiry, type RecoveryProbe } from "./probes.ts";
import { firstKeyOf, repeatRead } from "./reads.ts";
import { Throttle, type ThrottleSettings } from "./throttle.ts";

/** The attempts of one probe that run at the same time. `ProbeWatches.create` has this many variants. */
const BATCH = 8;
/** The streaks in progress for each member. With more, each would wait longer for the throttle. */
const STREAKS_PER_MEMBER = 4;
/** The pause after an error. It limits the number of streaks that a failing store can try. */
const RETRY_MS = 100;
const POLL_MS = 10;

/** The last write that the load sent to a key. */
export interface LastWrite {
  readonly key: string;
  readonly shape: OperationClass;
  readonly member: string;
}

/** What the run decides about its probe. */
export interface ProbeSettings extends ThrottleSettings {
  /** The shapes to probe. One that has no probe is left out. */
  readonly shapes: readonly string[];
  /** The reads of the load to repeat. */
  readonly reads: readonly FailedRead[];
  /** The writes of the load to repeat, in this order. */
  readonly writes: readonly LastWrite[];
  /** Whether each shape needs a whole streak. If not, one attempt at a time shows that the store answers it at all. */
  readonly isThorough: boolean;
  /** Whether one batch is a whole streak. Default: false. */
  readonly isBrief?: boolean | undefined;
  /** No streak begins again this long after its first error. One that has begun may finish. */
  readonly timeoutMs: number;
  /** How much longer than `timeoutMs` an expiry may take, because of other leases that expire first. */
  readonly expiryBacklogMs: number;
  /** Whether an error counts as a success, because the plan asks for it. `attempt` got it. */
  readonly tolerates: (error: GrpcError, attempt: ProbeAttempt) => boolean | Promise<boolean>;
}

export interface RecoveryProbeOptions
  extends ProbeSettings,
    Pick<AttemptOptions, "profile" | "lacks" | "clock" | "prefix">,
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
  /** The shapes that passed on every member, or are among the failures. After a failure, others may be left out. */
  readonly shapes: readonly string[];
  readonly failures: readonly RecoveryFailure[];
  /** When the last error that a streak followed ended. Absent if there was none. */
  readonly lastErrorNs?: number;
  /** The revision that has the load's keys as the load left them. Absent if the probe did not write them. */
  readonly finalRevision?: number;
  /** The attempts that were rejected under the NOSPACE alarm, and not retried. Absent if there were none. */
  readonly noSpaceErrors?: number;
}

/** A probe that must succeed `length` times in a row through one member. */
interface Streak {
  readonly probe: RecoveryProbe;
  readonly member: ProbedMember;
  readonly length: number;
  /** The key of the load that it uses. Default: keys of its own. */
  readonly key?: string;
  /** The timeout of its requests. Default: that of the probe. */
  readonly deadlineMs?: number;
  /** Whether its attempts mostly wait, and so do not count as in flight. Default: false. */
  readonly isIdle?: boolean;
}

/** Never rejects because of the store. After an abort, the result says nothing. */
export async function probeRecovery(options: RecoveryProbeOptions): Promise<ProbeResult> {
  const { members, isThorough, isBrief, timeoutMs, expiryBacklogMs, signal } = options;
  const known: Record<string, RecoveryProbe> = { ...PROBES };
  for (const [shape, send] of Object.entries(options.otherProbes))
    known[shape] = async ({ options: { member, name, deadlineMs, pace } }) => {
      await pace();
      const reason = await send(member, `recovery-${name}`, deadlineMs);
      if (reason !== null) throw new ProbeError(shape, reason);
    };
  const shapes = Object.keys(known).filter((shape) => options.shapes.includes(shape));
  const prober = new Prober(
    options,
    WRITING_SHAPES.some((shape) => shapes.includes(shape)),
  );
  const probes = [...new Set(shapes.map((shape) => known[shape] as RecoveryProbe))];
  const thoroughLength = isBrief ? BATCH : RECOVERY_STREAK;
  const onEachMember = (probe: RecoveryProbe, through = members): Streak[] =>
    through.map((member) => ({ probe, member, length: isThorough ? thoroughLength : 2 }));
  const probeRequests = async (): Promise<number | null> => {
    await prober.complete(
      probes.filter((probe) => probe !== PROBES.compaction).flatMap((probe) => onEachMember(probe)),
    );
    await repeatReads(prober, options);
    // Compactions would take away the revisions that the probes above read and watch.
    if (shapes.includes("compaction"))
      await asOperator(options, (through) => prober.complete(onEachMember(PROBES.compaction, through)));
    return await repeatWrites(prober, options);
  };
  const expiry: RecoveryProbe = (attempt) => probeExpiry(attempt, timeoutMs + expiryBacklogMs, signal);
  const expiring = isThorough && shapes.includes("lease-grant") ? members : [];
  // The wait for an expiry takes longest, so it starts first and everything else happens meanwhile.
  const [, finalRevision] = await Promise.all([
    prober.complete(expiring.map((member) => ({ probe: expiry, member, length: 1, isIdle: true }))),
    probeRequests(),
  ]);
  const { failures, lastErrorNs, noSpaceErrors } = prober;
  const isDecided = (shape: string): boolean =>
    !prober.unproven.has(known[shape] as RecoveryProbe) || failures.some((failure) => failure.shape === shape);
  return {
    shapes: shapes.filter(isDecided),
    failures,
    ...(lastErrorNs === null ? {} : { lastErrorNs }),
    ...(finalRevision === null ? {} : { finalRevision }),
    ...(noSpaceErrors === 0 ? {} : { noSpaceErrors }),
  };
}

/**
 * A read may have failed only because it is too large for the plan's deadline, or for the store to serve many at once.
 * So each is sent alone, and may take the whole time limit, or its own deadline if that is longer.
 */
async function repeatReads(prober: Prober, options: RecoveryProbeOptions): Promise<void> {
  for (const read of options.reads) {
    const deadlineMs = Math.max(options.deadlineMs, options.timeoutMs, read.deadlineMs ?? 0);
    const member = options.members.find(({ name }) => name === read.member) ?? options.members[0];
    if (member === undefined) return;
    const probe: RecoveryProbe = (attempt) => untilAborted(repeatRead(attempt, read), options.signal);
    await prober.complete([{ probe, member, length: 1, key: firstKeyOf(read.request), deadlineMs }]);
  }
}

/** An interrupt does not wait for a long deadline. Closing the connection ends the request. */
function untilAborted(request: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): void => resolve();
    signal.addEventListener("abort", stop);
    void request.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop));
  });
}

/**
 * Writes keys of the load again, and resolves with the revision before that, or with null if it wrote none. No
 * compaction may follow, because the state at that revision is the evidence if a check fails.
 */
async function repeatWrites(prober: Prober, { writes, members }: RecoveryProbeOptions): Promise<number | null> {
  const [first] = members;
  if (first === undefined || writes.length === 0) return null;
  let revision: number | null = null;
  const readRevision: RecoveryProbe = async (attempt) => {
    revision = await attempt.revision();
  };
  await prober.complete([{ probe: readRevision, member: first, length: 1 }]);
  await prober.complete(
    writes.map(({ key, shape, member }) => ({
      probe: PROBES[shape],
      member: members.find(({ name }) => name === member) ?? first,
      length: 1,
      key,
    })),
  );
  return revision;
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
  /** The probes that failed or were left out on their own keys, on any member. */
  readonly unproven: Set<RecoveryProbe> = new Set();
  lastErrorNs: number | null = null;
  noSpaceErrors = 0;
  readonly #options: RecoveryProbeOptions;
  readonly #mayWrite: boolean;
  readonly #pauses: Pauses;
  readonly #throttle: Throttle;
  #lanes = 0;

  constructor(options: RecoveryProbeOptions, mayWrite: boolean) {
    this.#options = options;
    this.#mayWrite = mayWrite;
    this.#pauses = new Pauses(options.clock, options.signal);
    this.#throttle = new Throttle(options, options.clock, this.#pauses);
  }

  /** Runs the streaks in order, a few at a time. After a failure it starts no more, since each could take as long. */
  async complete(streaks: readonly Streak[]): Promise<void> {
    const remaining = streaks.values();
    const work = async (): Promise<void> => {
      for (const streak of remaining) {
        const hasPassed = this.failures.length === 0 && (await this.#untilStreak(streak));
        if (!hasPassed && streak.key === undefined) this.unproven.add(streak.probe);
      }
    };
    await Promise.all(Array.from({ length: STREAKS_PER_MEMBER * this.#options.members.length }, work));
  }

  /** Repeats the probe until the streak is complete. Resolves with false if the time since its first error runs out. */
  async #untilStreak(streak: Streak): Promise<boolean> {
    const { clock, timeoutMs, nowNs, isThorough } = this.#options;
    const { member, length, key } = streak;
    const errors: ProbeError[] = [];
    let untilMs: number | null = null;
    let lane = this.#lanes++;
    let successes = 0;
    let inARow = 0;
    while (inARow < length && !this.#pauses.over) {
      // A retry is a single attempt, or a shape that gets no response would fill the throttle.
      const isRetry: boolean = untilMs !== null && inARow === 0;
      const width = isThorough && !isRetry ? Math.min(BATCH, length - inARow) : 1;
      const variants = Array.from({ length: width }, (_, i) => (inARow + i) % BATCH);
      const results = await this.#runBatch(streak, lane, variants);
      const error = results.find((result) => result !== null);
      successes += results.filter((result) => result === null).length;
      inARow = error === undefined ? inARow + width : 0;
      if (error === undefined) continue;
      errors.push(error);
      untilMs ??= clock.monotonicMs() + timeoutMs;
      if (clock.monotonicMs() >= untilMs) {
        const reasons = errors.filter(({ shape }) => shape === error.shape).map(({ message }) => message);
        this.#failed({
          shape: error.shape,
          member: member.name,
          reason: error.message,
          frequentReason: mostFrequent(reasons) ?? error.message,
          successes,
          ...(key && { key }),
        });
        return false;
      }
      this.lastErrorNs = nowNs();
      // New keys, because a failed attempt may still hold a lock on its own.
      lane = this.#lanes++;
      await this.#pauses.wait(RETRY_MS);
    }
    return true;
  }

  /**
   * Makes one attempt for each variant, and resolves with the error of each, or null for a success. Those that the
   * throttle admits only after an error are left out.
   */
  async #runBatch(streak: Streak, lane: number, variants: readonly number[]): Promise<(ProbeError | null)[]> {
    const { probe, member, key, isIdle, deadlineMs = this.#options.deadlineMs } = streak;
    const options = {
      ...this.#options,
      member,
      key,
      deadlineMs,
      mayWrite: this.#mayWrite,
      pace: () => this.#throttle.pace(),
    };
    const results: (ProbeError | null)[] = [];
    const attempt = async (variant: number): Promise<void> => {
      if (results.some((result) => result !== null) || this.#pauses.over) return;
      const error = await this.#errorOf(probe, new ProbeAttempt({ ...options, name: `${lane}-${variant}`, variant }));
      if (error !== null && (isTimeout(error.message) || isBackpressure(error.message))) this.#throttle.backOff();
      results.push(error);
    };
    await Promise.all(
      variants.map((variant) => (isIdle ? attempt(variant) : this.#throttle.run(() => attempt(variant)))),
    );
    return results;
  }

  async #errorOf(probe: RecoveryProbe, attempt: ProbeAttempt): Promise<ProbeError | null> {
    try {
      await probe(attempt);
      return null;
    } catch (error) {
      if (!(error instanceof ProbeError)) throw error;
      if (error.status === null || !(await this.#options.tolerates(error.status, attempt))) return error;
      if (lacksSpace(error.status)) this.noSpaceErrors++;
      return null;
    }
  }

  #failed(failure: RecoveryFailure): void {
    if (!this.failures.some(({ shape, member }) => shape === failure.shape && member === failure.member))
      this.failures.push(failure);
  }
}
