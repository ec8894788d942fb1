/**
 * Checks that what a member tells its peers is true, at the moment at which it says so. Most false statements do harm
 * only if a crash or an election follows at once, which takes thousands of seeds.
 *
 * - A vote, a request for votes and an acknowledgement are durable before they are sent, and are not taken back.
 * - A vote goes to a candidate whose log is up to date. A candidate is a voter, and has won a pre-vote or was asked.
 * - A heartbeat commits only what its recipient has. A read index is an entry of the leader's own term.
 * - The target of a leadership transfer has the leader's whole log, and a promoted learner has nearly all of it.
 * - A restarted member uses no sequence number again.
 */
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Entry, HardState, Message } from "../../etcd/model.ts";
import { formatMessage } from "../../etcd/raft/format.ts";
import type { FailureKind } from "../model.ts";
import type { MemberObserver, Observed } from "../world/observer.ts";
import { machineOf, memberId, nameOf, type World } from "../world/world.ts";
import { type Batch, type KnownLog, spanOf } from "./known-log.ts";
import type { RaftSafety } from "./raft-safety.ts";

type Kind<Name extends Message["kind"]> = Extract<Message, { readonly kind: Name }>;

interface Position {
  readonly term: number;
  readonly index: number;
}

/** A learner with this share of the leader's log has caught up in etcd. */
const CAUGHT_UP_SHARE = 0.9;

/** What one machine has written and said, across its restarts. */
class Speaker {
  term = 0;
  vote: MemberId = NO_MEMBER;
  /** The highest index that it has acknowledged in the latest term with an acknowledgement. */
  acknowledged: Position = { term: 0, index: 0 };
  /** The end of its log when it became a candidate, by term. */
  readonly candidacies = new Map<number, Position>();
  /** The pre-votes that it was granted, by voter and term. */
  readonly preVotes = new Set<string>();
  /** The terms whose leader has sent it TimeoutNow. */
  readonly asked = new Set<number>();
  /** The highest numbers that it has used, in all processes and in those before the current one. */
  readonly sequences = { proposal: 0, read: 0 };
  earlierSequences = { proposal: 0, read: 0 };
}

export class RaftMessages implements MemberObserver {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #speakers: readonly Speaker[];

  constructor(world: World, safety: RaftSafety, machines: number) {
    this.#world = world;
    this.#safety = safety;
    this.#speakers = Array.from({ length: machines }, () => new Speaker());
  }

  started({ number }: Pick<Observed, "number">): void {
    const speaker = this.#of(memberId(number));
    const { hardState } = this.#safety.logsOf(number);
    speaker.term = hardState?.term ?? 0;
    speaker.vote = hardState?.vote ?? NO_MEMBER;
    speaker.earlierSequences = { ...speaker.sequences };
  }

  sent(_: unknown, message: Message): void {
    switch (message.kind) {
      case "append-response":
        if (message.rejected === null) this.#acknowledges(message);
        break;
      case "heartbeat":
        this.#beats(message);
        break;
      case "vote":
        this.#expectDurableVote(message, message.from);
        break;
      case "vote-response":
        if (message.granted) this.#expectDurableVote(message, message.to);
        break;
      case "pre-vote-response":
        if (message.granted) this.#of(message.to).preVotes.add(`${message.from} ${message.term}`);
        break;
      case "timeout-now":
        this.#handsOver(message);
        break;
      case "read-index-response":
        if (message.index !== null && this.#safety.leadersTermAt(message.term, message.index) !== message.term)
          this.#fail("stale read", message, "before it had committed an entry of its own term");
        break;
      case "propose":
      case "propose-change":
        this.#numbers(message, "proposal", message.sequence);
        break;
      case "read-index":
        this.#numbers(message, "read", message.id);
        break;
      default:
    }
  }

  written({ number, name }: Pick<Observed, "number" | "name">, { snapshot, hardState, entries }: Batch): void {
    const id = memberId(number);
    const speaker = this.#of(id);
    const { written } = this.#safety.logsOf(number);
    if (hardState !== null) {
      const isNewVote =
        hardState.vote !== NO_MEMBER && (hardState.term > speaker.term || hardState.vote !== speaker.vote);
      speaker.term = hardState.term;
      speaker.vote = hardState.vote;
      // A batch does not tell whether its entries came before or after its vote.
      if (isNewVote && (entries.length > 0 || snapshot !== null)) speaker.candidacies.delete(hardState.term);
      else if (isNewVote && hardState.vote === id) this.#campaigns(id, hardState, written);
      else if (isNewVote) this.#votes(id, hardState, written);
    }
    const { term, index } = speaker.acknowledged;
    if (term === speaker.term && written.lastIndex < index)
      this.#world.fail(
        "false message",
        `${name} acknowledged entry ${index} in term ${term}, and now has ${spanOf(written)}`,
      );
    for (const entry of entries)
      if (entry.kind === "config" && this.#safety.leaderOf(entry.term) === id) this.#expectCaughtUp(entry, written);
  }

  #acknowledges(message: Kind<"append-response">): void {
    const { from, term, index } = message;
    const speaker = this.#of(from);
    const { acknowledged } = speaker;
    if (term > acknowledged.term || (term === acknowledged.term && index > acknowledged.index))
      speaker.acknowledged = { term, index };
    const { durable, hardState } = this.#safety.logsOf(machineOf(from));
    // The leader of a later term may have replaced the entries before the response could be sent.
    if (index <= durable.base.index || (hardState?.term ?? 0) > term) return;
    if (durable.termAt(index) !== this.#safety.leadersTermAt(term, index))
      this.#fail(
        "false message",
        message,
        `but the leader's entry ${index} is not among its synced ${spanOf(durable)}`,
      );
  }

