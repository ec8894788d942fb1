import type { SuiteHost } from "../../model/suite-run.ts";
import { differenceOf } from "../../stats/change-points.ts";

/** What a probe of the machine did where a figure changed. */
export interface MachineShare {
  readonly probe: string;
  /** After by before: 1.12 for 12 % slower. */
  readonly ratio: number;
  /** It explains the figure's change: at least half as large. */
  readonly isCause: boolean;
}

/** A probe is asked about one place only, so less certainty is enough than where a place is looked for. */
const CHANCE_MAX = 0.01;
const SIZE_MIN = Math.log(1.03);

/**
 * The probe that changed most in the same direction as a figure, between the nights before and after its change; null where none did.
 * `slower`: by which factor the figure got worse, below 1 for better.
 */
export function machineShare(
  before: readonly SuiteHost[],
  after: readonly SuiteHost[],
  slower: number,
): MachineShare | null {
  const wanted = Math.log(slower);
  const names = new Set(before.flatMap(({ probes }) => probes.map(({ name }) => name)));
  const changes = [...names].flatMap((probe) => {
    const [a, b] = [timesOf(before, probe), timesOf(after, probe)];
    if (a.length === 0 || b.length === 0 || a.length + b.length < 3) return [];
    const difference = differenceOf(a, b);
    const change = difference.after - difference.before;
    const isClear = difference.chance <= CHANCE_MAX && Math.abs(change) >= SIZE_MIN;
    return isClear && Math.sign(change) === Math.sign(wanted) ? [{ probe, change }] : [];
  });
  if (changes.length === 0) return null;
  const { probe, change } = changes.reduce((a, b) => (Math.abs(b.change) > Math.abs(a.change) ? b : a));
  return { probe, ratio: Math.exp(change), isCause: Math.abs(change) >= Math.abs(wanted) / 2 };
}

/** Logarithms, of the mean before and after each night in which it was measured. */
function timesOf(machines: readonly SuiteHost[], name: string): Float64Array {
  const times = machines.flatMap(({ probes }) =>
    probes.filter((probe) => probe.name === name).map(({ beforeNs, afterNs }) => (beforeNs + afterNs) / 2),
  );
  return Float64Array.from(
    times.filter((time) => time > 0),
    Math.log,
  );
}
