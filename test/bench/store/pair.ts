/** One member of etcd-ts beside one of the server that it is compared with. */
import { median } from "../../../src/harness/stats/median.ts";
import type { Measurement } from "./measurements.ts";
import { kernelCounts } from "./metered-process.ts";
import { BenchCluster, type BenchMember, type BenchServer } from "./servers.ts";

export interface PairOptions {
  readonly ours: BenchServer;
  /** Go etcd, or null to measure etcd-ts alone. */
  readonly theirs: BenchServer | null;
  readonly rounds: number;
  /** If set, etcd-ts writes a CPU profile of its whole lifetime into this folder. */
  readonly profileDir: string | null;
  readonly log: (text: string) => void;
}

/** Runs `use` with one member of each server, ours first. */
export async function withMembers<Result>(
  { ours, theirs, profileDir }: PairOptions,
  use: (sides: readonly BenchMember[]) => Promise<Result>,
): Promise<Result> {
  const clusters: BenchCluster[] = [];
  try {
    for (const program of theirs === null ? [ours] : [ours, theirs])
      clusters.push(await BenchCluster.start({ program, members: 1, profileDir }));
    return await use(clusters.map(({ members }) => members[0] as BenchMember));
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

/** Returns the CPU time that each member spends during `work`, in microseconds for each of its `requests`. */
export async function cpuMicrosPerRequest(
  sides: readonly BenchMember[],
  requests: number,
  work: () => Promise<void>,
): Promise<readonly number[]> {
  const spent = (): number[] => sides.map((member) => kernelCounts(member.process).cpuMicros);
  const before = spent();
  await work();
  return spent().map((micros, side) => (micros - (before[side] as number)) / requests);
}

/** Each server's median, from rounds that have one value for each. */
export function mediansOf(rounds: readonly (readonly number[])[]): Pick<Measurement, "ours" | "theirs"> {
  const theirs = rounds.flatMap((round) => round[1] ?? []);
  return {
    ours: median(rounds.map((round) => round[0] as number)),
    theirs: theirs.length === 0 ? null : median(theirs),
  };
}