  #beats(message: Kind<"heartbeat">): void {
    const { durable } = this.#safety.logsOf(machineOf(message.to));
    if (message.commit > durable.lastIndex)
      this.#fail("false message", message, `but ${nameOf(message.to)} has only synced ${spanOf(durable)}`);
  }

  #expectDurableVote(message: Message, candidate: MemberId): void {
    const { hardState } = this.#safety.logsOf(machineOf(message.from));
    const term = hardState?.term ?? 0;
    if (term < message.term || (term === message.term && hardState?.vote !== candidate))
      this.#fail("false message", message, `before its vote for ${nameOf(candidate)} was synced`);
  }

  /** The target of TimeoutNow must have everything that the leader has written (Raft dissertation, section 3.10). */
  #handsOver(message: Kind<"timeout-now">): void {
    this.#of(message.to).asked.add(message.term);
    const { written } = this.#safety.logsOf(machineOf(message.from));
    const { durable, hardState } = this.#safety.logsOf(machineOf(message.to));
    // The leader of a later term may have replaced what the target acknowledged. The target then ignores the message.
    if ((hardState?.term ?? 0) > message.term) return;
    const last = written.lastIndex;
    const isComplete = durable.base.index >= last || durable.termAt(last) === written.termAt(last);
    this.#world.check(isComplete, "stale transfer", () => {
      const lack = `which has ${spanOf(durable)} while the leader has ${spanOf(written)}`;
      return `${nameOf(message.from)} sent TimeoutNow to ${nameOf(message.to)}, ${lack}`;
    });
  }

  #numbers(message: Message, counter: "proposal" | "read", sequence: number): void {
    const { sequences, earlierSequences } = this.#of(message.from);
    sequences[counter] = Math.max(sequences[counter], sequence);
    if (sequence <= earlierSequences[counter])
      this.#fail("restart", message, `although it had reached #${earlierSequences[counter]} before its restart`);
  }

  #campaigns(id: MemberId, { term }: HardState, log: KnownLog): void {
    const { candidacies, preVotes, asked } = this.#of(id);
    candidacies.set(term, endOf(log));
    const { voters } = log.configuration;
    // A voter may campaign until its removal is committed (Raft dissertation, section 4.2.2).
    const changedAt = log.configured.at(-1)?.index;
    const wasVoter = changedAt !== undefined && log.configurationAt(changedAt - 1).voters.includes(id);
    this.#world.check(voters.includes(id) || wasVoter, "disruption", () => {
      return `${nameOf(id)} became a candidate in term ${term}, although it is no voter`;
    });
    const granted = voters.filter((voter) => voter === id || preVotes.has(`${voter} ${term}`)).length;
    this.#world.check(2 * granted > voters.length || asked.has(term - 1), "disruption", () => {
      return `${nameOf(id)} became a candidate in term ${term} with the pre-votes of ${granted} of ${voters.length} voters`;
    });
  }

  #votes(id: MemberId, { term, vote }: HardState, log: KnownLog): void {
    const [theirs, own] = [this.#of(vote).candidacies.get(term), endOf(log)];
    if (theirs === undefined || theirs.term > own.term || (theirs.term === own.term && theirs.index >= own.index))
      return;
    const ends = `whose log ends at ${theirs.index}@${theirs.term}, while its own ends at ${own.index}@${own.term}`;
    this.#world.fail("not elected", `${nameOf(id)} voted in term ${term} for ${nameOf(vote)}, ${ends}`);
  }

  /** A voter that is far behind stalls the commits of its quorum. Both etcd's rule and that of one append pass. */
  #expectCaughtUp({ index, term }: Entry, log: KnownLog): void {
    const { voters } = log.configurationAt(index);
    for (const learner of log.configurationAt(index - 1).learners.filter((id) => voters.includes(id))) {
      const { acknowledged } = this.#of(learner);
      // It may have moved on to a later term that this leader has not heard of.
      if (acknowledged.term > term) continue;
      const match = acknowledged.term === term ? acknowledged.index : 0;
      let bytes = 0;
      for (let at = match + 1; at < index; at++) bytes += log.at(at)?.data.length ?? 0;
      const isNear = bytes <= this.#world.scenario.limits.appendBytes || match >= CAUGHT_UP_SHARE * index;
      this.#world.check(match > 0 && isNear, "disruption", () => {
        return `${nameOf(learner)} was promoted by entry ${index}, but has acknowledged ${match} entries in term ${term}`;
      });
    }
  }

  #fail(kind: FailureKind, message: Message, why: string): void {
    this.#world.fail(kind, `${nameOf(message.from)} sent "${formatMessage(message, nameOf)}" ${why}`);
  }

  #of(id: MemberId): Speaker {
    return this.#speakers[machineOf(id)] as Speaker;
  }
}

function endOf(log: KnownLog): Position {
  return { term: log.termAt(log.lastIndex) as number, index: log.lastIndex };
}
