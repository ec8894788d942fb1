import { parseDurationMs } from "../../base/duration.ts";
import type { Phase, Plan } from "../model/plan.ts";

/** What somebody wants other than a plan says; absent: as it says. */
export interface Scale {
  /** Of the busiest open phase at its busiest; the other open phases change in proportion. */
  readonly ratePerSecond?: number | undefined;
  /** Of all open phases together; each of them, and the faults in it, change in proportion. */
  readonly durationMs?: number | undefined;
  readonly members?: number | undefined;
}

/** Closed phases stay as they are: they show the most that the cluster does. Null: the plan has no open phase to scale. */
export function scaled(plan: Plan, { ratePerSecond, durationMs, members = plan.members }: Scale): Plan | null {
  const open = plan.phases.filter(({ loop }) => loop.kind === "open");
  if (open.length === 0 && (ratePerSecond !== undefined || durationMs !== undefined)) return null;
  const busiest = Math.max(...open.map(({ loop }) => highestRate(loop)));
  const lasts = open.reduce((sum, phase) => sum + phase.durationMs, 0);
  // Multiplied first, so that what is asked for comes out to the last digit.
  const faster = (rate: number): number => (rate * (ratePerSecond ?? busiest)) / busiest;
  const longer = (ms: number): number => Math.round((ms * (durationMs ?? lasts)) / lasts);
  const isOpen = (name: string): boolean => open.some((phase) => phase.name === name);
  return {
    ...plan,
    members,
    phases: plan.phases.map((phase) => {
      const { loop } = phase;
      if (loop.kind === "closed") return phase;
      const to = loop.to === undefined ? {} : { to: faster(loop.to) };
      return {
        ...phase,
        loop: { ...loop, ratePerSecond: faster(loop.ratePerSecond), ...to },
        durationMs: longer(phase.durationMs),
      };
    }),
    faults: plan.faults.map((fault) => {
      if (!isOpen(fault.phase)) return fault;
      const atMs = longer(fault.atMs);
      // By its end, so that one that lasted as long as its phase still does.
      return { ...fault, atMs, durationMs: longer(fault.atMs + fault.durationMs) - atMs };
    }),
  };
}

function highestRate(loop: Phase["loop"]): number {
  return loop.kind === "open" ? Math.max(loop.ratePerSecond, loop.to ?? 0) : 0;
}

/** The scale that `--rate`, `--duration` and `--members`, or a suite's keys of those names, ask for. Undefined if none is set. */
export function scaleOf({
  rate,
  duration,
  members,
}: {
  readonly rate?: number;
  readonly duration?: string;
  readonly members?: number;
}): Scale | undefined {
  if (rate === undefined && duration === undefined && members === undefined) return undefined;
  const durationMs = duration === undefined ? undefined : (parseDurationMs(duration) ?? undefined);
  return { ratePerSecond: rate, durationMs, members };
}
