/**
 * Follows a run's events, and tells from the consequences of its active faults who must serve. Recovery times are not
 * its concern: checks/liveness/disruptions.ts adds them.
 */
import { type Consequence, type ExplainableError, explainsNothing, type Standing } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import { membersAfter } from "../model/membership.ts";
import { hasQuorumWithout } from "./exempt.ts";
import { type ClusterView, delayedMembers, lacksQuorum, workingMajority } from "./majority.ts";
import { Network, type Timing } from "./network.ts";

export class Availability {
  #voters: readonly string[];
  readonly #faults = new Map<string, Consequence | undefined>();
  /** The faults that have a maintenance call under way. */
  readonly #calling = new Set<string>();
  /** The members that have exited without a crash and will be restarted, as after a kill from outside the run. */
  readonly #down = new Set<string>();
  readonly #lostNs = new Map<string, number>();
  readonly #behind = new Set<string>();
  /** Unlike `#voters`, these follow the membership changes that a fault undoes again. */
  readonly #standings = new Map<string, Standing>();
  readonly #timing: Timing | null;
  #leader: string | null = null;

  /** `voters` are those at the start of the run. Without a `timing`, every delay explains errors on every member. */
  constructor(voters: readonly string[], timing: Timing | null = null) {
    this.#voters = voters;
    this.#timing = timing;
  }

  /** The active faults by name, each with its consequence if it states one. */
  get faults(): ReadonlyMap<string, Consequence | undefined> {
    return this.#faults;
  }

  /** When each voter crashed or refused to start. It stays down, so the others must serve without it. */
  get lostNs(): ReadonlyMap<string, number> {
    return this.#lostNs;
  }

  /** The voters that are back from a fault, and have not been seen to catch up. */
  get behind(): readonly string[] {
    return this.#voters.filter((member) => this.#behind.has(member) && !this.#lostNs.has(member));
  }

  get takenOut(): readonly string[] {
    return this.#consequences().flatMap(({ members = [] }) => members);
  }

