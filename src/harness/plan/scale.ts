/** Scales a plan's rate, duration, cluster size and load workers. */
import { parseDurationMs } from "../../base/duration.ts";
import type { Plan } from "../model/plan.ts";

/** Overrides of a plan's size. An absent field keeps the plan's value. */
export interface PlanScale {
  /** The peak rate of the busiest open-loop phase. The other open-loop phases scale in proportion. */
  readonly ratePerSecond?: number | undefined;
  /** The total duration of the open-loop phases. Each of them, and the times of its faults, scale in proportion. */
  readonly durationMs?: number | undefined;
  readonly members?: number | undefined;
  /** The plan's `clients.workers`. */
  readonly workers?: number | undefined;
}

/**
 * Returns the plan with its rates, durations and cluster size scaled. Closed-loop phases measure maximum throughput and
 * are not scaled. Returns null if a rate or duration is given and the plan has no open-loop phase.
 */
export function scaled(
  plan: Plan,
  { ratePerSecond, durationMs, members = plan.members, workers }: PlanScale,
): Plan | null {
  const open = plan.phases.filter(({ loop }) => loop.kind === "open");
  if (open.length === 0 && (ratePerSecond !== undefined || durationMs !== undefined)) return null;
  const busiest = peakRate(plan);
  const totalMs = openDurationMs(plan);
  // Multiply before dividing, so that the requested value comes out exactly.
  const scaleRate = (rate: number): number => rate && (rate * (ratePerSecond ?? busiest)) / busiest;
  const scaleTime = (ms: number): number => Math.round((ms * (durationMs ?? totalMs)) / totalMs);
  const isOpen = (name: string): boolean => open.some((phase) => phase.name === name);
  return {
    ...plan,
    members,
    clients: workers === undefined ? plan.clients : { ...plan.clients, workers },
    phases: plan.phases.map((phase) => {
      const { loop } = phase;
      if (loop.kind === "closed") return phase;
      const to = loop.to === undefined ? {} : { to: scaleRate(loop.to) };
      return {
        ...phase,
        loop: { ...loop, ratePerSecond: scaleRate(loop.ratePerSecond), ...to },
        durationMs: scaleTime(phase.durationMs),
      };
    }),
    faults: plan.faults.map((fault) => {
      // A fault that repeats keeps its rhythm, and occurs more or less often.
      if (!isOpen(fault.phase) || fault.everyMs !== undefined) return fault;
      const atMs = scaleTime(fault.atMs);
      // Scale the end time rather than the duration, so that a phase-long fault stays phase-long despite rounding.
      return { ...fault, atMs, durationMs: scaleTime(fault.atMs + fault.durationMs) - atMs };
    }),
  };
}

/**
 * The scale that `--rate`, `--duration`, `--members` and `--workers`, or a suite's keys of those names, ask for.
 * Undefined if none is set.
 */
export function scaleOf({
  rate,
  duration,
  members,
  workers,
}: {
  readonly rate?: number;
  readonly duration?: string;
  readonly members?: number;
  readonly workers?: number;
}): PlanScale | undefined {
  if ((rate ?? duration ?? members ?? workers) === undefined) return undefined;
  const durationMs = duration === undefined ? undefined : (parseDurationMs(duration) ?? undefined);
  return { ratePerSecond: rate, durationMs, members, workers };
}

/** The highest rate of any open-loop phase, per second; 0 if there is none. */
export function peakRate({ phases }: Plan): number {
  return Math.max(0, ...phases.flatMap(({ loop }) => (loop.kind === "open" ? [loop.ratePerSecond, loop.to ?? 0] : [])));
}

/** The total duration of the open-loop phases, which `--duration` sets. */
export function openDurationMs({ phases }: Plan): number {
  return phases.reduce((sum, { loop, durationMs }) => sum + (loop.kind === "open" ? durationMs : 0), 0);
}
