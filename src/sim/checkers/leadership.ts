/**
 * Checks the timers that keep a cluster available under a lasting fault, by what each member has heard and when. Safety
 * does not depend on them, and the end of a fault hides their mistakes.
 *
 * - A leader steps down if no quorum responds (CheckQuorum) or its removal is committed, and for no other reason.
 * - A follower gives up on a silent leader, and a voter without a leader campaigns.
 * - A member that has just heard from its leader neither campaigns nor grants a pre-vote (Raft dissertation, 4.2.3).
 *
 * Times are in `Observed.runningUs`. The bounds are far from the election timeout on either side, so that neither clock
 * drift nor a different randomization can cross them.
 */
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Configuration, MemberStatus, Message } from "../../etcd/model.ts";
import type { MemberObserver, Observed } from "../world/observer.ts";
import { machineOf, nameOf, type World } from "../world/world.ts";
import type { Batch } from "./known-log.ts";
import type { RaftSafety } from "./raft-safety.ts";

/** In election timeouts: no timer has run out before the first, and every timer has after the second. */
const RECENT = 0.4;
const OVERDUE = 3;
const NEVER = Number.NEGATIVE_INFINITY;

/** When a peer's messages of its latest term arrived. */
class Contact {
  term = 0;
  anyUs = NEVER;
  /** An append or a heartbeat, and a response to one. */
  ledUs = NEVER;
  respondedUs = NEVER;
  /** The same two, as of an earlier turn that has certainly stepped them. */
  steppedLedUs = NEVER;
  steppedRespondedUs = NEVER;
  /** A request for a vote, of any term. */
  ballotUs = NEVER;
}

/** What one process has heard and done. */
class Timers {
  readonly contacts: Contact[];
  status: MemberStatus | null = null;
  configuration: Configuration | null = null;
  /** When the role, the term, the leader or the configuration last changed. */
  changedUs = 0;
  /** When a late response to a pre-vote arrived, which can end a campaign within the turn that began it. */
  tallyUs = NEVER;
  vote: MemberId = NO_MEMBER;
  removedUs: number | null = null;
  /** Pre-votes by candidate and term: those it may grant, those it must refuse, and those it has just granted. */
  readonly permitted = new Set<string>();
  readonly refusable = new Set<string>();
  granted: Message[] = [];
  /** The contacts whose messages the current turn has stepped. A tick may have preceded them within that turn. */
  readonly justStepped = new Set<Contact>();

  constructor(machines: number) {
    this.contacts = Array.from({ length: machines }, () => new Contact());
  }

  /** When a member was last heard in this term, or in a later one, to which the next turn will move. */
  heardUs(term: number, id: MemberId): number {
    const contact = this.contacts[machineOf(id)];
    return contact !== undefined && contact.term >= term ? contact.anyUs : NEVER;
  }

  /** The contact with a member, if it is of this term. */
  in(term: number, id: MemberId): Contact | null {
    const contact = this.contacts[machineOf(id)];
    return contact?.term === term ? contact : null;
  }
}

export class LeadershipChecker implements MemberObserver {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #machines: number;
  readonly #timers: Timers[] = [];
  readonly #recentUs: number;
  readonly #overdueUs: number;

  constructor(world: World, safety: RaftSafety, machines: number) {
    this.#world = world;
    this.#safety = safety;
    this.#machines = machines;
    this.#recentUs = RECENT * world.scenario.electionMs * 1000;
    this.#overdueUs = OVERDUE * world.scenario.electionMs * 1000;
  }

