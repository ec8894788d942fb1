/**
 * Finds single calls that an instance on a strict schedule has left out while a member was disrupted. A restart of a
 * third of a second costs a client only two or three calls, which no count over time tells from chance. Their timing
 * does: the gap is a multiple of the usual period, and the calls go on in step, without making up for it.
 */
import type { Span } from "../../metrics/intervals.ts";

/** The schedule is that of this many gaps between calls, of which three quarters must equal its period. */
const GAPS = 16;
/** The share of a period by which a call may be off its schedule. */
const TOLERANCE = 0.2;
/** A busy host shifts calls by a good part of a shorter period. */
const PERIOD_MIN_NS = 20e6;
/** One delay may happen to last a whole period. */
const SKIPS_MIN = 2;
const SKIPS_MAX = 10_000;

interface Skip extends Span {
  readonly periodNs: number;
  readonly missingCalls: number;
}

interface Gap extends Span {
  readonly periodNs: number;
  /** The start of the last call but one before it. */
  readonly earlierNs: number;
}

interface Call {
  readonly startNs: number;
  readonly member: string;
  /** Null unless it has succeeded. A client may wait for a slow call, and back off after a failed one. */
  latencyNs: number | null;
}

/** Takes the events of one instance in order of time. */
export class SkipFinder {
  readonly #skips: Skip[] = [];
  /** The latest calls, oldest first. */
  #calls: Call[] = [];
  /** The members that have been disrupted at any time since the latest call began. */
  #disrupted = new Set<string>();
  /** The gap before the latest call, until the next call shows whether the schedule goes on. */
  #gap: Gap | null = null;

  get found(): readonly Skip[] {
    return this.#skips.length < SKIPS_MIN ? [] : this.#skips;
  }

  /** `disrupted` are the members that are disrupted now. */
  began(member: string, atNs: number, disrupted: readonly string[]): void {
    const skip = this.#gap && skipIn(this.#gap, atNs);
    if (skip !== null && this.#skips.length < SKIPS_MAX) this.#skips.push(skip);
    this.#gap = this.#disrupted.size > 0 ? this.#gapUntil(atNs) : null;
    if (this.#calls.push({ startNs: atNs, member, latencyNs: null }) > GAPS + 1) this.#calls.shift();
    this.#disrupted = new Set(disrupted);
  }

  succeeded(startNs: number, atNs: number): void {
    const latest = this.#calls.at(-1);
    if (latest?.startNs === startNs) latest.latencyNs = atNs - startNs;
  }

  disrupted(member: string): void {
    this.#disrupted.add(member);
  }

  /** A process that was frozen, or a new one, has another schedule. */
  forgetSchedule(): void {
    this.#calls = [];
    this.#gap = null;
  }

  #gapUntil(endNs: number): Gap | null {
    const [earlier, latest] = this.#calls.slice(GAPS - 1);
    if (!earlier || !latest || latest.latencyNs === null || endNs - latest.startNs < PERIOD_MIN_NS) return null;
    // A client that has used no other member needs time to turn to one.
    if (this.#calls.every(({ member }) => this.#disrupted.has(member))) return null;
    const periodNs = periodOf(this.#calls);
    if (periodNs === null || latest.latencyNs > periodNs / 2) return null;
    return { startNs: latest.startNs, endNs, periodNs, earlierNs: earlier.startNs };
  }
}

/** A busy host only delays calls. So of the two calls on each side of the gap, the more punctual one tells the step. */
function skipIn({ earlierNs, ...gap }: Gap, nextNs: number): Skip | null {
  const { startNs, endNs, periodNs } = gap;
  if (endNs - startNs < 1.5 * periodNs) return null;
  const dueNs = Math.min(startNs, earlierNs + periodNs * Math.max(1, Math.round((startNs - earlierNs) / periodNs)));
  const missingCalls = periodsIn(Math.min(endNs, nextNs - periodNs) - dueNs, periodNs) - 1;
  return missingCalls > 0 ? { ...gap, missingCalls } : null;
}

function periodOf(calls: readonly Call[]): number | null {
  const gapsNs = calls.slice(1).map(({ startNs }, i) => startNs - (calls[i] as Call).startNs);
  const periodNs = gapsNs.toSorted((a, b) => a - b)[GAPS / 2] as number;
  const regular = gapsNs.filter((gapNs) => periodsIn(gapNs, periodNs) === 1).length;
  return periodNs >= PERIOD_MIN_NS && regular >= 0.75 * GAPS ? periodNs : null;
}

/** Zero unless the gap lasts a whole number of periods. */
function periodsIn(gapNs: number, periodNs: number): number {
  const periods = Math.round(gapNs / periodNs);
  return Math.abs(gapNs / periodNs - periods) <= TOLERANCE ? periods : 0;
}
