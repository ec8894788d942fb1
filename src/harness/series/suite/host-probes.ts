import assert from "node:assert/strict";
import { measureSyncs } from "../../host/environment.ts";
import { hostKind } from "../../metrics/trends/trends.ts";
import type { MachineProbe, SuiteHost, SuiteRun } from "../../model/suite-run.ts";
import { machineTrouble } from "../../report/dashboard/text.ts";
import { formatChange, isLarge } from "../../report/format.ts";

/** What the machine took for the same work, in nanoseconds, by the name of the probe. */
export type ProbeTimes = Readonly<Record<string, number>>;

const WARM_UP = 3;
const ROUNDS = 25;
/** 10 to 30 ms on machines of today. */
const STEPS = 10_000_000;
/** Fewer do not show which night was the odd one. */
const NIGHTS_MIN = 3;
/** Older ones may be of another kernel, or of busier neighbours. */
const NIGHTS_MAX = 30;

/** A fixed loop, and synced writes into `folder`: less than two seconds. */
export function timeMachine(folder: string): ProbeTimes {
  const { p50Ns } = measureSyncs(folder);
  return { cpu: timeLoop(), ...(p50Ns === null ? {} : { sync: p50Ns }) };
}

/** The middle one of several rounds. Wall time: a neighbour that takes the core slows the night down, too. */
function timeLoop(): number {
  const right = work();
  const times: number[] = [];
  for (let round = 0; round < WARM_UP + ROUNDS; round++) {
    const startedNs = process.hrtime.bigint();
    assert.equal(work(), right);
    if (round >= WARM_UP) times.push(Number(process.hrtime.bigint() - startedNs));
  }
  return middle(times);
}

function work(): number {
  let state = 1;
  for (let i = 0; i < STEPS; i++) state = Math.imul(state ^ i, 0x9e3779b1);
  return state;
}

/** Those that were measured before a night and after it, against earlier nights on the same machine. */
export function probesOf(
  before: ProbeTimes,
  after: ProbeTimes,
  machine: Omit<SuiteHost, "probes">,
  nights: readonly SuiteRun[],
): readonly MachineProbe[] {
  const name = hostKind({ ...machine, probes: [] });
  const earlier = nights.filter((night) => hostKind(night.machine) === name).slice(-NIGHTS_MAX);
  return Object.entries(before).flatMap(([probe, beforeNs]) => {
    const afterNs = after[probe];
    if (afterNs === undefined) return [];
    const others = earlier.flatMap(({ machine: { probes } }) =>
      probes.filter((one) => one.name === probe).map((one) => (one.beforeNs + one.afterNs) / 2),
    );
    const ratio = others.length < NIGHTS_MIN ? null : (beforeNs + afterNs) / 2 / middle(others);
    return [{ name: probe, beforeNs, afterNs, ratio }];
  });
}

function middle(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[(values.length - 1) >> 1] as number;
}

/** Why a night's figures are doubtful: the machine was not what it is on other nights, or changed on the way. Empty: it was itself. */
export function machineText(night: SuiteRun): string {
  const trouble = machineTrouble(night);
  const changed = night.machine.probes.flatMap(({ name, beforeNs, afterNs }) => {
    const ratio = afterNs / beforeNs;
    return isLarge(ratio) ? [`${name} ${formatChange(ratio)}`] : [];
  });
  return [
    ...(trouble === "" ? [] : [`${trouble} against earlier suite runs`]),
    ...(changed.length === 0 ? [] : [`${changed.join(", ")} from the start of the suite to its end`]),
  ].join("; ");
}
