import { type Place, placesOf, READ_MODES, type ReadMode, type Setting } from "./options.ts";

const WARM_UP_MS = 1500;
/** Each read mode alone, as much as there is. */
const MOST_MS = 1000;
/** For a p99 of each read mode: 1,000 samples, and some more because chance decides which operation comes next. */
const STEADY_MS = 2500;
/** After this a read is not answered any more. */
export const DEADLINE_MS = 1000;
/** An election takes up to two seconds; then there is something that the one cut off does not know. */
const CUT_MS = 3500;
/** The clients that are asked are chosen as the phase begins, while there is still a leader; and a delay is seen to be there. */
const CUT_AFTER_MS = 800;
/** The member that was cut off learns what it has missed. */
const HEALED_MS = 1000;
/** Beside the phases: launching, settling, judging and writing. */
const AROUND_RUN_MS = 10_000;
/** Around a phase with a delay, which is looked at before, during and after. */
const AROUND_DELAY_MS = 1100;

/** As a plan's file has it. */
export type PlanWords = Readonly<Record<string, unknown>>;

/** The phase of a place at a steady rate of both modes; with a mode, the one in which nothing else is read. */
export function phaseName({ delayMs, asked, cut }: Place, mode: ReadMode | null): string {
  const what = mode ?? (cut ? "leader cut off" : "steady");
  return `${delayMs} ms, ${asked}, ${what}`;
}

/** The name of the fault that cuts the leader off in such a phase. */
export function cutName(place: Place): string {
  return `cut-${place.delayMs}-${place.asked}`;
}

/** What is measured on one cluster, for the reader of plans. */
export function planOf(setting: Setting): PlanWords {
  const places = placesOf(setting);
  const phases = places.flatMap((place) => phasesOf(place, setting.pace));
  const mix = { put: 2, "get-serializable": 1, "get-linearizable": 1 };
  const warmUp = { name: "warm-up", closed: { concurrency: 60 }, duration: `${WARM_UP_MS}ms`, mix };
  return {
    name: "read-modes",
    description: "Serializable against linearizable reads, through the leader and through followers.",
    target: setting.target,
    members: setting.members,
    keys: { prefix: "read-modes/", count: 512, valueBytes: 256 },
    clients: { connectionsPerMember: 2, deadline: `${DEADLINE_MS}ms`, watchersPerMember: 0 },
    phases: [{ ...warmUp, measured: false }, ...phases.map(({ words }) => words)],
    faults: [...phases.flatMap(({ name, delayMs }) => delays(name, delayMs)), ...places.flatMap(cuts(setting.pace))],
    checks: ["linearizable", "serializable", "converged"],
  };
}

/** How long a run of it takes, about. */
export function expectedMs(setting: Setting): number {
  const phases = placesOf(setting).flatMap((place) => phasesOf(place, setting.pace));
  const distant = phases.filter(({ delayMs }) => delayMs > 0).length;
  return AROUND_RUN_MS + WARM_UP_MS + AROUND_DELAY_MS * distant + phases.reduce((sum, { ms }) => sum + ms, 0);
}

function phasesOf(place: Place, pace: number) {
  const { asked, cut, delayMs } = place;
  const phase = (mode: ReadMode | null, ms: number, load: object) => {
    const name = phaseName(place, mode);
    return { name, delayMs, ms, words: { name, duration: `${ms}ms`, ...load } };
  };
  // Who is cut off from the leader goes on writing, so that the leader's answers get old.
  const via = { "get-serializable": asked, "get-linearizable": asked, put: cut ? "follower" : "leader" };
  const steady = {
    open: { ratePerSecond: 1000 },
    mix: { "get-serializable": 45, "get-linearizable": 45, put: 10 },
    via,
  };
  if (cut) return [phase(null, CUT_AFTER_MS + Math.round(CUT_MS * pace) + HEALED_MS, steady)];
  const most = READ_MODES.map((mode) =>
    phase(mode, Math.round(MOST_MS * pace), { closed: { concurrency: 60 }, mix: { [`get-${mode}`]: 1 }, via: asked }),
  );
  return [...most, phase(null, Math.round(STEADY_MS * pace), steady)];
}

function delays(phase: string, delayMs: number) {
  if (delayMs === 0) return [];
  return [{ latency: { between: "members", delay: `${delayMs}ms` }, phase, name: nameOf(phase) }];
}

function cuts(pace: number) {
  return (place: Place) => {
    if (!place.cut) return [];
    const times = { at: `${CUT_AFTER_MS}ms`, duration: `${Math.round(CUT_MS * pace)}ms` };
    return [{ partition: { isolate: "leader" }, phase: phaseName(place, null), ...times, name: cutName(place) }];
  };
}

function nameOf(phase: string): string {
  return phase.replace(/[^a-z0-9]+/g, "-");
}
