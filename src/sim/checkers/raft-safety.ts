/**
 * Tracks every machine's log from its WAL writes and completed syncs, and checks Raft's invariants after every event:
 *
 * - There is at most one leader per term, elected by the durable votes of a quorum. A durable vote never changes.
 * - All members agree on each committed entry. A log's base is committed, with the configuration of that index.
 * - A committed or acknowledged entry is synced on a quorum. No member applies an entry before syncing it.
 * - A leader commits only by an entry of its own term. No request is committed twice.
 * - Configuration changes do not overlap.
 * - A restart recovers everything that was durable, and nothing that was not written.
 *
 * It also feeds the committed entries to the reference model.
 */
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { BucketReader } from "../../etcd/backend/backend.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Configuration, Entry, HardState, LogBase, MemberStatus } from "../../etcd/model.ts";
import { machineName, machineOf, nameOf, type World } from "../world/world.ts";
import { type Batch, EMPTY_BASE, isSameConfiguration, isSameEntry, isSameLog, KnownLog, spanOf } from "./known-log.ts";
import type { ReferenceModel } from "./reference-model.ts";
import { keysDifference } from "./store-contents.ts";

class Tracked {
  /** The log as written, synced or not. */
  written: KnownLog;
  /** The log as synced. */
  durable: KnownLog;
  hardState: HardState | null = null;
  /** Batches written but not yet synced, oldest first. */
  pending: Batch[] = [];
  readonly votes = new Map<number, MemberId>();
  /** The last index that was compared with the committed log since the process started. */
  compared = 0;
  /** The highest applied index known to be durable in the store. */
  stored = 0;
  /**
   * The log index of the store or snapshot being loaded. The member's revision is checked only once it has applied this
   * index.
   */
  loadedAt = 0;
  /** The member's configuration and the one in its log, as of the last comparison. Used to skip repeated checks. */
  agreed: readonly [Configuration, Configuration] | null = null;
  /** The member's previous status; null after a restart. */
  last: MemberStatus | null = null;

  constructor(base: LogBase) {
    this.written = new KnownLog(base);
    this.durable = new KnownLog(base);
  }
}

/** The log that a process recovered from its disk. */
export interface RecoveredLog {
  /** Null if the log has no snapshot record, so that it starts at the machine's initial base. */
  readonly base: LogBase | null;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** Status fields that never decrease while a process runs. */
const MONOTONIC_FIELDS = ["term", "commitIndex", "appliedIndex", "revision"] as const;

export class RaftSafety {
  readonly #world: World;
  readonly #model: ReferenceModel;
  /** For each committed index, the configurations whose quorum could have committed it. */
  readonly #quorums = new Map<number, readonly Configuration[]>();
  readonly #machines: readonly Tracked[];
  readonly #leaders = new Map<number, MemberId>();
  /** For each term, its leader's log just after the election. All later entries are of that term. */
  readonly #inheritedLogs = new Map<number, KnownLog>();
  /** The index of each committed request, by its id. */
  readonly #requests = new Map<bigint, number>();
  #leadingTerm = 0;
  /** For each term, when its leader was first observed. */
  readonly #ledSinceUs = new Map<number, number>();
  /** The committed log, up to the highest commit index of any member. */
  readonly #committed: KnownLog;
  #highestApplied = 0;
  readonly #changesSeen = new WeakSet<Entry>();
  readonly #listeners: ((before: Configuration, after: Configuration) => void)[] = [];

