/**
 * Runs one scenario:
 *
 *   load and faults -> healing -> every member must serve again -> the load stops and members must converge
 *     -> final reads of every key through every member -> the harness's checkers run on the history
 */
import type { LogIndex, Revision, Term } from "../base/ids.ts";
import type { Member } from "../etcd/member/member.ts";
import type { ClusterMember, LogBase } from "../etcd/model.ts";
import { NEWEST } from "../etcd/mvcc/view.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { runChecks } from "../harness/checks/run-checks.ts";
import type { Doubt } from "../harness/model/doubts.ts";
import type { RunEvent } from "../harness/model/events.ts";
import type { LeaseRecord } from "../harness/model/history.ts";
import type { CheckName } from "../harness/model/plan.ts";
import { LeaseGuarantees } from "./checkers/lease-guarantees.ts";
import { RaftSafety } from "./checkers/raft-safety.ts";
import { bytesOf, formatKeyValue, isSame, ReferenceModel } from "./checkers/reference-model.ts";
import { ResponseChecker } from "./checkers/responses.ts";
import {
  bucketsDifference,
  isCompactionFinished,
  keysDifference,
  leasesDifference,
} from "./checkers/store-contents.ts";
import { Calls } from "./clients/calls.ts";
import { HistoricalReaders } from "./clients/historical-readers.ts";
import { KEY_PREFIX, KeyClients } from "./clients/key-clients.ts";
import { LeaseHolders } from "./clients/lease-holders.ts";
import { Operator } from "./clients/operator.ts";
import { Probes } from "./clients/probes.ts";
import { RangeClients } from "./clients/range-clients.ts";
import { RequestTracker } from "./clients/requests.ts";
import { Watcher } from "./clients/watcher.ts";
import type { Scenario, SeedResult } from "./model.ts";
import { TransportNetwork } from "./transport/network.ts";
import { Faults } from "./world/faults.ts";
import { Machine } from "./world/machine.ts";
import { MessageNetwork } from "./world/message-network.ts";
import type { Network } from "./world/network.ts";
import { memberId, type TraceSink, World } from "./world/world.ts";

/** The initial members' logs start after this index. */
const BOOTSTRAP_INDEX = 1 as LogIndex;
/** Time allowed after the load stops for responses to arrive, and for followers and watchers to catch up. */
const SETTLE_MS = 10_000;
/** The load stops this long before the end. */
const LAST_MS = 4_000;
/** Polling interval of `#expectEventually`, in simulated time. */
const POLL_US = 20_000;

export async function simulate(
  scenario: Scenario,
  hooks: MutationHooks = {},
  trace: TraceSink = null,
): Promise<SeedResult> {
  return new Simulation(scenario, hooks, trace).run();
}

class Simulation {
  readonly #world: World;
  readonly #machines: readonly Machine[];
  readonly #faults: Faults;
  readonly #tracker: RequestTracker;
  readonly #load: KeyClients;
  readonly #guarantees: LeaseGuarantees;
  readonly #leaseHolders: LeaseHolders | null;
  readonly #historicalReaders: HistoricalReaders | null;
  readonly #rangeClients: RangeClients | null;
  readonly #watchers: readonly Watcher[];
  readonly #safety: RaftSafety;
  readonly #operator: Operator;
  readonly #model = new ReferenceModel(BOOTSTRAP_INDEX);
  readonly #undecided: Doubt[] = [];

