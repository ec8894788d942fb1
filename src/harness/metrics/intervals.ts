import type { RunEvent } from "../model/events.ts";
import type { Phase } from "../model/plan.ts";

/** [startNs, endNs) of the run. */
export interface Span {
  readonly startNs: number;
  readonly endNs: number;
}

export interface TimedPhase extends Span {
  readonly phase: Phase;
}

/** A time of a phase in which nothing began and nothing was healed: the load and the faults were the same all along. */
export interface Stretch extends Span {
  readonly phase: Phase;
  /**
   * What figures of this time are named by: the phase until its first fault; then the faults that last, joined by "+"; "after-" and the
   * fault healed last while none lasts. A time that comes back, with the same faults, has the same name.
   */
  readonly name: string;
  /** Those that last, in the order of their injections. */
  readonly faults: readonly string[];
}

/** When each phase ran, by the run's events. A phase that was interrupted ends where the run does. */
export function timedPhases(phases: readonly Phase[], events: readonly RunEvent[], runNs: number): TimedPhase[] {
  return phases.flatMap((phase) => {
    const started = events.find((event) => event.kind === "phase-started" && event.phase === phase.name);
    if (started === undefined) return [];
    const ended = events.find((event) => event.kind === "phase-ended" && event.phase === phase.name);
    return [{ phase, startNs: started.atNs, endNs: ended?.atNs ?? runNs }];
  });
}

/** The stretches that a run has figures of. */
export function measuredStretches(
  phases: readonly Phase[],
  events: readonly RunEvent[],
  runNs: number,
): readonly Stretch[] {
  const measured = timedPhases(phases, events, runNs).filter(({ phase }) => phase.measured);
  return cutIntoStretches(measured, events);
}

/** How much of the span lies between phases, when nobody asks for anything. `phases` are in the order of their times. */
export function idleNs(phases: readonly Span[], { startNs, endNs }: Span): number {
  return phases.slice(1).reduce((sum, next, i) => {
    const previous = phases[i] as Span;
    return sum + Math.max(0, Math.min(endNs, next.startNs) - Math.max(startNs, previous.endNs));
  }, 0);
}

/** Cuts phases at every injection and every heal. `phases` and `events` are in the order of their times. */
export function cutIntoStretches(phases: readonly TimedPhase[], events: readonly RunEvent[]): readonly Stretch[] {
  const names = namesOf(phases, events);
  const faults = new Set<string>();
  const stretches: Stretch[] = [];
  let next = 0;
  for (const { phase, startNs, endNs } of phases) {
    let name = names.get(phase.name) as string;
    let fromNs = startNs;
    const close = (untilNs: number): void => {
      if (untilNs > fromNs) {
        const lasting = [...faults];
        stretches.push({ phase, name: lasting.join("+") || name, faults: lasting, startNs: fromNs, endNs: untilNs });
      }
      fromNs = Math.max(fromNs, untilNs);
    };
    for (; next < events.length && (events[next] as RunEvent).atNs < endNs; next++) {
      const event = events[next] as RunEvent;
      if (event.kind !== "fault-injected" && event.kind !== "fault-healed") continue;
      close(event.atNs);
      if (event.kind === "fault-injected") faults.add(event.fault);
      else if (faults.delete(event.fault) && event.atNs > startNs) name = `after-${event.fault}`;
    }
    close(endNs);
  }
  return stretches;
}

/** What a phase's figures are named by: its name in lower case with dashes, with a number where something else has that name. */
function namesOf(phases: readonly TimedPhase[], events: readonly RunEvent[]): ReadonlyMap<string, string> {
  const taken = new Set(["run", ...events.flatMap((event) => (event.kind === "fault-injected" ? [event.fault] : []))]);
  return new Map(
    phases.map(({ phase }) => {
      const plain = slugOf(phase.name);
      let name = plain;
      for (let i = 2; taken.has(name); i++) name = `${plain}-${i}`;
      taken.add(name);
      return [phase.name, name];
    }),
  );
}

/** Letters of every script stay: names are people's. */
export function slugOf(name: string): string {
  const words = name.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
  return words.join("-") || "phase";
}
