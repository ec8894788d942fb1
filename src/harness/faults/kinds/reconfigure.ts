/** The fault `reconfigure`: a sequence of membership changes that are not undone. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { lastingMemberNames, whyNoMembershipChange } from "../../cluster/cluster.ts";
import { FLOOR } from "../../model/consequence.ts";
import { MEMBER_ADDED, MEMBERS_MAX, type Plan } from "../../model/plan.ts";
import type { Draw } from "../../plan/ranges.ts";
import type { ValidationError } from "../../plan/text.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { compareBeforeRemoval } from "../members/hashes.ts";
import { waitForLeader } from "../members/leaders.ts";
import { CHANGING_MEMBERS, Membership } from "../members/membership.ts";
import { waitUntilServing } from "../members/rolling.ts";
import {
  addsMember,
  afterStep,
  drawSteps,
  removesVoter,
  STEPS,
  type Step,
  triggerOf,
  whyNoStep,
} from "../members/steps.ts";

interface Reconfigure {
  readonly steps: readonly Step[];
  readonly stopFirst: boolean;
}

const settings: z.ZodType<Reconfigure> = z.strictObject({
  steps: z
    .array(z.enum(STEPS))
    .min(1)
    .max(30)
    .meta({
      title: `a list of ${STEPS.map((step) => `\`${step}\``).join(", ")}`,
      examples: [["add-learner", "promote"]],
      description: "The changes, spread evenly over the fault's duration. A learner must be promoted or removed again.",
    }),
  stopFirst: z.boolean().default(false).describe("Stop each member before its removal, as if its host had failed."),
});

/** Reaches states that a restored membership never has, such as a restart without any of the initial members. */
export const RECONFIGURE: BuiltInFault<Reconfigure> = {
  name: "reconfigure",
  description: "Adds, promotes and removes members one by one, and leaves the cluster that way.",
  explains: EXPLAINS.steps,
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: {
    weight: 4,
    durationMs: [500, 5000],
    repeats: 1,
    settings: (draw) => ({
      steps: drawSteps(draw),
      stopFirst: draw.avoids("removed-member-panics") || draw.chance(0.3),
    }),
    fires: MEMBER_ADDED,
    usesUp: ({ steps }) => (steps.some(removesVoter) ? ["spares", "voters"] : ["spares"]),
    activities: [
      { ...CHANGING_MEMBERS, settings: drawLearner },
      { ...CHANGING_MEMBERS, name: "learner", isState: true, shownBy: "learner", settings: drawLearner },
    ],
  },
  refuse: (_, builds) => whyNoMembershipChange(builds),
  addsMembers: ({ steps }) => steps.filter(addsMember).length,
  membershipTriggers: ({ steps }) => steps.map(triggerOf),
  validate,
  async inject({ steps, stopFirst }, context) {
    const sequence = new Sequence(context, stopFirst);
    return {
      members: lastingMemberNames(context.cluster),
      consequence: FLOOR,
      description: `the members change for good: ${steps.join(", ")}`,
      sustain: (ended) => sequence.run(steps, ended),
    };
  },
};

/** Leaves the voters as they are, so that other faults can name them, and the sequence can be repeated. */
function drawLearner(draw: Draw): object {
  return {
    steps: ["add-learner", "remove-learner"],
    stopFirst: draw.avoids("removed-member-panics") || draw.chance(0.3),
  };
}

/** Follows the cluster through the plan's earlier sequences, and then through this one. */
function validate({ steps }: Reconfigure, plan: Plan): readonly ValidationError[] {
  if (plan.apps !== undefined)
    return [{ path: [], message: "cannot be combined with `apps`, whose endpoints are the initial members" }];
  if (plan.faults.some(({ fault, everyMs }) => fault["steps"] === steps && everyMs !== undefined))
    return [{ path: [], message: "cannot repeat with `every`, because its changes are not undone" }];
  const sequences = plan.phases
    .flatMap(({ name }) => plan.faults.filter(({ phase }) => phase === name))
    .flatMap(({ fault }) => (fault.kind === RECONFIGURE.name ? [fault["steps"] as readonly Step[]] : []));
  const earlier = sequences.slice(0, Math.max(0, sequences.indexOf(steps))).flat();
  // Each new member has its ports and proxies from the launch on.
  if ([...earlier, ...steps].filter(addsMember).length > MEMBERS_MAX)
    return [{ path: ["steps"], message: `a plan can add at most ${MEMBERS_MAX} members` }];
  let configuration = earlier.reduce(afterStep, { voters: plan.members, hasLearner: false });
  for (const [i, step] of steps.entries()) {
    const message = whyNoStep(step, configuration);
    if (message !== null) return [{ path: ["steps", i], message }];
    configuration = afterStep(configuration, step);
  }
  return configuration.hasLearner ? [{ path: ["steps"], message: "must promote or remove the last learner" }] : [];
}