  constructor(scenario: Scenario, hooks: MutationHooks, trace: TraceSink) {
    const world = new World(scenario, trace, () => {
      for (const machine of this.#machines) machine.observe();
    });
    this.#world = world;
    const voters = Array.from({ length: scenario.members }, (_, number) => memberId(number));
    const bootstrap: LogBase = {
      index: BOOTSTRAP_INDEX,
      term: 1 as Term,
      configuration: { voters, learners: [] },
    };
    this.#safety = new RaftSafety(world, this.#model, bootstrap, scenario.members + scenario.spares);
    const network = (): Network => net;
    const parts = { world, safety: this.#safety, network, hooks };
    this.#machines = Array.from(
      { length: scenario.members + scenario.spares },
      (_, number) => new Machine(number, parts),
    );
    const net = scenario.transport
      ? new TransportNetwork(world, this.#machines, scenario.transport)
      : new MessageNetwork(world, this.#machines);
    net.listen({ sent: (message) => this.#safety.sent(message), arrived: () => {} });
    this.#operator = new Operator(world, this.#machines, this.#safety);
    for (const machine of this.#machines) machine.start();
    const checker = new ResponseChecker(world, this.#safety, this.#model);
    this.#tracker = new RequestTracker(world, new Calls(world));
    this.#load = new KeyClients(world, this.#operator, this.#tracker, checker);
    this.#guarantees = new LeaseGuarantees(world, this.#safety);
    this.#model.leases.listen(this.#guarantees);
    const [operator, safety, model, guarantees] = [this.#operator, this.#safety, this.#model, this.#guarantees];
    const probes = new Probes(world, safety, this.#tracker, checker);
    const clients = { world, operator, probes, checker, safety, model, guarantees };
    this.#leaseHolders = scenario.leases && new LeaseHolders(clients, scenario.leases);
    this.#historicalReaders = scenario.history && new HistoricalReaders(clients, scenario.history);
    this.#rangeClients = scenario.slices && new RangeClients(clients, scenario.slices);
    const watcherRng = world.rng("watchers");
    const elsewhere = (): Machine => watcherRng.pick(this.#operator.members);
    this.#watchers = this.#operator.members.flatMap((machine) =>
      Array.from({ length: scenario.load.watchersPerMember }, (_, i) => {
        const number = machine.number * scenario.load.watchersPerMember + i;
        return new Watcher(number, machine, elsewhere, world, this.#model);
      }),
    );
    this.#faults = new Faults(world, this.#machines, net, this.#operator);
  }

  async run(): Promise<SeedResult> {
    const { scenario, scheduler } = this.#world;
    const { healMs, liveWithinMs, endMs } = scenario;
    await this.#until(healMs, () => false);
    if (!this.#world.isOver) {
      this.#faults.heal();
      this.#load.heal();
      await this.#expectEventually(healMs + liveWithinMs, () => this.#missing(healMs * 1000));
      await this.#until(endMs - LAST_MS, () => false);
      this.#load.stop();
      this.#leaseHolders?.stop();
      this.#historicalReaders?.stop();
      this.#rangeClients?.stop();
      for (const watcher of this.#watchers) watcher.settle();
      const settledMs = scheduler.nowUs / 1000 + scenario.load.deadlineMs + SETTLE_MS;
      await this.#expectEventually(settledMs, () => this.#unsettled());
      this.#load.readAll();
      await this.#expectEventually(scheduler.nowUs / 1000 + SETTLE_MS, () =>
        this.#tracker.isIdle ? null : "the final reads have not completed",
      );
      await this.#until(endMs, () => false);
      // An entry that the cluster proposes on its own, such as a lease checkpoint, may still be replicating.
      await this.#expectEventually(endMs + SETTLE_MS, () => this.#unsettled());
    }
    if (!this.#world.isOver) this.#compareStates();
    if (!this.#world.isOver) this.#checkHistory();
    return this.#result();
  }

  async #until(untilMs: number, isTrue: () => boolean): Promise<void> {
    await this.#world.scheduler.run(untilMs * 1000, () => this.#world.isOver || isTrue());
  }

  /** Runs until `missing` returns null, and reports a liveness failure if that has not happened by `untilMs`. */
  async #expectEventually(untilMs: number, missing: () => string | null): Promise<void> {
    let reason: string | null = missing();
    const poll = (): void => {
      reason = missing();
      if (reason !== null) this.#world.scheduler.after(POLL_US, poll);
    };
    poll();
    await this.#until(untilMs, () => reason === null);
    if (reason !== null) this.#world.fail("not live", `${(untilMs / 1000).toFixed(1)} s: ${reason}`);
  }

  /**
   * Why the cluster has not recovered yet; null once every member serves and every voter has acknowledged a new write.
   */
  #missing(sinceUs: number): string | null {
    const { voters } = this.#operator;
    for (const machine of this.#operator.members) {
      if (!machine.isServing) return `${machine.name} is not serving`;
      if (voters.includes(machine) && !this.#load.hasWrittenSince(machine, sinceUs))
        return `${machine.name} has not acknowledged a write since healing`;
    }
    return null;
  }

  #unsettled(): string | null {
    if (!this.#tracker.isIdle) return "requests are still pending after their deadline";
    const committed = this.#safety.committedIndex;
    for (const machine of this.#operator.members) {
      const applied = machine.member?.status.appliedIndex ?? 0;
      if (applied < committed) return `${machine.name} has applied ${applied} of ${committed}`;
    }
    for (const { name, storage } of this.#operator.members)
      if (storage === null || !isCompactionFinished(storage.buffer)) return `${name} has not finished its compaction`;
    const overdue = this.#leaseHolders?.overdue ?? null;
    if (overdue !== null) return overdue;
    const newest = this.#newestWatched();
    for (const watcher of this.#watchers)
      if (watcher.seenRevision < newest) return `a watcher has seen ${watcher.seenRevision} of ${newest}`;
    return null;
  }

  /** The newest revision that watchers must have received. */
  #newestWatched(): number {
    for (let revision = this.#model.revision; revision > 1; revision--)
      if (this.#model.changesAt(revision).some(({ key }) => key.startsWith(KEY_PREFIX))) return revision;
    return 1;
  }

  #compareStates(): void {
    const memberships = new Set<string>();
    for (const { name, member, storage } of this.#operator.members) {
      const isUp = member !== null && storage !== null;
      const kept = isUp ? keysDifference(storage.buffer, this.#model, this.#model.index) : "is down";
      const difference = isUp ? (kept ?? this.#difference(member)) : "is down";
      if (difference !== null) this.#world.fail("members disagree", `${name} at the end: ${difference}`);
      memberships.add(member?.members.list().map(describeMember).join("; ") ?? "");
    }
    const [first, ...others] = this.#operator.members;
    for (const other of others) {
      const stores = [first?.storage?.buffer, other.storage?.buffer] as const;
      const difference = stores[0] && stores[1] ? bucketsDifference(stores[0], stores[1]) : null;
      const names = `${first?.name} and ${other.name} at the end`;
      if (difference !== null) this.#world.fail("members disagree", `${names}: ${difference}`);
    }
    if (memberships.size > 1) this.#world.fail("members disagree", `memberships: ${[...memberships].join(" | ")}`);
  }

  /**
   * The first difference between a member's state, history included, and the reference model; null if there is none.
   */
  #difference({ store, leases }: Member): string | null {
    const { revision, index } = this.#model;
    const compacted = this.#model.compactedAt(index);
    if (store.compactedRevision !== compacted) return `compacted at ${store.compactedRevision}, not ${compacted}`;
    if (store.revision !== revision) return `revision ${store.revision}, not ${revision}`;
    for (const key of this.#model.keys) {
      const [kv, held] = [store.get(bytesOf(key), NEWEST), this.#model.get(key, revision)];
      if (!isSame(kv, held)) return `${key} is ${formatKeyValue(kv)}, not ${formatKeyValue(held)}`;
    }
    for (let at = Math.max(2, compacted); at <= revision; at++) {
      const changes = store.changesAt(at as Revision);
      const held = this.#model.changesAt(at);
      if (changes.length !== held.length || !changes.every((kv, i) => isSame(kv, held[i] ?? null)))
        return `different changes at revision ${at}`;
    }
    return leasesDifference(leases, this.#model);
  }

  #checkHistory(): void {
    const { scenario, scheduler } = this.#world;
    const { load, seed } = scenario;
    const watchEvents = this.#watchers.flatMap((watcher) => watcher.events);
    const leases = this.#guarantees.records;
    const checks: CheckName[] = ["linearizable", "serializable", "converged"];
    // The lease check needs at least one successful grant and one successful keepalive.
    if (["grant", "keepalive"].every((action) => leases.some((record) => record.action === action && isKept(record))))
      checks.push("lease");
    if (watchEvents.length > 0) checks.push("watch");
    const revisions = Object.fromEntries(
      this.#operator.members.map((each) => [each.name, each.member?.store.revision ?? -1]),
    );
    // Timestamp the "converged" event just before the start of the last operation, which is one of the final reads.
    const atNs = Math.max(0, ...this.#load.operations.map((operation) => operation.startNs)) - 1;
    const events: RunEvent[] = [
      { atNs, kind: "converged", converged: true, revisions },
      { atNs, kind: "watchers-waited", caughtUp: true },
    ];
    const verdict = runChecks(
      {
        header: {
          type: "history",
          version: 1,
          run: `seed ${seed}`,
          members: this.#operator.members.map(({ name }) => name),
          initialRevision: 1,
          watchers: this.#watchers.length,
          watchEventsLost: 0,
          implementation: "other",
          exclusive: load.mix.multi === 0 && (scenario.leases ?? scenario.history ?? scenario.slices) === null,
        },
        operations: this.#load.operations,
        watchEvents,
        watchers: this.#watchers.flatMap((watcher) => watcher.records),
        leases,
        events,
      },
      // With a frozen clock, only the step limit ends the linearizability search, which keeps the verdict
      // deterministic.
      { checks, windows: [], interruptedBy: null, nowMs: () => 0 },
    );
    for (const result of verdict.checks) {
      if (result.verdict === "invalid")
        this.#world.fail("check", `${result.check}: ${result.findings[0]?.text ?? result.summary}`);
      if (result.verdict === "unknown")
        this.#undecided.push({ cause: result.cause ?? "unrecorded", text: `${result.check}: ${result.summary}` });
    }
    this.#world.log("end", () => `${verdict.headline}; ${scheduler.eventsTotal} events`);
  }

  #result(): SeedResult {
    const { scenario, scheduler, failure, coverage, digest } = this.#world;
    return {
      seed: scenario.seed,
      failure,
      undecided: this.#undecided.map(({ text }) => text),
      causes: this.#undecided.map(({ cause }) => cause),
      simulatedMs: Math.round(scheduler.nowUs / 1000),
      events: scheduler.eventsTotal,
      operations: this.#tracker.counts,
      faults: this.#faults.counts,
      coverage,
      digest,
    };
  }
}

function describeMember({ id, name, clientUrls, peerUrls, isLearner }: ClusterMember): string {
  return `${id} ${name}${isLearner ? " (learner)" : ""} ${clientUrls.join()} ${peerUrls.join()}`;
}

/** Whether the response says that the lease exists. */
function isKept({ outcome }: LeaseRecord): boolean {
  return outcome.kind === "ok" && outcome.ttlSeconds > 0;
}
