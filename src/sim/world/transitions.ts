/** Recognizes transitions in a member's messages, WAL batches and status. Those of its storage are in machine.ts. */
import { NO_MEMBER } from "../../base/ids.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type Entry, type MemberStatus, type Message, SERVER_CALLER } from "../../etcd/model.ts";
import { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { Batch } from "../checkers/known-log.ts";
import type { Transition } from "../situations.ts";
import type { MemberObserver, Observed } from "./observer.ts";
import { machineOf, memberId, type World } from "./world.ts";

const FIRST_ACKNOWLEDGEMENTS = 3;

/** What is known of one process. */
class Seen {
  status: MemberStatus | null = null;
  votedTerm = 0;
  acknowledgements = 0;
  readRound = 0;
  /** The index of the membership change that it has proposed, and of the snapshot that it has recorded; else 0. */
  changeIndex = 0;
  snapshotIndex = 0;
  hasServed = false;
  hasBacklog = false;
  hasLaggingWatchers = false;
}

export class TransitionDetector implements MemberObserver {
  readonly #world: World;
  readonly #seen: Seen[] = [];
  #lastLeader: number | null = null;

  constructor(world: World) {
    this.#world = world;
  }

  started({ number }: Observed): void {
    this.#seen[number] = new Seen();
  }

  sent({ number }: Observed, message: Message): void {
    const transition = this.#transitionOf(this.#seen[number] as Seen, message);
    if (transition !== null) this.#world.reach(transition, number, machineOf(message.to));
  }

  #transitionOf(seen: Seen, message: Message): Transition | null {
    switch (message.kind) {
      case "propose":
        return "forwarded proposal";
      case "read-index":
        return "forwarded read";
      case "timeout-now":
        return "TimeoutNow";
      case "append-response":
        return message.rejected === null ? null : "rejected append";
      case "heartbeat":
        if (message.readRound <= seen.readRound) return null;
        seen.readRound = message.readRound;
        return "read round";
      default:
        return null;
    }
  }

  arrived({ number }: Observed, message: Message): void {
    const seen = this.#seen[number] as Seen;
    const { status } = seen;
    if (status?.term !== message.term) return;
    if (message.kind === "read-index-response" && message.index !== null && message.index > status.appliedIndex)
      this.#world.reach("waiting read", number, machineOf(message.from));
    const isAccepted = message.kind === "append-response" && message.rejected === null;
    if (isAccepted && status.role === "leader" && seen.acknowledgements++ < FIRST_ACKNOWLEDGEMENTS)
      this.#world.reach("first acknowledgement", number, machineOf(message.from));
  }

  requested({ number }: Observed, peer: number): void {
    this.#world.reach("forwarded lease request", number, peer);
  }

  written({ number }: Observed, { snapshot, hardState, entries }: Batch, replaces: boolean): void {
    const seen = this.#seen[number] as Seen;
    const reach = (transition: Transition, peer = leaderOf(seen.status)): void =>
      this.#world.reach(transition, number, peer === number ? null : peer);
    if (snapshot?.kind === "made") reach("log compaction");
    if (snapshot?.kind === "received") {
      seen.snapshotIndex = snapshot.base.index;
      reach("snapshot record");
    }
    if (replaces) reach("truncation");
    const isNewVote = hardState !== null && hardState.vote !== NO_MEMBER && hardState.term > seen.votedTerm;
    if (isNewVote && entries.length === 0)
      reach(hardState.vote === memberId(number) ? "candidacy" : "vote", machineOf(hardState.vote));
    if (isNewVote) seen.votedTerm = hardState.term;
    const isOwn = seen.status?.role === "leader" && entries[0]?.term === seen.status.term;
    if (isOwn) reach("append");
    for (const entry of entries) {
      if (entry.kind === "config") {
        if (isOwn) seen.changeIndex = entry.index;
        reach(isOwn ? "proposed change" : "replicated change");
      } else if (isOwn && this.#world.scenario.leases !== null) {
        const transition = leaseTransitionOf(entry);
        if (transition !== null) reach(transition);
      }
    }
  }

  observed({ number }: Observed, member: Member, status: MemberStatus): void {
    const world = this.#world;
    const seen = this.#seen[number] as Seen;
    const before = seen.status;
    seen.status = status;
    if (before === null) {
      world.reach("loaded state", number);
      return;
    }
    if (status.role !== before.role) this.#changedRole(number, before, status);
    if (status.role === "leader" && status.commitIndex > before.commitIndex) {
      world.reach("commit", number);
      if (seen.changeIndex > before.commitIndex && seen.changeIndex <= status.commitIndex)
        world.reach("committed change", number);
    }
    const leader = leaderOf(status);
    if (seen.snapshotIndex > before.appliedIndex && seen.snapshotIndex <= status.appliedIndex)
      world.reach("restored snapshot", number, leader);
    else if (status.compactedRevision > before.compactedRevision) world.reach("store compaction", number, leader);
    const [hasBacklog, hasLaggingWatchers] = [member.backlog.length > 0, member.watches.behindCount > 0];
    if (hasBacklog && !seen.hasBacklog) world.reach("apply backlog", number, leader);
    if (hasLaggingWatchers && !seen.hasLaggingWatchers) world.reach("watcher catch-up", number, leader);
    if (member.isServing && !seen.hasServed) world.reach("start of service", number, leader);
    seen.hasBacklog = hasBacklog;
    seen.hasLaggingWatchers = hasLaggingWatchers;
    seen.hasServed ||= member.isServing;
  }

  #changedRole(number: number, before: MemberStatus, { role }: MemberStatus): void {
    if (before.role === "leader") this.#world.reach("step-down", number);
    if (role === "pre-candidate") this.#world.reach("pre-vote", number, leaderOf(before));
    if (role !== "leader") return;
    (this.#seen[number] as Seen).acknowledgements = 0;
    this.#world.reach("election", number, this.#lastLeader);
    this.#lastLeader = number;
  }
}

function leaderOf(status: MemberStatus | null): number | null {
  return status === null || status.leader === NO_MEMBER ? null : machineOf(status.leader);
}

function leaseTransitionOf({ data }: Entry): Transition | null {
  const { header, leaseRevoke, leaseCheckpoint } = InternalRaftRequest.decode(data);
  if (leaseCheckpoint !== null) return "lease checkpoint";
  return leaseRevoke !== null && header?.username === SERVER_CALLER.username ? "lease expiry" : null;
}
