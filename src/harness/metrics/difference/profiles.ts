/** The difference between the CPU profiles of two builds, in CPU time per request: by function, and by call stack. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Frame, Stack } from "../../model/profile.ts";
import { matchFunctions, type ProfiledFunction } from "./functions.ts";

/** The limits of a flame graph. Whatever they cut off stays in the width of its caller. */
export const FLAME_LIMITS = { frames: 600, depth: 48, shareMin: 0.002 } as const;
const GROWN_MAX = 10;
const SHRUNK_MAX = 5;
/** In standard errors. It is high because a profile has hundreds of functions, and its samples come in bursts. */
const SIGNIFICANT_ERRORS = 4;

export interface WeightedStack extends Stack {
  /** The CPU time per request that each of the samples stands for. */
  readonly sampleNs: number;
}

/** CPU time per request in each build. */
export interface CostChange {
  readonly name: string;
  readonly place: string;
  readonly aNs: number;
  readonly bNs: number;
  /** Whether the difference exceeds the sampling error. */
  readonly isSignificant: boolean;
}

/** A function's own time, which includes the runtime and the standard library that it calls. */
export interface FunctionChange extends CostChange {
  /** The caller under which it changed the most. Null if it had none. */
  readonly caller: string | null;
}

/** The time in one call stack and everything that it calls. */
export interface FlameFrame extends CostChange {
  /** Ordered by growth, the largest first. */
  readonly callees: readonly FlameFrame[];
}

export interface ProfileDifference {
  /** The largest significant changes, from the function that grew the most to the one that shrank the most. */
  readonly functions: readonly FunctionChange[];
  readonly flame: FlameFrame;
}

type Named = Pick<ProfiledFunction, "name" | "place">;

/** A tree of functions that sums up the samples of both builds. */
class CostTree {
  readonly children = new Map<Named, CostTree>();
  readonly named: Named;
  readonly ns = { a: 0, b: 0 };
  /** The variance of `growthNs`, if the counts of samples have a Poisson distribution. */
  #variance = 0;

  constructor(named: Named) {
    this.named = named;
  }

  get growthNs(): number {
    return this.ns.b - this.ns.a;
  }

  get widthNs(): number {
    return Math.max(this.ns.a, this.ns.b);
  }

  get change(): CostChange {
    const isSignificant = Math.abs(this.growthNs) > SIGNIFICANT_ERRORS * Math.sqrt(this.#variance);
    return { name: this.named.name, place: this.named.place, aNs: this.ns.a, bNs: this.ns.b, isSignificant };
  }

  add(side: "a" | "b", stack: WeightedStack, path: readonly Named[], depth = 0): void {
    this.ns[side] += stack.samples * stack.sampleNs;
    this.#variance += stack.samples * stack.sampleNs ** 2;
    const next = path[depth];
    if (next === undefined) return;
    getOrAdd(this.children, next, () => new CostTree(next)).add(side, stack, path, depth + 1);
  }

  childrenByGrowth(): readonly CostTree[] {
    return [...this.children.values()].sort((x, y) => y.growthNs - x.growthNs);
  }

  descendants(): readonly CostTree[] {
    return [...this.children.values()].flatMap((child) => [child, ...child.descendants()]);
  }
}

/** Compares the stacks of all members of A with those of B. The size of the result is bounded. */
export function profileDifference(stacks: Readonly<Record<"a" | "b", readonly WeightedStack[]>>): ProfileDifference {
  const matches = matchFunctions(framesIn(stacks.a), framesIn(stacks.b));
  const topDown = new CostTree({ name: "all", place: "" });
  const bottomUp = new CostTree(topDown.named);
  const totals = new Map<Named, CostTree>();
  for (const side of ["a", "b"] as const)
    for (const stack of stacks[side]) {
      // Direct recursion counts as one call, so that stacks match whatever their depth.
      const calls = stack.frames
        .map((frame) => matches.get(frame) as ProfiledFunction)
        .filter((call, i, all) => call !== all[i - 1]);
      topDown.add(side, stack, calls.toReversed().slice(0, FLAME_LIMITS.depth));
      for (const call of new Set(calls)) getOrAdd(totals, call, () => new CostTree(call)).add(side, stack, []);
      const ownCalls = calls.filter(({ isRuntime }) => !isRuntime);
      // The runtime's own work goes to its entry point, because its inner functions change with each release.
      bottomUp.add(side, stack, ownCalls.length > 0 ? ownCalls.slice(0, 2) : calls.slice(-1));
    }
  return { functions: changedFunctions(bottomUp), flame: flameOf(topDown, totals) };
}

function framesIn(stacks: readonly Stack[]): ReadonlySet<Frame> {
  return new Set(stacks.flatMap(({ frames }) => frames));
}

function changedFunctions(bottomUp: CostTree): readonly FunctionChange[] {
  const changed = bottomUp.childrenByGrowth().filter(({ change }) => change.isSignificant);
  const grown = changed.filter(({ growthNs }) => growthNs > 0).slice(0, GROWN_MAX);
  const shrunk = changed.filter(({ growthNs }) => growthNs < 0).slice(-SHRUNK_MAX);
  return [...grown, ...shrunk].map((node) => {
    const caller = node.childrenByGrowth().at(node.growthNs > 0 ? 0 : -1);
    return { ...node.change, caller: caller?.named.name ?? null };
  });
}

/** Keeps the widest frames. The sort is stable and no callee is wider than its caller, so they form a tree. */
function flameOf(root: CostTree, totals: ReadonlyMap<Named, CostTree>): FlameFrame {
  const visible = root.descendants().filter(({ widthNs }) => widthNs >= FLAME_LIMITS.shareMin * root.widthNs);
  const kept = new Set(visible.sort((x, y) => y.widthNs - x.widthNs).slice(0, FLAME_LIMITS.frames));
  const frameOf = (node: CostTree): FlameFrame => {
    const callees = node.childrenByGrowth().filter((child) => kept.has(child));
    // Below a new or renamed caller every stack is new, so a frame counts only if its function changed as a whole.
    const total = totals.get(node.named) ?? node;
    const isSignificant = node.change.isSignificant && total.change.isSignificant && total.growthNs * node.growthNs > 0;
    return { ...node.change, isSignificant, callees: callees.map(frameOf) };
  };
  return frameOf(root);
}