class Sequence {
  readonly #context: FaultContext;
  readonly #stopFirst: boolean;
  readonly #membership: Membership;
  #learner: string | null = null;

  constructor(context: FaultContext, stopFirst: boolean) {
    this.#context = context;
    this.#stopFirst = stopFirst;
    this.#membership = new Membership(context);
  }

  /** After `ended` aborts, the remaining steps follow without a pause. Rejects if a step fails or is not confirmed. */
  async run(steps: readonly Step[], ended: AbortSignal): Promise<void> {
    const { cluster, durationMs, interrupted, metric } = this.#context;
    const beganMs = performance.now();
    let slowestMs = 0;
    await this.#membership.acquireLock();
    for (const [i, step] of steps.entries()) {
      const dueMs = beganMs + (i * durationMs) / steps.length;
      await delay(Math.max(0, dueMs - performance.now()), undefined, { signal: ended }).catch(() => undefined);
      if (interrupted.aborted) return;
      const startMs = performance.now();
      await this.#take(step);
      // A new member of Go etcd exits if the peer that it asks lists other members than it was started with.
      for (const voter of lastingMemberNames(cluster)) await this.#membership.awaitAgreement(voter, this.#learner);
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    }
    this.#membership.releaseLock();
    metric({ name: "slowest change", value: Math.round(slowestMs * 1e6), unit: "ns" });
  }

  async #take(step: Step): Promise<void> {
    const { cluster } = this.#context;
    const voters = lastingMemberNames(cluster);
    const learner = this.#learner;
    // Sequences may run in another order than the plan lists them, and an earlier one may have failed.
    const reason = whyNoStep(step, { voters: voters.length, hasLearner: learner !== null });
    if (reason !== null) throw new Error(reason);
    const crashed = cluster.members.find(({ hasCrashed }) => hasCrashed);
    if (crashed !== undefined) throw new Error(`${crashed.name} has crashed, so ${step} could cost the quorum`);
    if (addsMember(step)) return await this.#add(step === "add-learner");
    if (step === "promote") return await this.#promote(learner as string);
    if (step === "remove-learner") return await this.#remove(learner as string);
    const leader = await waitForLeader(cluster, this.#context.interrupted, this.#context.storeSettings);
    if (leader === null) throw new Error(`cannot ${step}: there is no leader`);
    const followers = voters.filter((name) => name !== leader.member);
    await this.#remove(step === "remove-leader" ? leader.member : this.#context.prng.pick(followers));
  }

  async #add(isLearner: boolean): Promise<void> {
    const spare = this.#context.cluster.spares.find(({ name }) => name !== this.#learner);
    if (spare === undefined) throw new Error("the cluster was launched with too few spare members");
    await this.#membership.startSpare(spare, isLearner);
    if (isLearner) this.#learner = spare.name;
    else this.#membership.adopt(spare.name);
    this.#context.recordMembership({ kind: "member-added", member: spare.name, isLearner });
    if (!isLearner) await waitUntilServing(spare.name, this.#context);
  }

  async #promote(member: string): Promise<void> {
    await this.#membership.promote(member);
    this.#membership.adopt(member);
    this.#learner = null;
    this.#context.recordMembership({ kind: "member-promoted", member });
    await waitUntilServing(member, this.#context);
  }

  async #remove(member: string): Promise<void> {
    await compareBeforeRemoval([member], this.#context);
    await this.#membership.retire(member, this.#stopFirst);
    if (member === this.#learner) this.#learner = null;
  }
}
