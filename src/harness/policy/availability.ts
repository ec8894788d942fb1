/**
 * Follows a run's events, and tells from the consequences of its active faults who must serve. Recovery times are not
 * its concern: checks/liveness/disruptions.ts adds them.
 */
import { type Consequence, type ExplainableError, explainsNothing } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import { membersAfter } from "../model/membership.ts";
import { hasQuorumWithout } from "./exempt.ts";

export class Availability {
  #voters: readonly string[];
  readonly #faults = new Map<string, Consequence | undefined>();
  /** The faults that have a maintenance call under way. */
  readonly #calling = new Set<string>();
  /** The members that have exited without a crash and will be restarted, as after a kill from outside the run. */
  readonly #down = new Set<string>();
  readonly #lostNs = new Map<string, number>();
  readonly #behind = new Set<string>();

  /** `voters` are those at the start of the run. */
  constructor(voters: readonly string[]) {
    this.#voters = voters;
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

  /** Whether no member has to serve: there is no quorum, or the effect of a fault is unknown. */
  get isExempt(): boolean {
    if (this.#down.size > 0 || [...this.#faults.values()].includes(undefined)) return true;
    const away = this.#away;
    const absent = this.#voters.filter((member) => away.includes(member) || this.#lostNs.has(member));
    return absent.length > 0 && !hasQuorumWithout(absent.length, this.#voters.length);
  }

  /** Whether a fault is active that can explain anything. */
  get hasFault(): boolean {
    return this.isExempt || !this.#consequences().every(explainsNothing);
  }

  /** The errors that any member may return because of an active fault, and because of a maintenance call. */
  get explained(): Record<"errors" | "errorsDuringCalls", readonly ExplainableError[]> {
    return {
      errors: this.#consequences().flatMap(({ errors = [] }) => errors),
      errorsDuringCalls: [...this.#calling].flatMap((fault) => this.#faults.get(fault)?.errorsDuringCalls ?? []),
    };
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
      case "caught-up":
        return this.#catchUp(event.members);
      case "member-started":
        // A fault that restarts several members heals only with the last, which may take seconds more.
        return this.#down.delete(event.member) || this.takenOut.includes(event.member);
      case "member-removed":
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
    const isUnknown = consequence === undefined || consequence.errors !== undefined;
    for (const member of isUnknown ? this.#voters : (consequence.members ?? [])) this.#behind.add(member);
    return takesOut(consequence);
  }

  #catchUp(members: readonly string[]): boolean {
    const wasExempt = this.isExempt;
    for (const member of members) this.#behind.delete(member);
    return wasExempt && !this.isExempt;
  }

  #lose({ member, atNs }: { readonly member: string; readonly atNs: number }): void {
    this.#down.delete(member);
    if (this.#voters.includes(member) && !this.#lostNs.has(member)) this.#lostNs.set(member, atNs);
  }

  #consequences(): readonly Consequence[] {
    return [...this.#faults.values()].filter((consequence) => consequence !== undefined);
  }
}

function takesOut(consequence: Consequence | undefined): boolean {
  return consequence === undefined || consequence.members !== undefined || consequence.clients !== undefined;
}
