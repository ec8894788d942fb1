/** Probes that time a fixed amount of CPU and disk work before and after a suite run, to detect a noisy host. */

import assert from "node:assert/strict";
import { measureSyncs } from "../../host/environment.ts";
import { hostKind, withCpuLimits } from "../../metrics/trends/host-kinds.ts";
import type { MachineProbe, SuiteHost, SuiteRun } from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";

/** The duration of each probe in nanoseconds, by the probe's name. */
export type ProbeTimes = Readonly<Record<string, number>>;

const WARM_UP = 3;
const ROUNDS = 25;
/** Iterations of the CPU probe's loop: 10 to 30 ms on current hardware. */
const STEPS = 10_000_000;
/**
 * The number of earlier suite runs needed to compare probe times. With fewer, it is unclear which one is the outlier.
 */
const EARLIER_RUNS_MIN = 3;
/**
 * The number of earlier suite runs that probe times are compared with. Older ones may have had another kernel, or other
 * co-tenants.
 */
const EARLIER_RUNS_MAX = 30;

/** Times a fixed CPU loop and fsyncs in `folder`. Takes under two seconds. */
export function probeHost(folder: string): ProbeTimes {
  const { p50Ns } = measureSyncs(folder);
  return { cpu: timeLoop(), ...(p50Ns === null ? {} : { sync: p50Ns }) };
}

/**
 * Times the CPU loop, as the median of several rounds. Uses wall time, because a co-tenant that takes the core also
 * slows the suite down.
 */
function timeLoop(): number {
  const expected = work();
  const times: number[] = [];
  for (let round = 0; round < WARM_UP + ROUNDS; round++) {
    const startedNs = process.hrtime.bigint();
    assert.equal(work(), expected);
    if (round >= WARM_UP) times.push(Number(process.hrtime.bigint() - startedNs));
  }
  return median(times);
}

function work(): number {
  let state = 1;
  for (let i = 0; i < STEPS; i++) state = Math.imul(state ^ i, 0x9e3779b1);
  return state;
}

/**
 * Pairs the probe times from before and after a suite run, and compares them with earlier runs on this kind of host.
 */
export function probesOf(
  before: ProbeTimes,
  after: ProbeTimes,
  machine: Omit<SuiteHost, "probes">,
  history: readonly SuiteRun[],
): readonly MachineProbe[] {
  // If no suite run has recorded a CPU limit on this hardware, the present one is the first.
  const isSameKind = ({ machine: other }: SuiteRun): boolean =>
    hostKind({ ...other, usableCores: other.usableCores ?? machine.usableCores }) === hostKind(machine);
  const earlier = withCpuLimits(history).filter(isSameKind).slice(-EARLIER_RUNS_MAX);
  return Object.entries(before).flatMap(([probe, beforeNs]) => {
    const afterNs = after[probe];
    if (afterNs === undefined) return [];
    const others = earlier.flatMap(({ machine: { probes } }) =>
      probes.filter((one) => one.name === probe).map((one) => (one.beforeNs + one.afterNs) / 2),
    );
    const ratio = others.length < EARLIER_RUNS_MIN ? null : (beforeNs + afterNs) / 2 / median(others);
    return [{ name: probe, beforeNs, afterNs, ratio }];
  });
}
