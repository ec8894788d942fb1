/**
 * Chooses a hunt's plans. As a coverage-guided fuzzer does with its inputs, it keeps the plans that reached new states,
 * and spends half of its runs on variants of them.
 */
import { parse, stringify } from "yaml";
import { namedPrng } from "../../../base/named-prng.ts";
import type { Prng } from "../../../base/prng.ts";
import { CORRUPT } from "../../faults/kinds/corrupt.ts";
import { UPGRADE } from "../../faults/kinds/upgrade.ts";
import type { Plan } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import { parsePlan, planText } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import { type Avoided, type RandomKinds, randomFaults, randomPlan } from "./random-plan.ts";
import { type GeneratedFault, type GeneratedPlan, randomFailpoint, sparesCertificates } from "./server-setup.ts";
import type { Reached } from "./states.ts";

/** A random plan's name is this prefix followed by its seed. */
export const PLAN_NAME_PREFIX = "drawn-";
/** The same for a variant, which its seed alone does not determine. */
export const VARIANT_NAME_PREFIX = "variant-";
/** The first plans are all random, because at first every state is new. */
const RANDOM_PLANS_FIRST = 10;
/** A plan gets one variant for each new state that it reached, up to this many. */
const VARIANTS_MAX = 4;
const PARENTS_MAX = 200;
const FAULTS_MAX = 4;

interface Parent {
  readonly plan: Plan;
  readonly triggers: readonly string[];
  variantsLeft: number;
}

export class PlanGenerator {
  readonly #known: Avoided;
  readonly #kinds: RandomKinds;
  readonly #registry: Registry;
  readonly #states = new Set<string>();
  /** The plans that are due a variant, the most promising first. */
  #parents: Parent[] = [];

  constructor(known: Avoided, kinds: RandomKinds, registry: Registry) {
    this.#known = known;
    this.#kinds = kinds;
    this.#registry = registry;
  }

  /** Every state reached so far, sorted. */
  get states(): readonly string[] {
    return [...this.#states].sort();
  }

  /** The hunt's plan with this index, counted from 0. Throws as `randomPlan` does. */
  next(index: number, seed: number): Plan {
    const variant = index >= RANDOM_PLANS_FIRST && index % 2 === 0 ? this.#variant(seed) : null;
    return variant ?? randomPlan(seed, `${PLAN_NAME_PREFIX}${seed}`, this.#known, this.#kinds, this.#registry);
  }

  /**
   * Takes note of a run, and returns the states that no earlier run reached. Only a plan that passed gets variants:
   * those of any other would mostly fail for the same reason.
   */
  learn(plan: Plan, { states, triggers }: Reached, passed: boolean): readonly string[] {
    const fresh = [...states].filter((state) => !this.#states.has(state));
    for (const state of fresh) this.#states.add(state);
    // `corrupt` must stay the only fault, and variants of an upgrade would take most of the budget.
    const canVary = plan.faults.every(({ fault }) => ![CORRUPT.name, UPGRADE.name].includes(fault.kind));
    if (passed && canVary) {
      this.#parents.unshift({ plan, triggers: [...triggers], variantsLeft: Math.min(fresh.length, VARIANTS_MAX) });
      this.#rank();
    }
    return fresh;
  }

  #rank(): void {
    const due = this.#parents.filter(({ variantsLeft }) => variantsLeft > 0);
    this.#parents = due.sort((a, b) => b.variantsLeft - a.variantsLeft).slice(0, PARENTS_MAX);
  }

  /** The best parent with one more fault. Null if there is no parent, or the fault does not fit into its plan. */
  #variant(seed: number): Plan | null {
    const [parent] = this.#parents;
    if (parent === undefined) return null;
    parent.variantsLeft--;
    this.#rank();
    const prng = namedPrng(seed, "variant");
    const written: GeneratedPlan = { faults: [], ...parse(planText(parent.plan, this.#registry)) };
    const added = this.#randomFault(prng, parent.plan);
    if (added === undefined) return null;
    const trigger =
      parent.triggers.length > 0 && prng.below(2) === 0 ? { after: prng.pick(parent.triggers), at: "0s" } : {};
    const name = `${VARIANT_NAME_PREFIX}${seed}`;
    const faults = [...written.faults.slice(0, FAULTS_MAX - 1), { ...added, ...trigger }];
    try {
      return parsePlan(stringify({ ...written, name, seed, faults }), name, () => seed, this.#registry);
    } catch (error) {
      if (error instanceof PlanError) return null;
      throw error;
    }
  }

  #randomFault(prng: Prng, { members, peerTls = false }: Plan): GeneratedFault | undefined {
    if (prng.below(3) === 0 && this.#known.builds?.initial.capabilities.includes("failpoints"))
      return randomFailpoint(prng, members);
    return randomFaults(prng, this.#kinds.faults, members, this.#known).find(
      (fault) => !(CORRUPT.name in fault) && (!peerTls || sparesCertificates(fault)),
    );
  }
}
