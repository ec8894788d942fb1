/**
 * Checks that the cluster recovers once no fault is active: in each respite, and after the faults have ended for good.
 * A majority must also recover while one member stays cut off.
 *
 * 1. With the clients silent, the members must catch up on their own. A new write would hide a stalled replication.
 * 2. Every voter must then serve a write, a linearizable read and a lease request.
 * 3. The requests that waited through the faults, and that a member retries, must then be answered too.
 */
import { LeaseTimeToLiveRequest } from "../proto/gen/etcdserverpb.ts";
import { isSameConfiguration } from "./checkers/known-log.ts";
import type { MemberStates } from "./checkers/member-states.ts";
import type { RaftSafety } from "./checkers/raft-safety.ts";
import { isCompactionFinished } from "./checkers/store-contents.ts";
import type { Clients } from "./clients/clients.ts";
import type { Operator } from "./clients/operator.ts";
import type { Machine } from "./world/machine.ts";
import type { Undo, World } from "./world/world.ts";

export interface RecoveryParts {
  readonly world: World;
  readonly operator: Operator;
  readonly clients: Clients;
  readonly safety: RaftSafety;
  readonly states: MemberStates;
}

/** A machine that is cut off during a recovery, and the function that ends that. */
export interface Absence {
  readonly machine: Machine;
  readonly end: Undo;
}

const POLL_US = 20_000;
/** A probe that has not succeeded within this time is sent again. */
const PROBE_US = 500_000;
/** In election timeouts: a member retries within one tick, or once a request to a peer has timed out. */
const RETRY_ELECTIONS = 2;
const PROBES = ["write", "linearizable read", "lease request"] as const;
/** No client grants this lease. */
const UNKNOWN_LEASE = 1n;

export class Recovery {
  readonly #parts: RecoveryParts;
  readonly #startUs: number;
  readonly #done: () => void;
  #absence: Absence | null;
  #hasCaughtUp = false;
  /** When each probe of each machine was last sent; infinity once it has succeeded. */
  readonly #probedUs = new Map<string, number>();
  /** Since when all voters have served, and the term that had the latest leader then. */
  #served: { readonly atUs: number; readonly term: number } | null = null;
  #isOver = false;

