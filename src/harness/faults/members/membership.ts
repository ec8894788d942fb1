/** Adds, promotes and removes members through etcd's Cluster API, for the time of a fault or for good. */

import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Member } from "../../../proto/gen/etcdserverpb.ts";
import {
  isMember,
  lastingMemberNames,
  memberOf,
  type Reconfiguration,
  type SpareMember,
} from "../../cluster/cluster.ts";
import { logTail } from "../../host/managed-process.ts";
import { JOINING, MEMBERSHIP_CHANGE } from "../../model/activities.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { clip } from "../../model/format.ts";
import type { Activity } from "../../plan/ranges.ts";
import { type AdminCall, AdminSender } from "../admin/sender.ts";
import { type FaultContext, UnverifiedError } from "../fault.ts";
import type { Release } from "../holds.ts";
import { changesOf } from "./changes.ts";
import { keepDown } from "./down.ts";
import { setLearner } from "./learners.ts";
import { LostError, leaveDown, requireMembers, requireQuorum, setAbsence, throwIfGivenUp } from "./lost.ts";
import { lockMembership } from "./membership-lock.ts";
import { BRIEFLY, Operator, UNUSED_KEY } from "./operator.ts";
import { waitUntilServing } from "./rolling.ts";
import type { Rotation } from "./rotation.ts";

/**
 * Timeout for one membership change. Go etcd rejects changes until its members have been connected for 5 s, and a
 * learner must catch up first.
 */
const CHANGE_TIMEOUT_MS = 60_000;

/** How long a member may still list wrong roles after a linearizable read has shown that it has applied the change. */
const CAUGHT_UP_TIMEOUT_MS = 5000;

/** etcd calls a cluster unhealthy until a member has been connected for 5 s. A lost member never will be. */
const UNHEALTHY_TIMEOUT_MS = 7000;

const LOG_LINE_MAX_CHARACTERS = 300;

/** How long a member that is cut off or paused may hold up the return of a removed one. */
const STALE_PEER_TIMEOUT_MS = 30_000;

/** A learner serves no other reads than serializable ones. */
const LOCAL_READ = { key: UNUSED_KEY, serializable: true } as const;

/** The smallest cluster that keeps a quorum without one of its voters, and so can remove it safely. */
export const REMOVAL_VOTERS_MIN = 3;

/** The activity of every fault that changes the members. Such faults wait for each other. */
export const CHANGING_MEMBERS: Activity = {
  name: MEMBERSHIP_CHANGE,
  // Go etcd otherwise refuses a change for 5 s after the previous one.
  flags: { "strict-reconfig-check": false },
  usesLinks: true,
  excludes: [MEMBERSHIP_CHANGE, JOINING],
};

/**
 * The state in which a member is removed for good. A drained member runs, but gets no load: a removed member of Go etcd
 * closes its database before its client port, and panics on a read that arrives in between.
 */
export type Removal = "serving" | "drained" | "stopped";

/** The state of a member that is about to be added. */
interface Joiner {
  readonly peerUrls: readonly string[];
  /** The id of the member being replaced, until its removal is confirmed. */
  oldId: bigint | null;
  /** The id of the new member, once it has been added and its disk wiped. */
  newId: bigint | null;
  /**
   * Releases the hold that keeps the member down. Until then its data belongs to a removed member, so no fault may
   * start it.
   */
  readonly start: Release;
  /** The member was started before its addition was confirmed. */
  isStartedEarly?: boolean;
}

/**
 * Changes the cluster's membership. Undoing the fault re-adds removed members and removes added ones, except those
 * that were adopted or retired. A member's MemberList may be stale, so ids are compared to tell whether it has seen
 * a change.
 */
export class Membership {
  readonly #context: FaultContext;
  readonly #operator: Operator;
  readonly #sender: AdminSender;
  readonly #rotation: Rotation;
  readonly #removed = new Map<string, Joiner>();
  readonly #added = new Map<string, Joiner>();
  #unlock: (() => void) | null = null;
  /** When the current run of refusals as an unhealthy cluster began. */
  #unhealthySinceMs: number | null = null;

