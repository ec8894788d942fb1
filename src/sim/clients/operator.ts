/**
 * The cluster's operator. It requests membership changes (add a voter or learner, promote, update, remove) without
 * waiting for their outcome, starts the added machines, and shuts down removed ones permanently.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import { encodeMember } from "../../etcd/cluster/member-codec.ts";
import type { EtcdError } from "../../etcd/errors.ts";
import type { Change, ClusterMember, Configuration } from "../../etcd/model.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import type { Machine } from "../world/machine.ts";
import { machineOf, memberId, nameOf, type World } from "../world/world.ts";

/** Mean delays before an added machine is started, and before a removed one is shut down. */
const ON_MEAN_US = 300_000;
const OFF_MEAN_US = 3_000_000;

export class Operator {
  readonly #world: World;
  readonly #machines: readonly Machine[];
  readonly #safety: RaftSafety;
  readonly #rng: Prng;

  constructor(world: World, machines: readonly Machine[], safety: RaftSafety) {
    this.#world = world;
    this.#machines = machines;
    this.#safety = safety;
    this.#rng = world.rng("operator");
    safety.onConfiguration((before, after) => this.#onCommitted(before, after));
  }

  /** The machines in the committed configuration. */
  get members(): readonly Machine[] {
    const { voters, learners } = this.#safety.configuration;
    return [...voters, ...learners].map((id) => this.#machines[machineOf(id)] as Machine);
  }

  get voters(): readonly Machine[] {
    return this.#safety.configuration.voters.map((id) => this.#machines[machineOf(id)] as Machine);
  }

  /**
   * Returns a function that requests the change, or null if no machine qualifies for it. A non-null `leader` is the
   * member to remove or update.
   */
  begin(kind: Change["kind"], leader: Machine | null): (() => void) | null {
    const via = this.#rng.pick(this.members);
    const machine = this.#subject(kind, leader);
    if (machine === null) return null;
    return () => {
      this.#world.log("operator", () => `${via.name}: ${kind} ${machine.name}`);
      const { process } = via;
      const member = process?.member;
      if (process == null || member == null) return;
      if (kind === "update") machine.move();
      const change: Change = { kind, member: memberId(machine.number) };
      via.run(process, () => {
        void member.changeMembers(change, contextOf(kind, machine)).then((error) => this.#onResponse(change, error));
      });
      if (kind === "add-voter" || kind === "add-learner") this.#switchOn(machine);
    };
  }

  #onResponse({ kind, member }: Change, error: EtcdError | null): void {
    this.#world.log("operator", () => `${kind} ${nameOf(member)}: ${error?.message ?? "done"}`);
    this.#world.count(error === null ? "member changes acknowledged" : "member changes refused or unknown");
  }

  #subject(kind: Change["kind"], leader: Machine | null): Machine | null {
    const { learners } = this.#safety.configuration;
    switch (kind) {
      case "add-voter":
      case "add-learner":
        return this.#machines.find(({ isKnown }) => !isKnown) ?? null;
      case "promote":
        return learners.length === 0 ? null : (this.#machines[machineOf(this.#rng.pick(learners))] ?? null);
      case "remove":
      case "update":
        return leader ?? this.#rng.pick(this.members);
    }
  }

  #switchOn(machine: Machine): void {
    const others = this.members.filter((other) => other !== machine);
    machine.joins(others);
    this.#world.scheduler.after(this.#rng.exponential(ON_MEAN_US), () => machine.start());
  }

  #onCommitted(before: Configuration, after: Configuration): void {
    for (const id of added(before.voters, after.voters))
      this.#world.count(before.learners.includes(id) ? "learners promoted" : "voters added");
    for (const _ of added(before.learners, after.learners)) this.#world.count("learners added");
    for (const id of added([...after.voters, ...after.learners], [...before.voters, ...before.learners])) {
      this.#world.count("members removed");
      const machine = this.#machines[machineOf(id)] as Machine;
      this.#world.scheduler.after(this.#rng.exponential(OFF_MEAN_US), () => machine.retire());
    }
  }
}

function added(before: readonly MemberId[], after: readonly MemberId[]): readonly MemberId[] {
  return after.filter((id) => !before.includes(id));
}

function contextOf(kind: Change["kind"], machine: Machine): Uint8Array {
  if (kind === "promote" || kind === "remove") return new Uint8Array(0);
  const member: ClusterMember = {
    id: memberId(machine.number),
    name: "",
    peerUrls: [machine.address],
    clientUrls: [],
    isLearner: kind === "add-learner",
  };
  return encodeMember(member);
}
