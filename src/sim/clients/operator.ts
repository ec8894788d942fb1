/**
 * The cluster's operator. It requests membership changes (add a voter or learner, promote, update, remove) without
 * waiting for their outcome, starts the added machines, and shuts down removed ones permanently. It also changes the
 * replicated state that no other client does: alarms, roles, the downgrade target and v2 keys.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import { encodeMember } from "../../etcd/cluster/member-codec.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../etcd/errors.ts";
import type { Command } from "../../etcd/member/proposals.ts";
import type { Change, ClusterMember, Configuration } from "../../etcd/model.ts";
import type { ClusterService } from "../../etcd/service/cluster.ts";
import { AlarmAction, type AlarmType } from "../../proto/gen/etcdserverpb.ts";
import { V2Command } from "../../proto/gen/v2pb.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import { bytesOf } from "../checkers/reference-model.ts";
import type { Machine } from "../world/machine.ts";
import { machineOf, memberId, nameOf, type World } from "../world/world.ts";

/** Mean delays before an added machine is started, and before a removed one is shut down. */
const ON_MEAN_US = 300_000;
const OFF_MEAN_US = 3_000_000;
const OFF_MAX_US = 8_000_000;
/** An alarm of a type that etcd does not have. It is replicated like any other, but makes no request fail. */
const HARMLESS_ALARM = 3 as AlarmType;
/** The errors that guarantee that an addition has no effect. */
const REFUSALS: ReadonlySet<EtcdError> = new Set([
  ETCD_ERRORS.noLeader,
  ETCD_ERRORS.tooManyLearners,
  ETCD_ERRORS.memberExists,
]);

export class Operator {
  readonly #world: World;
  readonly #machines: readonly Machine[];
  readonly #safety: RaftSafety;
  readonly #rng: Prng;
  /** The committed changes, other than updates, and the refused additions. Each machine is added at most once. */
  readonly #committed = new Set<string>();
  readonly #refused = new Map<string, EtcdError>();
  #administered = 0;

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
   * member to remove or update. By default, the request goes to any member.
   */
  begin(
    kind: Change["kind"],
    leader: Machine | null,
    via: Machine = this.#rng.pick(this.members),
  ): (() => void) | null {
    const machine = this.#subject(kind, leader);
    if (machine === null) return null;
    return () => {
      this.#world.log("operator", () => `${via.name}: ${kind} ${machine.name}`);
      const { process } = via;
      const [member, api] = [process?.member, process?.api];
      if (process == null || member == null || api == null) return;
      if (kind === "update") machine.move();
      const change: Change = { kind, member: memberId(machine.number) };
      via.run(process, () => {
        // The service lets one change through at a time, and only with a leader. Changes meet more often without it.
        const done =
          this.#rng.float() < 0.3
            ? throughService(api.cluster, kind, machine)
            : member.changeMembers(change, contextOf(kind, machine));
        // The checkers see a commit only after the event in which the leader has also applied it.
        void done.then((error) => this.#world.scheduler.after(0, () => this.#onResponse(change, error)));
      });
      if (kind === "add-voter" || kind === "add-learner") this.#switchOn(machine);
    };
  }

  /** Changes some of the state that is neither a key, a lease nor a member. */
  administer(machine: Machine): void {
    const { process, member } = machine;
    if (process === null || member === null) return;
    const number = ++this.#administered;
    const [name, isOn] = [`a${number % 3}`, this.#rng.float() < 0.6];
    const action = isOn ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE;
    const command = this.#rng.pick<Command>([
      { alarm: { action, memberId: memberId(number % 3), alarm: HARMLESS_ALARM } },
      isOn ? { authRoleAdd: { name } } : { authRoleDelete: { role: name } },
      { downgradeInfoSet: { enabled: isOn, ver: "3.6.0" } },
      { v2: V2Command.create({ key: bytesOf(`/${name}`), value: bytesOf(".".repeat(number)) }) },
    ]);
    this.#world.log("operator", () => `${machine.name}: ${Object.keys(command).join()}`);
    machine.run(process, () => void member.write(command));
  }

  #onResponse({ kind, member }: Change, error: EtcdError | null): void {
    const text = `${kind} ${nameOf(member)}`;
    this.#world.check(
      error !== null || kind === "update" || this.#committed.has(text),
      "answer differs from the twin",
      () => {
        return `${text} was acknowledged, but no such change is committed`;
      },
    );
    if (error !== null && REFUSALS.has(error) && (kind === "add-voter" || kind === "add-learner")) {
      this.#refused.set(text, error);
      this.#expectNoEffect(text);
    }
    this.#world.log("operator", () => `${kind} ${nameOf(member)}: ${error?.message ?? "done"}`);
    this.#world.count(error === null ? "member changes acknowledged" : "member changes refused or unknown");
  }

  #expectNoEffect(text: string): void {
    const error = this.#refused.get(text);
    this.#world.check(error === undefined || !this.#committed.has(text), "answer differs from the twin", () => {
      return `${text} returned "${error?.message}", which means that it has no effect, but it was committed`;
    });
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
    const committed = (kind: Change["kind"], id: MemberId, counter: string): void => {
      this.#committed.add(`${kind} ${nameOf(id)}`);
      this.#expectNoEffect(`${kind} ${nameOf(id)}`);
      this.#world.count(counter);
    };
    for (const id of added(before.voters, after.voters)) {
      if (before.learners.includes(id)) committed("promote", id, "learners promoted");
      else committed("add-voter", id, "voters added");
    }
    for (const id of added(before.learners, after.learners)) committed("add-learner", id, "learners added");
    for (const id of added([...after.voters, ...after.learners], [...before.voters, ...before.learners])) {
      committed("remove", id, "members removed");
      const machine = this.#machines[machineOf(id)] as Machine;
      this.#world.scheduler.after(Math.min(this.#rng.exponential(OFF_MEAN_US), OFF_MAX_US), () => machine.retire());
    }
  }
}

function added(before: readonly MemberId[], after: readonly MemberId[]): readonly MemberId[] {
  return after.filter((id) => !before.includes(id));
}

async function throughService(
  cluster: ClusterService,
  kind: Change["kind"],
  machine: Machine,
): Promise<EtcdError | null> {
  const [id, urls] = [memberId(machine.number), [machine.address]];
  const result = await (kind === "remove" || kind === "promote"
    ? cluster[kind](id)
    : kind === "update"
      ? cluster.update(id, urls)
      : cluster.add(urls, kind === "add-learner", id));
  return isEtcdError(result) ? result : null;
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