  /**
   * While a member is taken out, one that is still behind cannot help to form a quorum. In a complete cluster it has
   * the recovery time to catch up, and no more.
   */
  get #away(): readonly string[] {
    const { takenOut } = this;
    return takenOut.length === 0 ? [] : [...new Set([...takenOut, ...this.behind])];
  }

  /** The members that need not serve their clients, even if the others must. */
  get excused(): readonly string[] {
    return [...new Set([...this.#away, ...this.#consequences().flatMap(({ clients = [] }) => clients)])];
  }

  /** Whether any single request may fail: there is no quorum, or a fault demands no more than the floor. */
  get isExempt(): boolean {
    if (this.#down.size > 0 || [...this.#faults.values()].some(excusesAnyError)) return true;
    if (this.#exceedsPromise) return true;
    if (this.#consequences().some(({ promise }) => promise?.isServing === true)) return false;
    const { length } = this.#absent;
    return length > 0 && !hasQuorumWithout(length, this.#voters.length);
  }

  get #absent(): readonly string[] {
    const away = this.#away;
    return this.#voters.filter((member) => away.includes(member) || this.#lostNs.has(member));
  }

  /** Whether some role of a target file has lost more processes than the file says it may. */
  get #exceedsPromise(): boolean {
    const consequences = this.#consequences();
    return consequences.some(({ promise }) => {
      if (promise === undefined) return false;
      const ofRole = consequences.filter((other) => other.promise?.role === promise.role);
      const lost = promise.isServing ? this.#absent : ofRole.flatMap(({ members = [] }) => members);
      return new Set(lost).size > promise.mayLose;
    });
  }

  /** The processes that are taken out under a target file's promise, in roles whose leader the run does not follow. */
  get lostWithoutLeader(): readonly string[] {
    return this.#consequences().flatMap(({ promise, members = [] }) =>
      promise === undefined || (promise.isServing && this.#leader !== null) ? [] : members,
    );
  }

  /** Whether a fault is active that can explain anything. */
  get hasFault(): boolean {
    return this.isExempt || !this.#consequences().every(explainsNothing);
  }

  /** The errors that any member may return because of an active fault, and because of a maintenance call. */
  get explained(): Record<"errors" | "errorsDuringCalls", readonly ExplainableError[]> {
    const areAllDelayed = this.delayed === "all";
    return {
      errors: this.#consequences().flatMap(({ errors = [], links }) =>
        links === undefined || areAllDelayed ? errors : [],
      ),
      errorsDuringCalls: [...this.#calling].flatMap((fault) => this.#faults.get(fault)?.errorsDuringCalls ?? []),
    };
  }

  /** Whether a fault has calls under way that may be queueing up. */
  get hasQueuedCalls(): boolean {
    const calling = [...this.#calling].map((fault) => this.#faults.get(fault));
    return calling.some((consequence) => consequence?.errorsDuringCalls !== undefined && !consequence.awaitsCalls);
  }

  /** The members on which the faults that slow links down explain their errors. */
  get delayed(): readonly string[] | "all" {
    if (!this.#consequences().some(slowsLinks)) return [];
    return this.#timing === null ? "all" : delayedMembers(this.#view());
  }

  /**
   * The members whose writes the floor covers. Null if it does not apply: a correct cluster may commit nothing, or no
   * fault has lifted the limit on errors, which demands more.
   */
  get floorMembers(): readonly string[] | null {
    const consequences = this.#consequences();
    if (consequences.length < this.#faults.size) return null;
    if (consequences.some(({ demands }) => demands === "nothing")) return null;
    if (!consequences.some(leavesFloor) || this.#exceedsPromise) return null;

    const view = this.#view();
    const majority = workingMajority(view);
    if (majority === null) return null;
    const withoutClients = consequences.flatMap(({ clients = [] }) => clients);
    return view.network.withSoundClients(majority).filter((member) => !withoutClients.includes(member));
  }

  /** Whether the store is known to be down by design. */
  get lacksQuorum(): boolean {
    if (this.#exceedsPromise) return true;
    return this.#consequences().some(({ demands }) => demands === "nothing") || lacksQuorum(this.#view());
  }

  /** Whether no fault excuses any member or any error. */
  get isUndisturbed(): boolean {
    return !this.isExempt && this.excused.length === 0 && Object.values(this.explained).flat().length === 0;
  }

  mustServe(member: string): boolean {
    return !this.isExempt && !this.excused.includes(member) && !this.#lostNs.has(member);
  }

  /** Takes the next event. Returns whether it is a change that the whole cluster may need to recover from. */
  advance(event: RunEvent): boolean {
    this.#voters = membersAfter(this.#voters, event);
    switch (event.kind) {
      case "fault-injected":
        this.#faults.set(event.fault, event.consequence);
        return takesOut(event.consequence);
      case "fault-healed":
        return this.#heal(event.fault);
      case "calls-started":
        this.#calling.add(event.fault);
        return false;
      case "calls-ended":
        this.#calling.delete(event.fault);
        return false;
      case "fault-stepped":
        this.#standings.set(event.member, event.standing);
        return true;
      case "leader":
        this.#leader = event.member;
        return false;
      case "caught-up":
        return this.#catchUp(event.members);
      case "member-started":
        // A fault that restarts several members heals only with the last, which may take seconds more.
        return this.#down.delete(event.member) || this.takenOut.includes(event.member);
      case "member-removed":
        this.#standings.delete(event.member);
        return this.#down.delete(event.member);
      case "member-refused":
        this.#lose(event);
        return true;
      case "member-exited":
        if (event.crashed) this.#lose(event);
        else if (this.#voters.includes(event.member)) this.#down.add(event.member);
        return true;
      default:
        return false;
    }
  }

  #heal(fault: string): boolean {
    const consequence = this.#faults.get(fault);
    if (!this.#faults.delete(fault)) return false;
    // A slow link leaves a member behind too.
    const isUnknown = excusesAnyError(consequence) || consequence?.errors !== undefined;
    for (const member of isUnknown ? this.#voters : (consequence?.members ?? [])) this.#behind.add(member);
    return takesOut(consequence);
  }

  #catchUp(members: readonly string[]): boolean {
    const wasExempt = this.isExempt;
    for (const member of members) this.#behind.delete(member);
    return wasExempt && !this.isExempt;
  }

  #lose({ member, atNs }: { readonly member: string; readonly atNs: number }): void {
    this.#down.delete(member);
    // A spare that crashes still counts towards the size of the quorum.
    if (this.#standings.get(member) === "voting") this.#standings.set(member, "changing");
    if (this.#voters.includes(member) && !this.#lostNs.has(member)) this.#lostNs.set(member, atNs);
  }

  #view(): ClusterView {
    const consequences = this.#consequences();
    const { takenOut } = this;
    const outThroughout = consequences.flatMap(({ demands, members = [] }) => (demands === undefined ? members : []));
    const impaired = consequences.flatMap((consequence) => consequence.impaired ?? []);
    const known = [...new Set([...this.#voters, ...this.#standings.keys()])];

    const voters = known.filter((name) => this.#standings.get(name) !== "outside");
    const running = voters.filter(
      (name) => !outThroughout.includes(name) && !this.#down.has(name) && !this.#lostNs.has(name),
    );
    const present = running.filter((name) => !takenOut.includes(name) && this.#standings.get(name) !== "changing");
    const fit = present.filter((name) => !impaired.includes(name) && !this.#behind.has(name));
    const hasImpaired = running.some((name) => impaired.includes(name));
    const linkFaults = consequences.flatMap(({ links }) => links ?? []);
    return {
      voters,
      running,
      present,
      fit,
      hasImpaired,
      leader: this.#leader,
      network: new Network(linkFaults, this.#timing),
    };
  }

  #consequences(): readonly Consequence[] {
    return [...this.#faults.values()].filter((consequence) => consequence !== undefined);
  }
}

function takesOut(consequence: Consequence | undefined): boolean {
  return excusesAnyError(consequence) || consequence?.members !== undefined || consequence?.clients !== undefined;
}

function leavesFloor({ demands, links, awaitsCalls }: Consequence): boolean {
  return demands === "floor" || links !== undefined || awaitsCalls === true;
}

export function excusesAnyError(consequence: Consequence | undefined): boolean {
  return consequence === undefined || consequence.demands !== undefined;
}

export function slowsLinks(consequence: Consequence | undefined): boolean {
  return consequence?.links !== undefined && consequence.errors !== undefined;
}