  /** Calls `done` once the cluster has recovered, and reports a failure if that takes too long. */
  constructor(parts: RecoveryParts, absence: Absence | null, done: () => void) {
    this.#parts = parts;
    this.#startUs = parts.world.scheduler.nowUs;
    this.#absence = absence;
    this.#done = done;
    parts.world.scheduler.after(0, () => this.#poll());
  }

  cancel(): void {
    this.#isOver = true;
    this.#absence?.end();
    this.#absence = null;
  }

  #poll(): void {
    if (this.#isOver) return;
    const { world, operator, states } = this.#parts;
    if (this.#absence !== null && !this.#isDispensable()) {
      this.#absence.end();
      this.#absence = null;
    }
    const present = operator.members.filter((machine) => machine !== this.#absence?.machine);
    const reason = this.#behind(present) ?? this.#unserved(present) ?? this.#unanswered(present);
    const { scheduler, scenario } = world;
    if (reason === null) {
      world.count(this.#absence === null ? "recoveries" : "recoveries of a majority");
      for (const machine of present) states.check(machine);
      this.cancel();
      this.#done();
    } else if (scheduler.nowUs - this.#startUs < scenario.liveWithinMs * 1000)
      scheduler.after(POLL_US, () => this.#poll());
    else {
      const fault = this.#absence === null ? "a fault" : `a fault but the isolation of ${this.#absence.machine.name}`;
      world.fail("not live", `after ${scenario.liveWithinMs / 1000} s without ${fault}, ${reason}`);
    }
  }

  /** Whether the others are certainly a quorum. While members differ about the configuration, that is hard to tell. */
  #isDispensable(): boolean {
    const { safety, operator } = this.#parts;
    const { configuration } = safety;
    const agrees = ({ number }: Machine): boolean =>
      isSameConfiguration(safety.logsOf(number).written.configuration, configuration);
    return configuration.voters.length >= 3 && operator.members.every(agrees);
  }

  #behind(present: readonly Machine[]): string | null {
    if (this.#hasCaughtUp) return null;
    const { safety, clients } = this.#parts;
    const committed = safety.committedIndex;
    for (const { name, isServing } of present) if (!isServing) return `${name} is not serving`;
    const leader = present.find(
      ({ member }) => member?.status.role === "leader" && member.status.term === safety.leadingTerm,
    );
    if (leader === undefined) return "there is no leader";
    const { lastIndex } = safety.logsOf(leader.number).written;
    if (committed < lastIndex) return `${leader.name} has committed ${committed} of its ${lastIndex} entries`;
    for (const { name, member, storage } of present) {
      const applied = member?.status.appliedIndex ?? 0;
      if (applied < committed) return `${name} has applied ${applied} of ${committed}`;
      if (member?.leader !== leader.member?.leader) return `${name} does not follow ${leader.name}`;
      if (storage === null || !isCompactionFinished(storage.buffer)) return `${name} has not finished its compaction`;
    }
    for (const { machine, lack } of clients.watchers) if (present.includes(machine) && lack !== null) return lack;
    const overdue = clients.leases?.overdue ?? null;
    this.#hasCaughtUp = overdue === null;
    return overdue;
  }

  #unserved(present: readonly Machine[]): string | null {
    const { world, operator, safety } = this.#parts;
    const { nowUs } = world.scheduler;
    // A new leader starts over with the requests that wait.
    if (this.#served !== null && this.#served.term !== safety.leadingTerm) {
      this.#served = null;
      this.#probedUs.clear();
    }
    let reason: string | null = null;
    for (const machine of operator.voters.filter((voter) => present.includes(voter))) {
      for (const probe of PROBES) {
        const key = `${machine.name} has served no ${probe}`;
        const sentUs = this.#probedUs.get(key) ?? Number.NEGATIVE_INFINITY;
        if (sentUs === Number.POSITIVE_INFINITY) continue;
        reason ??= key;
        if (nowUs - sentUs < PROBE_US) continue;
        this.#probedUs.set(key, nowUs);
        this.#probe(machine, probe, () => this.#probedUs.set(key, Number.POSITIVE_INFINITY));
      }
    }
    if (reason === null) this.#served ??= { atUs: nowUs, term: safety.leadingTerm };
    return reason;
  }

  #probe(machine: Machine, probe: (typeof PROBES)[number], succeeded: () => void): void {
    const { keys, probes, checker, tracker } = this.#parts.clients;
    if (probe !== "lease request") {
      keys.send(machine, probe === "write" ? "put" : "linearizable", succeeded);
      return;
    }
    const text = `${machine.name} time to live of an unknown lease`;
    // Requests for a lease's keys have a queue of their own.
    const request = LeaseTimeToLiveRequest.create({ id: UNKNOWN_LEASE, keys: tracker.next % 2 === 0 });
    probes.issue({
      machine,
      text,
      isLinearizable: false,
      kind: "lease",
      send: ({ leases }) => leases.timeToLive(request),
      check: ({ ttl }) => {
        checker.expect(ttl < 0, text, () => `${ttl} s`);
        succeeded();
        return "lease not found";
      },
    });
  }

  #unanswered(present: readonly Machine[]): string | null {
    const { world, clients, operator } = this.#parts;
    const voters = operator.voters.filter((voter) => present.includes(voter));
    const call = clients.calls.retriedSince(this.#startUs, voters);
    if (call === null) return null;
    const reason = `"${call}" is still waiting, although the member serves newer requests`;
    const waitedUs = world.scheduler.nowUs - (this.#served?.atUs ?? world.scheduler.nowUs);
    // The request's own timeout would end the wait before `liveWithinMs` does.
    if (waitedUs > RETRY_ELECTIONS * world.scenario.electionMs * 1000) world.fail("not live", reason);
    return reason;
  }
}