  constructor(context: FaultContext) {
    this.#context = context;
    const operator = new Operator(context);
    this.#operator = operator;
    this.#sender = new AdminSender(context, operator);
    const isLeaving = (member: string): boolean => context.cluster.reconfiguration?.isLeaving(member) === true;
    this.#rotation = operator.rotation("quorum", () =>
      operator.runningVoters().filter((name) => !this.#removed.has(name) && !isLeaving(name)),
    );
    context.undo(() => this.#restore().finally(() => this.releaseLock()));
  }

  /**
   * Stops a member, as if its host had failed, then removes it; the others must have a quorum. Waits for other faults'
   * membership changes.
   */
  async remove(member: string): Promise<void> {
    const { cluster } = this.#context;
    await this.acquireLock();
    if (!isMember(cluster, member)) throw new Error(`${member} has left the cluster`);
    if (cluster.members.length - this.#removed.size < REMOVAL_VOTERS_MIN)
      throw new Error(`the cluster has become too small to have a quorum without ${member}`);
    const { id, peerUrls } = await this.#find(member);
    requireQuorum(cluster, [member]);
    const joiner: Joiner = { peerUrls, oldId: id, newId: null, start: await keepDown(cluster, [member]) };
    this.#removed.set(member, joiner);
    setAbsence(cluster, member, { isVoter: true });
    this.#context.recordStanding(member, "changing");
    await cluster.terminate(member);
    await this.#retry(member, "removed", (through) => this.#removeId(through, id));
    this.#context.recordStanding(member, "outside");
    setAbsence(cluster, member, { isVoter: false });
    joiner.oldId = null;
  }

  /** Takes over a stopped member that the cluster has dropped by other means, for `readdRemoved`. */
  async noteRemoved(member: string, peerUrls: readonly string[]): Promise<void> {
    await this.acquireLock();
    const start = await keepDown(this.#context.cluster, [member]);
    this.#removed.set(member, { peerUrls, oldId: null, newId: null, start });
    setAbsence(this.#context.cluster, member, { isVoter: false });
  }

  /**
   * Re-adds all removed members one at a time, as etcd's guide prescribes: each must serve before the next is added, or
   * quorum could be lost. With `asLearners` they catch up before they may vote.
   */
  async readdRemoved(asLearners: boolean): Promise<void> {
    for (const [member, joiner] of this.#removed) {
      await this.#join(member, joiner, asLearners);
      this.#removed.delete(member);
      await waitUntilServing(member, this.#context);
    }
    this.releaseLock();
  }

  /** Adds a spare, and resolves when it votes and serves. Waits for other faults' membership changes. */
  async addSpare(spare: SpareMember, asLearner: boolean): Promise<void> {
    await this.startSpare(spare, asLearner);
    await this.promote(spare.name);
    await waitUntilServing(spare.name, this.#context);
  }

  /** Adds a spare and starts its process. Waits for other faults' membership changes. */
  async startSpare({ name, peerUrl }: SpareMember, asLearner: boolean): Promise<void> {
    const { cluster } = this.#context;
    await this.acquireLock();
    if (!cluster.spares.some((spare) => spare.name === name)) throw new Error(`another fault has added ${name}`);
    const start = await keepDown(cluster, [name]);
    const joiner: Joiner = { peerUrls: [peerUrl], oldId: null, newId: null, start };
    this.#added.set(name, joiner);
    await this.#add(name, joiner, asLearner);
    await start();
  }

  /** Resolves when a spare that this fault has started is a voter. A learner must catch up first. */
  async promote(spare: string): Promise<void> {
    const joiner = this.#added.get(spare);
    assert(joiner !== undefined, "a spare is added before it is promoted", { spare });
    await this.#join(spare, joiner, true);
  }

  /** Keeps a spare that this fault has started in the cluster for good. */
  adopt(spare: string): void {
    this.#added.delete(spare);
    this.#reconfiguration.adopt(spare);
  }

  /** Removes a member for good. The caller must hold the lock. */
  async retire(member: string, removal: Removal): Promise<void> {
    const { cluster, undo, recordMembership } = this.#context;
    const id = this.#added.get(member)?.newId ?? (await this.#find(member)).id;
    // No other fault may restart the member once its data could be that of a removed one.
    undo(await keepDown(cluster, [member]));
    undo(async () => this.#reconfiguration.setLeaving(member, false));
    this.#reconfiguration.setLeaving(member, true);
    this.#context.recordStanding(member, "changing", removal === "drained" ? { isDrained: true } : undefined);
    if (removal === "stopped") {
      undo(async () => setAbsence(cluster, member, null));
      setAbsence(cluster, member, { isVoter: true });
      await cluster.terminate(member);
    }
    await this.#retry(member, "removed", (through) => this.#removeId(through, id));
    this.#added.delete(member);
    recordMembership({ kind: "member-removed", member });
    await this.#reconfiguration.retire(member);
  }

  /**
   * Resolves when `member` lists exactly the current members, and only `learner` as a learner. Rejects on timeout, or
   * soon after `member` has caught up and still lists a voter as a learner.
   */
  async awaitAgreement(member: string, learner: string | null): Promise<void> {
    const { cluster } = this.#context;
    // Go etcd 3.6 can inherit a voter without its name from a database of 3.5.19. That hinders no change, and the
    // final comparison reports it if the voter is still there. The learner's name shows that it has started.
    const named = (each: Member): Member => {
      const known = cluster.nameOfId?.get(each.id) ?? "";
      return each.name === "" && known !== learner ? { ...each, name: known } : each;
    };
    const textOf = (members: readonly Pick<Member, "name" | "isLearner">[]): string =>
      members
        .map(({ name, isLearner }) => `${name || "an unstarted member"}${isLearner ? " (learner)" : ""}`)
        .sort()
        .join(", ");
    const expected = textOf(cluster.members.map(({ name }) => ({ name, isLearner: name === learner })));
    let giveUpMs = Infinity;
    const agrees = async (): Promise<void> => {
      if (memberOf(cluster, member)?.hasCrashed === true) return;
      const isLastAttempt = performance.now() > giveUpMs;
      const members = (await this.#membersAt(member)).map(named);
      if (textOf(members) === expected) return;
      const wrong = `lists ${textOf(members)} instead of ${expected}`;
      if (members.filter(({ isLearner }) => isLearner).length > (learner === null ? 0 : 1)) {
        if (isLastAttempt) throw new UnverifiedError("membership-timeout", `${member} has caught up, but ${wrong}`);
        if (await cluster.servesLinearizable(member, BRIEFLY.timeoutMs))
          giveUpMs = Math.min(giveUpMs, performance.now() + CAUGHT_UP_TIMEOUT_MS);
      }
      throw new Error(`it ${wrong}`);
    };
    await this.#retry("the new membership", `confirmed by ${member}`, agrees, learner);
  }

  /** Resolves when a learner responds to clients. Rejects if it crashes, and on timeout. */
  async awaitLearner(learner: string): Promise<void> {
    const responds = (): Promise<unknown> => this.#operator.at(learner).kv.range(LOCAL_READ, BRIEFLY);
    await this.#retry(learner, "reached", responds, learner);
  }

  /**
   * Removes the added members in reverse order. They keep running until removed: one of two members has no quorum
   * alone.
   */
  async removeSpares(): Promise<void> {
    const { cluster } = this.#context;
    for (const [member, joiner] of [...this.#added].reverse()) {
      this.#context.recordStanding(member, "changing");
      cluster.expectRemoval(member);
      await this.#retry(member, "removed", async (through) => {
        // The MemberAdd may have succeeded although its response was lost.
        const id = joiner.newId ?? (await this.#membersAt(through)).find((each) => hasPeerUrls(joiner, each))?.id;
        if (id !== undefined) await this.#removeId(through, id);
      });
      const release = await keepDown(cluster, [member]);
      await cluster.removeSpare(member);
      this.#context.recordStanding(member, "outside");
      await Promise.all([release(), joiner.start()]);
      this.#added.delete(member);
    }
    this.releaseLock();
  }

  get #reconfiguration(): Reconfiguration {
    const { reconfiguration } = this.#context.cluster;
    assert(reconfiguration !== undefined, "a plan that changes fixed members is refused before its run");
    return reconfiguration;
  }

  #find(member: string): Promise<Member> {
    return this.#retry(member, "found", async (through) => {
      const members = await this.#membersAt(through);
      // See `awaitAgreement` for a voter that is listed without its name.
      const isNameless = ({ id, name }: Member): boolean =>
        name === "" && this.#context.cluster.nameOfId?.get(id) === member;
      const found = members.find(({ name }) => name === member) ?? members.find(isNameless);
      if (found === undefined) throw new Error("it is not in the member list");
      return found;
    });
  }

  async #restore(): Promise<void> {
    try {
      await (this.#added.size > 0 ? this.removeSpares() : this.readdRemoved(false));
    } catch (error) {
      for (const [member, { newId }] of this.#removed) if (newId === null) leaveDown(this.#context.cluster, member);
      throw error;
    }
  }

  releaseLock(): void {
    this.#unlock?.();
    this.#unlock = null;
  }

  /** Waits for other faults' membership changes, and holds further ones off until `releaseLock` or the undo. */
  async acquireLock(): Promise<void> {
    this.#unlock ??= await lockMembership(this.#context.cluster);
  }

  /** Adds, starts and promotes a member. Resumes where an earlier attempt failed. */
  async #join(member: string, joiner: Joiner, asLearner: boolean): Promise<void> {
    if (joiner.newId === null) await this.#add(member, joiner, asLearner);
    await joiner.start();
    if (joiner.newId === null) return;
    this.#context.recordStanding(member, "changing");
    const promote = async (through: string): Promise<void> => {
      const found = (await this.#membersAt(through)).find(({ id }) => id === joiner.newId);
      if (found === undefined) throw new Error("the responding member does not list it yet");
      if (!found.isLearner) return;
      changesOf(this.#context.cluster).promoted.add(found.id);
      await this.#change(through, "MemberPromote", ({ cluster }, options) => cluster.memberPromote(found.id, options));
    };
    await this.#retry(member, "promoted", promote, member);
    setLearner(this.#context.cluster, member, false);
  }

  async #add(member: string, joiner: Joiner, isLearner: boolean): Promise<void> {
    const { peerUrls } = joiner;
    if (joiner.oldId === null && !joiner.isStartedEarly) await this.#awaitPredecessorForgotten(member, joiner);
    this.#context.recordStanding(member, isLearner ? "outside" : "changing");
    const members = await this.#retry(member, "added", async (through) => {
      const members = await this.#membersAt(through);
      const found = members.find((each) => hasPeerUrls(joiner, each));
      if (found === undefined)
        try {
          const added = await this.#change(through, "MemberAdd", ({ cluster }, options) =>
            cluster.memberAdd({ peerUrls, isLearner }, options),
          );
          return added.members;
        } catch (error) {
          const voters = members.filter((each) => !each.isLearner);
          if (voters.length === 1 && !isLearner) await this.#startEarly(member, joiner, members);
          throw error;
        }
      // The removal failed, so the member keeps its data: wiping it would lose votes and entries that it acknowledged.
      if (found.id === joiner.oldId) return null;
      // A member has no name until it has started.
      if (found.name !== "" && !joiner.isStartedEarly)
        throw new Error("the responding member still lists its predecessor");
      return members;
    });
    setAbsence(this.#context.cluster, member, null);
    if (members === null) return;
    setLearner(this.#context.cluster, member, isLearner);
    const joins = members.flatMap((each) => each.peerUrls);
    if (!joiner.isStartedEarly) await this.#context.cluster.prepareToJoin(member, joins);
    joiner.newId = members.find((each) => hasPeerUrls(joiner, each))?.id ?? null;
    if (joiner.newId === null) return;
    this.#context.cluster.nameOfId?.set(joiner.newId, member);
    this.#context.cluster.reconfiguration?.expectJoin(member, this.#context.mayBeDisturbed ?? (() => true));
    if (!isLearner) return;
    const { beforeLearnerStarts } = changesOf(this.#context.cluster);
    for (const listener of [...beforeLearnerStarts]) await listener({ name: member, id: joiner.newId });
  }

  /**
   * A joining member takes its id from the first peer that responds. If that peer still lists a removed member with the
   * same URL, Go etcd takes the old id and etcd-ts refuses to start, which would be no fault of the store.
   */
  async #awaitPredecessorForgotten(member: string, joiner: Joiner): Promise<void> {
    const mayList = (peer: string): Promise<boolean> =>
      this.#operator
        .at(peer)
        .cluster.memberList({}, BRIEFLY)
        .then(
          ({ members }) => members.some((each) => each.name !== "" && hasPeerUrls(joiner, each)),
          // A paused peer responds with its stale list when it resumes. A spare rarely has a predecessor.
          () => this.#removed.has(member),
        );
    const isForgotten = async (): Promise<boolean> => {
      const peers = this.#operator.runningVoters().filter((name) => name !== member);
      return !(await Promise.all(peers.map(mayList))).includes(true);
    };
    const signal = this.#context.interrupted;
    const polling = { clock: nodeClock, intervalMs: 50, timeoutMs: STALE_PEER_TIMEOUT_MS, signal };
    if ((await pollUntil(isForgotten, polling)) === null && !signal.aborted)
      this.#context.log(`${member} is added although a peer may still list its predecessor, so its start may fail`);
  }

  async #membersAt(through: string): Promise<readonly Member[]> {
    const list = await this.#sender.send(through, "MemberList", ({ cluster }, options) =>
      cluster.memberList({}, options),
    );
    return list.members;
  }

  /** Removes a member. "Not found" counts as success: an earlier attempt may have succeeded without a response. */
  async #removeId(through: string, id: bigint): Promise<void> {
    changesOf(this.#context.cluster).removed.add(id);
    try {
      await this.#change(through, "MemberRemove", ({ cluster }, options) => cluster.memberRemove(id, options));
    } catch (error) {
      if (classifyError((error as Error).message) !== "member-not-found") throw error;
    }
  }

  #change<Response>(through: string, method: string, call: AdminCall<Response>): Promise<Response> {
    return this.#sender.exclusively(() => this.#sender.send(through, method, call));
  }

  /**
   * If a sole voter has added a second one and the response was lost, it has no quorum to confirm that until the new
   * member runs. If it has not, the member exits and is restarted until it has been added.
   */
  async #startEarly(member: string, joiner: Joiner, others: readonly Member[]): Promise<void> {
    if (joiner.isStartedEarly) return;
    await this.#context.cluster.prepareToJoin(member, [...others.flatMap((each) => each.peerUrls), ...joiner.peerUrls]);
    joiner.isStartedEarly = true;
    await joiner.start();
  }

  /**
   * Retries `step` against the other members that serve, in turn, until it succeeds. `done` is the verb for the error,
   * such as "removed". `joiner` names a new member without which the step cannot succeed. An `UnverifiedError` of the
   * step is final.
   */
  async #retry<T>(
    member: string,
    done: string,
    step: (through: string) => Promise<T>,
    joiner: string | null = null,
  ): Promise<T> {
    const { cluster, interrupted } = this.#context;
    // A change succeeds only once, so each member must have its chance to be asked first.
    let turn = this.#context.prng.below(2 ** 16);
    let reason = "";
    const attempt = async (): Promise<{ readonly result: T } | null> => {
      throwIfGivenUp(this.#context);
      const candidates = (await this.#rotation.serving()).filter((name) => name !== member);
      throwIfGivenUp(this.#context);
      try {
        const name = candidates[turn++ % candidates.length];
        if (name === undefined) throw new Error("no member is running");
        return { result: await step(name) };
      } catch (error) {
        if (error instanceof UnverifiedError) throw error;
        reason = error instanceof Error ? error.message : String(error);
        if (joiner !== null && memberOf(cluster, joiner)?.hasCrashed === true)
          throw new LostError(`${joiner} crashed while it was joining`);
        requireQuorum(cluster);
        this.#requireHealth(reason);
        if (!interrupted.aborted) return null;
        throw new Error(`${member} could not be ${done}: ${reason}`);
      }
    };
    const succeeded = await pollUntil(attempt, { clock: nodeClock, intervalMs: 250, timeoutMs: CHANGE_TIMEOUT_MS });
    this.#unhealthySinceMs = null;
    if (succeeded !== null) return succeeded.result;
    const text = `${member} could not be ${done} within ${CHANGE_TIMEOUT_MS / 1000} s: ${reason}`;
    const lastLine = joiner === null ? "" : clip(logTail(cluster.logFile(joiner), 1), LOG_LINE_MAX_CHARACTERS);
    const ofJoiner = lastLine === "" ? "" : `; the log of ${joiner} ends with: ${lastLine}`;
    throw new UnverifiedError("membership-timeout", text + ofJoiner);
  }

  /** A cluster that has a quorum still refuses some changes while a member is away, and Go etcd 3.4 every addition. */
  #requireHealth(refusal: string): void {
    if (classifyError(refusal) !== "unhealthy-cluster") return;
    const { cluster } = this.#context;
    this.#unhealthySinceMs ??= performance.now();
    if (performance.now() - this.#unhealthySinceMs > UNHEALTHY_TIMEOUT_MS)
      requireMembers(cluster, lastingMemberNames(cluster));
  }
}

function hasPeerUrls({ peerUrls }: Joiner, member: Member): boolean {
  return member.peerUrls.join() === peerUrls.join();
}
