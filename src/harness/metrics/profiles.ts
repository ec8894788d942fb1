/** Which phases are profiled, and the functions that used the most CPU in them. */
import { sum } from "../../base/sum.ts";
import type { Phase } from "../model/plan.ts";
import type { Frame, Stack } from "../model/profile.ts";
import { slugOf } from "./intervals.ts";

/** Go profiles for whole seconds only. */
const PHASE_MIN_MS = 1000;
const SLUG_MAX_LENGTH = 50;

/** The folder under profiles/ for each phase that `--profile` covers, by the phase's name: "2-steady". */
export function profileFolders(phases: readonly Phase[]): ReadonlyMap<string, string> {
  return new Map(
    phases.flatMap(({ name, measured, durationMs }, i) =>
      measured && durationMs >= PHASE_MIN_MS ? [[name, `${i + 1}-${slugOf(name.slice(0, SLUG_MAX_LENGTH))}`]] : [],
    ),
  );
}

/** Shares of a profile's samples, from 0 to 1: in the function itself, and in it or anything that it called. */
interface CpuShare {
  readonly self: number;
  readonly total: number;
}

interface TopFunction {
  readonly frame: Frame;
  /** The share in all profiles together. */
  readonly share: CpuShare;
  /** The share in each profile. */
  readonly shares: readonly CpuShare[];
}

/** The `count` functions with the most samples of their own in all `profiles` together. */
export function topFunctions(profiles: readonly (readonly Stack[])[], count: number): readonly TopFunction[] {
  const functions = new Map<string, { frame: Frame; counts: { self: number; total: number }[] }>();
  for (const [i, stacks] of profiles.entries())
    for (const { frames, samples } of stacks) {
      // A recursive function counts once per stack.
      const seen = new Set<string>();
      for (const frame of frames) {
        const key = `${frame.name} ${frame.file} ${frame.line}`;
        if (seen.has(key)) continue;
        const one = functions.get(key) ?? { frame, counts: profiles.map(() => ({ self: 0, total: 0 })) };
        const counts = one.counts[i] as { self: number; total: number };
        functions.set(key, one);
        counts.total += samples;
        if (seen.size === 0) counts.self += samples;
        seen.add(key);
      }
    }
  const totals = profiles.map((stacks) => sum(stacks.map(({ samples }) => samples)));
  const shareOf = (counts: readonly CpuShare[], samples: number): CpuShare => ({
    self: sum(counts.map(({ self }) => self)) / (samples || 1),
    total: sum(counts.map(({ total }) => total)) / (samples || 1),
  });
  return [...functions.values()]
    .map(({ frame, counts }) => ({
      frame,
      share: shareOf(counts, sum(totals)),
      shares: counts.map((one, i) => shareOf([one], totals[i] as number)),
    }))
    .filter(({ share }) => share.self > 0)
    .sort((a, b) => b.share.self - a.share.self || b.share.total - a.share.total)
    .slice(0, count);
}