  /** `bootstrap` is the log base of the initial members; all other machines start empty. */
  constructor(world: World, model: ReferenceModel, bootstrap: LogBase, machines: number) {
    this.#world = world;
    this.#model = model;
    this.#committed = new KnownLog(bootstrap);
    this.#machines = Array.from({ length: machines }, (_, number) => {
      const isInitial = bootstrap.configuration.voters.some((voter) => machineOf(voter) === number);
      return new Tracked(isInitial ? bootstrap : EMPTY_BASE);
    });
  }

  get committedIndex(): number {
    return this.#committed.lastIndex;
  }

  /**
   * The index up to which a linearizable read that starts now must see the log. That is the commit index, except that a
   * sole member may serve reads before an entry that it is still applying, whose effects no client can have seen.
   */
  get visibleIndex(): number {
    const { voters, learners } = this.configuration;
    return voters.length + learners.length === 1 ? this.#highestApplied : this.committedIndex;
  }

  /** The configuration as of the last committed entry. */
  get configuration(): Configuration {
    return this.#committed.configuration;
  }

  /** The highest term that had a leader; 0 if none had. */
  get leadingTerm(): number {
    return this.#leadingTerm;
  }

  /** When the leader of `term` was first observed; Infinity if the term had none. */
  ledSinceUs(term: number): number {
    return this.#ledSinceUs.get(term) ?? Number.POSITIVE_INFINITY;
  }

  leaderOf(term: number): MemberId {
    return this.#leaders.get(term) ?? NO_MEMBER;
  }

  /** The term of the entry at `index` in the log of the leader of `term`; undefined if that term had no leader. */
  leadersTermAt(term: number, index: number): number | undefined {
    const log = this.#inheritedLogs.get(term);
    if (log === undefined) return undefined;
    return index > log.lastIndex ? term : (log.termAt(index) ?? this.#committed.termAt(index));
  }

  /** The configuration as of a committed entry. */
  configurationAt(index: number): Configuration {
    return this.#committed.configurationAt(index);
  }

  /** A machine's log as written and as synced, and its synced hard state. */
  logsOf(machine: number): {
    readonly written: KnownLog;
    readonly durable: KnownLog;
    readonly hardState: HardState | null;
  } {
    return this.#tracked(machine);
  }

  isMember(id: MemberId): boolean {
    const { voters, learners } = this.configuration;
    return voters.includes(id) || learners.includes(id);
  }

  /** Calls `listener` whenever a configuration change is committed. */
  onConfiguration(listener: (before: Configuration, after: Configuration) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns whether the batch overwrites entries. */
  written(machine: number, batch: Batch): boolean {
    const tracked = this.#tracked(machine);
    tracked.pending.push(batch);
    const [first] = batch.entries;
    const replaces = first !== undefined && first.index <= tracked.written.lastIndex;
    if (replaces) this.#world.count("entries replaced");
    if (batch.snapshot !== null) this.#expectCommitted(machine, batch.snapshot.base);
    tracked.written.apply(batch);
    return replaces;
  }

  synced(machine: number): void {
    const tracked = this.#tracked(machine);
    const batch = tracked.pending.shift();
    if (batch === undefined) {
      this.#world.fail("restart", `${machineName(machine)}: more syncs than batches`);
      return;
    }
    tracked.durable.apply(batch);
    if (batch.hardState !== null) this.#save(machine, batch.hardState);
  }

  /**
   * Returns a function that says why a recovered log is wrong, or null. It must be the log that is durable now, plus a
   * prefix of the unsynced batches.
   */
  recoveryCheck(machine: number): (recovered: RecoveredLog) => string | null {
    const tracked = this.#tracked(machine);
    const [expected, pending] = [tracked.durable.copy(), [...tracked.pending]];
    let saved = tracked.hardState;
    return ({ base, hardState, entries }) => {
      const log = new KnownLog(base ?? expected.base, entries);
      const durable = `${spanOf(expected)}, term ${saved?.term ?? 0}`;
      while (!isSameLog(log, expected) || !isSameVote(saved, hardState)) {
        const batch = pending.shift();
        if (batch === undefined)
          return `recovers ${spanOf(log)}, term ${hardState.term}, which is not its durable log (${durable}) plus a prefix of later writes`;
        expected.apply(batch);
        saved = batch.hardState ?? saved;
      }
      return null;
    };
  }

  /** Whether the machine has written batches whose sync has not been reported. */
  hasUnsynced(machine: number): boolean {
    return this.#tracked(machine).pending.length > 0;
  }

  /** Checks the log that a new process has recovered, which is durable from now on. */
  restarted(machine: number, recovered: RecoveredLog): void {
    const tracked = this.#tracked(machine);
    const { base, hardState, entries } = recovered;
    const why = this.recoveryCheck(machine)(recovered);
    this.#world.check(why === null, "restart", () => `${machineName(machine)} ${why}`);
    const log = new KnownLog(base ?? tracked.durable.base, entries);
    tracked.durable = log.copy();
    tracked.written = log;
    tracked.pending = [];
    tracked.compared = 0;
    tracked.last = null;
    this.#save(machine, hardState);
  }

  /** Checks a recovered store: it must match a prefix of the committed log that includes all that was durable. */
  storeRecovered(machine: number, store: BucketReader, storedIndex: number): void {
    const tracked = this.#tracked(machine);
    const isEnough = storedIndex >= tracked.stored && storedIndex <= this.committedIndex;
    this.#world.check(isEnough || storedIndex <= EMPTY_BASE.index, "restart", () => {
      const text = `${machineName(machine)} had ${tracked.stored} entries durable in its store but recovered ${storedIndex}`;
      return `${text}, with ${this.committedIndex} committed`;
    });
    const difference = isEnough ? keysDifference(store, this.#model, storedIndex) : null;
    this.#world.check(difference === null, "restart", () => {
      return `${machineName(machine)} recovered a store at index ${storedIndex} that differs from the log: ${difference}`;
    });
    tracked.stored = storedIndex;
    tracked.loadedAt = storedIndex;
  }

  /** The machine is replacing its state with a snapshot. */
  installing(machine: number, base: LogBase): void {
    this.#tracked(machine).loadedAt = base.index;
  }

  /** Checks a member after an event. `storedIndex` is the applied index that is durable in its store. */
  observe(machine: number, member: Pick<Member, "status" | "configuration">, storedIndex: number): void {
    const { status, configuration } = member;
    const { role, term, leader, identity, commitIndex, appliedIndex, revision } = status;
    const tracked = this.#tracked(machine);
    if (storedIndex < tracked.stored)
      this.#world.fail(
        "went back",
        `${machineName(machine)}: its store went back from index ${tracked.stored} to ${storedIndex}`,
      );
    tracked.stored = storedIndex;
    this.#highestApplied = Math.max(this.#highestApplied, appliedIndex);
    if (role === "leader") this.#leads(machine, identity.member, term);
    if (role === "leader" && commitIndex > this.committedIndex) this.#expectOwnTerm(machine, term, commitIndex);
    for (let index = Math.max(tracked.compared, tracked.written.base.index) + 1; index <= commitIndex; index++)
      this.#compare(machine, index);
    tracked.compared = Math.max(tracked.compared, commitIndex);
    this.#expectSingleChanges(machine);
    const elected = this.#leaders.get(term) ?? NO_MEMBER;
    this.#world.check(leader === NO_MEMBER || leader === elected, "two leaders", () => {
      return `${machineName(machine)} reports ${nameOf(leader)} as the leader of term ${term}, which elected ${nameOf(elected)}`;
    });
    if (appliedIndex > tracked.durable.lastIndex || appliedIndex > this.committedIndex) {
      const far = `${tracked.durable.lastIndex} synced, ${this.committedIndex} committed`;
      this.#world.fail("applied before synced", `${machineName(machine)} has applied ${appliedIndex}, with ${far}`);
    } else if (appliedIndex >= tracked.loadedAt && revision !== this.#model.revisionAt(appliedIndex)) {
      const expected = this.#model.revisionAt(appliedIndex);
      const text = `${machineName(machine)} is at revision ${revision} at index ${appliedIndex}, the reference model at ${expected}`;
      this.#world.fail("state differs from the twin", text);
    }
    this.#expectForward(machine, status);
    this.#expectConfiguration(machine, configuration);
    tracked.last = status;
  }

  /** An older entry may be on a quorum and still be overwritten (Raft paper, section 5.4.2, figure 8). */
  #expectOwnTerm(machine: number, term: number, index: number): void {
    const entryTerm = this.#tracked(machine).written.termAt(index) ?? term;
    this.#world.check(entryTerm === term, "not on a quorum", () => {
      return `${machineName(machine)}, the leader of term ${term}, committed up to entry ${index} of term ${entryTerm}`;
    });
  }

  /** The member's configuration must be that of its log, also after installing a snapshot. */
  #expectConfiguration(machine: number, configuration: Configuration): void {
    const tracked = this.#tracked(machine);
    const { configuration: logged } = tracked.written;
    // Configurations rarely change, so skip the check if both are the same objects as last time.
    if (tracked.agreed?.[0] === configuration && tracked.agreed[1] === logged) return;
    tracked.agreed = [configuration, logged];
    this.#world.check(isSameConfiguration(configuration, logged), "members disagree", () => {
      const text = `${machineName(machine)} uses the configuration ${membersText(configuration)}`;
      return `${text}, but its log has ${membersText(logged)}`;
    });
  }

  #expectForward(machine: number, status: MemberStatus): void {
    const { last, loadedAt } = this.#tracked(machine);
    if (last === null) return;
    for (const what of MONOTONIC_FIELDS) {
      if (status[what] >= last[what] || (what === "revision" && status.appliedIndex < loadedAt)) continue;
      this.#world.fail("went back", `${machineName(machine)}: ${what} went back from ${last[what]} to ${status[what]}`);
    }
  }

  /** Why the entry at `index` is not durable; null if it is synced on a quorum of its own or a later configuration. */
  whyNotDurableAt(index: number): string | null {
    const later = this.#committed.configured.filter((each) => each.index > index);
    return this.#whyNotDurable(index, [
      ...(this.#quorums.get(index) ?? []),
      ...later.map((each) => each.configuration),
    ]);
  }

  #whyNotDurable(index: number, configurations: readonly Configuration[]): string | null {
    let text = "no member has committed it";
    for (const { voters } of configurations) {
      const holders = voters.filter((voter) => this.#holds(voter, index)).length;
      if (2 * holders > voters.length) return null;
      text = `only ${holders} of ${voters.length} have synced it`;
    }
    return text;
  }

  #holds(voter: MemberId, index: number): boolean {
    const { durable } = this.#tracked(machineOf(voter));
    return durable.base.index >= index || isSameEntry(durable.at(index), this.#committed.at(index));
  }

  #leads(machine: number, member: MemberId, term: number): void {
    const known = this.#leaders.get(term);
    if (known === member) return;
    if (known !== undefined) {
      this.#world.fail("two leaders", `term ${term} has the leaders ${nameOf(known)} and ${nameOf(member)}`);
      return;
    }
    this.#leaders.set(term, member);
    this.#leadingTerm = Math.max(this.#leadingTerm, term);
    this.#inheritedLogs.set(term, this.#tracked(machine).written.copy());
    this.#ledSinceUs.set(term, this.#world.scheduler.nowUs);
    this.#world.count("leaders elected");
    const { voters } = this.#tracked(machine).written.configuration;
    const votes = voters.filter((voter) => this.#tracked(machineOf(voter)).votes.get(term) === member).length;
    this.#world.check(2 * votes > voters.length, "not elected", () => {
      return `${nameOf(member)} leads in term ${term} with ${votes} durable votes of ${voters.length} voters`;
    });
  }

  #save(machine: number, hardState: HardState): void {
    const tracked = this.#tracked(machine);
    tracked.hardState = hardState;
    const { term, vote } = hardState;
    const known = tracked.votes.get(term) ?? NO_MEMBER;
    if (known !== NO_MEMBER && known !== vote) {
      const now = vote === NO_MEMBER ? "no member" : nameOf(vote);
      const text = `${machineName(machine)} had voted for ${nameOf(known)} in term ${term}, and now for ${now}`;
      this.#world.fail("vote changed", text);
    }
    tracked.votes.set(term, vote);
  }

  #compare(machine: number, index: number): void {
    const { written } = this.#tracked(machine);
    const entry = written.at(index);
    if (entry === undefined) {
      const text = `${machineName(machine)} has commit index ${index}, beyond the end of its log`;
      this.#world.fail("committed entries differ", text);
      return;
    }
    if (index <= this.committedIndex) {
      const agreed = this.#committed.at(index);
      this.#world.check(isSameEntry(entry, agreed), "committed entries differ", () => {
        return `${machineName(machine)} committed ${sizeOf(entry)} at ${index}, another member ${sizeOf(agreed)}`;
      });
      return;
    }
    const before = this.#committed.configuration;
    this.#committed.apply({ snapshot: null, entries: [entry] });
    if (entry.kind === "config")
      for (const listener of this.#listeners) listener(before, this.#committed.configuration);
    this.#world.mixDigest(entry.term);
    const quorums = quorumsAt(written, index);
    this.#quorums.set(index, quorums);
    const lack = this.#whyNotDurable(index, quorums);
    this.#world.check(lack === null, "not on a quorum", () => {
      return `${machineName(machine)} committed entry ${index} of term ${entry.term}, but ${lack}`;
    });
    const request = this.#model.replay(entry);
    if (request === null) return;
    const earlier = this.#requests.get(request);
    this.#world.check(
      earlier === undefined,
      "applied twice",
      () => `entries ${earlier} and ${index} have one request id`,
    );
    this.#requests.set(request, index);
  }

  /** Checks that a log base (the snapshot position) is a committed entry, with the configuration of that index. */
  #expectCommitted(machine: number, { index, term, configuration }: LogBase): void {
    const isKnown = index <= this.committedIndex && index >= this.#committed.base.index;
    const agreed = isKnown ? this.#committed.termAt(index) : undefined;
    this.#world.check(agreed === term, "committed entries differ", () => {
      const known = agreed === undefined ? "that entry is not committed" : `that entry is of term ${agreed}`;
      return `${machineName(machine)} starts its log after entry ${index} of term ${term}, but ${known}`;
    });
    if (agreed !== term) return;
    const then = this.#committed.configurationAt(index);
    this.#world.check(isSameConfiguration(then, configuration), "members disagree", () => {
      const text = `as of entry ${index}, ${machineName(machine)} has the configuration ${membersText(configuration)}`;
      return `${text}, not ${membersText(then)}`;
    });
  }

  /**
   * A leader may propose a change only after the previous one and an entry of its own term are committed (Raft
   * dissertation, section 4.1).
   */
  #expectSingleChanges(machine: number): void {
    const { written } = this.#tracked(machine);
    for (const [i, { index }] of written.configured.entries()) {
      const entry = written.at(index) as Entry;
      if (this.#changesSeen.has(entry)) continue;
      this.#changesSeen.add(entry);
      const before = written.configured[i - 1]?.index ?? written.base.index;
      let known = Math.min(index - 1, this.committedIndex);
      while (known > this.#committed.base.index && (this.#committed.termAt(known) as number) > entry.term) known--;
      const isOfTerm = this.#committed.termAt(known) === entry.term;
      this.#world.check(before <= this.committedIndex && isOfTerm, "changes overlap", () => {
        const text = `${machineName(machine)} wrote a configuration change at ${index} in term ${entry.term}`;
        return `${text} after one at ${before}, with ${this.committedIndex} entries committed`;
      });
    }
  }

  #tracked(machine: number): Tracked {
    return this.#machines[machine] as Tracked;
  }
}

function isSameVote(saved: HardState | null, found: HardState): boolean {
  const { term, vote } = saved ?? { term: 0, vote: NO_MEMBER };
  return term === found.term && vote === found.vote;
}

function sizeOf(entry: Entry | undefined): string {
  return entry === undefined ? "nothing" : `${entry.data.length} bytes of term ${entry.term}`;
}

function membersText({ voters, learners }: Configuration): string {
  return [...voters.map(nameOf), ...learners.map((id) => `${nameOf(id)} (learner)`)].join(", ");
}

/**
 * The configurations that may commit an entry: the one at its index, or any later one in the log, since a leader uses
 * the latest it has written. A sole voter also commits the addition of a second voter alone.
 */
function quorumsAt(log: KnownLog, index: number): readonly Configuration[] {
  const before = log.configurationAt(index - 1);
  const later = log.configured.filter((each) => each.index > index).map((each) => each.configuration);
  return [...(before.voters.length === 1 ? [before] : []), log.configurationAt(index), ...later];
}
