/** How a tested build differs from its store's own, which a maintainer must know before trusting a bug report. */

import type { BuildIdentity } from "../model/build.ts";
import type { Target } from "../model/plan.ts";

/** Phrases that complete "it has". faultline cannot see what was done to a binary that it was given. */
export function modificationsOf(target: Target, build: BuildIdentity | undefined): readonly string[] {
  return [
    ...(target.kind === "mutant" ? ["the deliberate changes of a mutant"] : []),
    ...(build?.dirty ? ["uncommitted changes"] : []),
    ...("failpoints" in target ? ["gofail's failpoints enabled"] : []),
    ...("instrumented" in target ? ["faultline's hooks for clocks, locks, file calls and the WAL's segment size"] : []),
    ...("race" in target ? ["Go's race detector"] : []),
  ];
}