  started({ number }: Observed): void {
    const timers = new Timers(this.#machines);
    timers.vote = this.#safety.logsOf(number).hardState?.vote ?? NO_MEMBER;
    this.#timers[number] = timers;
  }

  arrived({ number, runningUs }: Observed, message: Message): void {
    const timers = this.#timers[number] as Timers;
    const { kind, from, term } = message;
    const contact = timers.contacts[machineOf(from)] as Contact;
    if (kind === "pre-vote") {
      const isRefusable = term > (timers.status?.term ?? 0) && this.#hasLeader(timers, runningUs);
      (isRefusable ? timers.refusable : timers.permitted).add(`${from} ${term}`);
    } else if (kind === "pre-vote-response") timers.tallyUs = runningUs;
    else if (kind === "vote") contact.ballotUs = runningUs;
    else if (term >= contact.term) {
      if (term > contact.term) Object.assign(contact, new Contact(), { term, ballotUs: contact.ballotUs });
      contact.anyUs = runningUs;
      if (kind === "append" || kind === "heartbeat") contact.ledUs = runningUs;
      else if (kind === "append-response" || kind === "heartbeat-response") contact.respondedUs = runningUs;
    }
  }

  sent({ number }: Observed, message: Message): void {
    const timers = this.#timers[number] as Timers;
    if (message.kind === "pre-vote-response" && message.granted) timers.granted.push(message);
    // These two are never held back, so they are sent by a turn that has stepped everything that had arrived.
    if (message.kind !== "heartbeat-response" && (message.kind !== "heartbeat" || message.readRound > 0)) return;
    timers.justStepped.add(timers.contacts[machineOf(message.to)] as Contact);
  }

  written({ number }: Observed, { hardState }: Batch): void {
    if (hardState !== null) (this.#timers[number] as Timers).vote = hardState.vote;
  }

  observed(machine: Observed, { configuration }: Member, status: MemberStatus): void {
    // A member has no ticks while it loads its store, which may outlast a timeout, or once it shuts down.
    if (!machine.tap.isReceiving) return;
    const timers = this.#timers[machine.number] as Timers;
    const before = timers.status;
    const isChanged = before?.role !== status.role || before.term !== status.term || before.leader !== status.leader;
    if (isChanged && before?.term === status.term) this.#expectCause(machine, timers, before, status, configuration);
    for (const contact of timers.justStepped) {
      contact.steppedLedUs = contact.ledUs;
      contact.steppedRespondedUs = contact.respondedUs;
    }
    timers.justStepped.clear();
    if (isChanged || configuration !== timers.configuration) {
      timers.changedUs = machine.runningUs;
      timers.removedUs = null;
      for (const request of timers.refusable) timers.permitted.add(request);
      timers.refusable.clear();
    }
    timers.status = status;
    timers.configuration = configuration;
    if (timers.granted.length > 0) this.#expectPermitted(machine, timers);
    if (status.role === "leader") this.#expectInOffice(machine, timers, status, configuration);
    else if (status.role === "follower") this.#expectWaiting(machine, timers, status, configuration);
  }

  /** Whether the member certainly leads, or has a leader whose timeout cannot have run out. */
  #hasLeader(timers: Timers, nowUs: number): boolean {
    const { status, contacts } = timers;
    if (status === null || status.leader === NO_MEMBER) return false;
    if (status.role === "leader") return true;
    // A repeated request for its vote makes a follower forget its leader until the next heartbeat.
    if (contacts.some(({ ballotUs }) => nowUs - ballotUs < this.#recentUs)) return false;
    return nowUs - (timers.in(status.term, status.leader)?.steppedLedUs ?? NEVER) < this.#recentUs;
  }

  #expectPermitted({ name }: Observed, timers: Timers): void {
    for (const { to, term } of timers.granted)
      this.#world.check(timers.permitted.has(`${to} ${term}`), "disruption", () => {
        return `${name} granted ${nameOf(to)} a pre-vote for term ${term}, although it had a live leader`;
      });
    timers.granted = [];
  }

  /** Checks a change of role or leader within one term. */
  #expectCause(
    { name, runningUs }: Observed,
    timers: Timers,
    before: MemberStatus,
    { role, term, identity }: MemberStatus,
    { voters }: Configuration,
  ): void {
    if (before.role === "follower" && role === "pre-candidate" && this.#hasLeader(timers, runningUs))
      this.#world.fail("disruption", `${name} campaigned just after it had heard from its leader in term ${term}`);
    if (before.role !== "leader" || !voters.includes(identity.member)) return;
    const responding = voters.filter((id) => {
      return id === identity.member || runningUs - (timers.in(term, id)?.steppedRespondedUs ?? NEVER) < this.#recentUs;
    });
    this.#world.check(2 * responding.length <= voters.length, "disruption", () => {
      return `${name} stepped down in term ${term}, although ${responding.length} of ${voters.length} voters were with it`;
    });
  }

  #expectInOffice(machine: Observed, timers: Timers, status: MemberStatus, { voters }: Configuration): void {
    const { name, number, runningUs } = machine;
    const { term, identity, commitIndex } = status;
    if (!voters.includes(identity.member)) {
      const changedAt = this.#safety.logsOf(number).written.configured.at(-1)?.index ?? 0;
      if (changedAt <= commitIndex) timers.removedUs ??= runningUs;
      if (runningUs - (timers.removedUs ?? runningUs) > this.#overdueUs)
        this.#world.fail(
          "not live",
          `${name} still leads in term ${term}, long after it has committed its own removal`,
        );
    }
    if (runningUs - timers.changedUs <= this.#overdueUs) return;
    let heard = 0;
    for (const id of voters)
      if (id === identity.member || runningUs - timers.heardUs(term, id) <= this.#overdueUs) heard++;
    if (2 * heard > voters.length) return;
    const silence = `${OVERDUE} election timeouts with only ${heard} of ${voters.length} voters`;
    this.#world.fail("not live", `${name} still leads in term ${term} after ${silence}`);
  }

  #expectWaiting({ name, runningUs }: Observed, timers: Timers, status: MemberStatus, { voters }: Configuration): void {
    const { term, leader, identity } = status;
    if (runningUs - timers.changedUs <= this.#overdueUs) return;
    if (leader !== NO_MEMBER) {
      if (runningUs - timers.heardUs(term, leader) <= this.#overdueUs) return;
      const silence = `${OVERDUE} election timeouts without a message`;
      this.#world.fail("not live", `${name} still follows ${nameOf(leader)} in term ${term} after ${silence}`);
    } else if (voters.includes(identity.member)) {
      const votedUs = timers.contacts[machineOf(timers.vote)]?.ballotUs ?? NEVER;
      if (runningUs - Math.max(votedUs, timers.tallyUs) <= this.#overdueUs) return;
      this.#world.fail("not live", `${name} has not campaigned in ${OVERDUE} election timeouts without a leader`);
    }
  }
}
