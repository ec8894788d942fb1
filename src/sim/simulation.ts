/**
 * Runs one scenario:
 *
 *   load, faults and respites -> healing -> the cluster must recover -> the load stops and members must converge
 *     -> final reads of every key through every member -> the harness's checkers run on the history
 */
import type { LogIndex, Term } from "../base/ids.ts";
import type { LogBase } from "../etcd/model.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { runChecks } from "../harness/checks/run-checks.ts";
import type { Doubt } from "../harness/model/doubts.ts";
import type { RunEvent } from "../harness/model/events.ts";
import type { LeaseRecord } from "../harness/model/history.ts";
import type { CheckName } from "../harness/model/plan.ts";
import { LeadershipChecker } from "./checkers/leadership.ts";
import { MemberStates } from "./checkers/member-states.ts";
import { QuorumContact } from "./checkers/quorum-contact.ts";
import { RaftMessages } from "./checkers/raft-messages.ts";
import { RaftSafety } from "./checkers/raft-safety.ts";
import { ReferenceModel } from "./checkers/reference-model.ts";
import { bucketsDifference, isCompactionFinished, keysDifference } from "./checkers/store-contents.ts";
import { Clients } from "./clients/clients.ts";
import { Operator } from "./clients/operator.ts";
import type { Scenario, SeedResult } from "./model.ts";
import { TransportNetwork } from "./transport/network.ts";
import { Faults } from "./world/faults.ts";
import { Machine } from "./world/machine.ts";
import { MessageNetwork } from "./world/message-network.ts";
import type { Network } from "./world/network.ts";
import { TransitionDetector } from "./world/transitions.ts";
import { memberId, type TraceSink, World } from "./world/world.ts";

/** The initial members' logs start after this index. */
const BOOTSTRAP_INDEX = 1 as LogIndex;
/** Time allowed after the load stops for requests to time out, leases to expire, and members to catch up. */
const SETTLE_MS = 25_000;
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
  readonly #network: Network;
  readonly #faults: Faults;
  readonly #clients: Clients;
  readonly #states: MemberStates;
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
    const [model, count] = [this.#model, scenario.members + scenario.spares];
    const safety = new RaftSafety(world, model, bootstrap, count);
    const [states, quorum] = [new MemberStates(world, safety, model), new QuorumContact(world, safety, count)];
    const observers = [
      new RaftMessages(world, safety, count),
      new LeadershipChecker(world, safety, count),
      states,
      quorum,
      new TransitionDetector(world),
    ];
    const parts = { world, safety, network: (): Network => net, hooks, observers };
    const machines = Array.from({ length: count }, (_, number) => new Machine(number, parts));
    this.#safety = safety;
    this.#states = states;
    this.#machines = machines;
    const net = scenario.transport
      ? new TransportNetwork(world, this.#machines, scenario.transport)
      : new MessageNetwork(world, this.#machines);
    const operator = new Operator(world, machines, safety);
    for (const machine of machines) machine.start();
    const clients = new Clients({ world, machines, operator, safety, model, quorum });
    this.#network = net;
    this.#operator = operator;
    this.#clients = clients;
    this.#faults = new Faults({ world, machines, network: net, operator, clients, safety, states });
  }

  async run(): Promise<SeedResult> {
    const world = this.#world;
    const { healMs, liveWithinMs, endMs } = world.scenario;
    await this.#until(healMs, () => false);
    if (!world.isOver) {
      this.#faults.heal();
      // The recovery fails the run before this limit.
      await this.#until(healMs + 2 * liveWithinMs, () => world.phase === "healed");
      await this.#until(endMs - LAST_MS, () => false);
      world.phase = "ending";
      await this.#expectEventually(() => this.#unsettled());
      if (!world.isOver) this.#clients.keys.readAll();
      await this.#until(endMs, () => false);
      // An entry that the cluster proposes on its own, such as a lease checkpoint, may still be replicating.
      await this.#expectEventually(() => this.#unsettled() ?? this.#network.unchecked);
    }
    if (!world.isOver) this.#compareStates();
    if (!world.isOver) this.#clients.checker.checkWrites();
    if (!world.isOver) this.#checkHistory();
    return this.#result();
  }

  async #until(untilMs: number, isTrue: () => boolean): Promise<void> {
    await this.#world.scheduler.run(untilMs * 1000, () => this.#world.isOver || isTrue());
  }

  /** Runs until `missing` returns null, and reports a liveness failure if that takes too long. */
  async #expectEventually(missing: () => string | null): Promise<void> {
    const untilMs = this.#world.scheduler.nowUs / 1000 + SETTLE_MS;
    let reason: string | null = missing();
    const poll = (): void => {
      reason = missing();
      if (reason !== null) this.#world.scheduler.after(POLL_US, poll);
    };
    poll();
    await this.#until(untilMs, () => reason === null);
    if (reason !== null) this.#world.fail("not live", `${(untilMs / 1000).toFixed(1)} s: ${reason}`);
  }

  #unsettled(): string | null {
    const { calls, tracker, leases, watchers } = this.#clients;
    if (calls.oldest !== null) return `"${calls.oldest}" has neither been answered nor timed out`;
    if (!tracker.isIdle) return "requests are still pending after their deadline";
    const committed = this.#safety.committedIndex;
    for (const machine of this.#operator.members) {
      const applied = machine.member?.status.appliedIndex ?? 0;
      if (applied < committed) return `${machine.name} has applied ${applied} of ${committed}`;
    }
    for (const { name, storage } of this.#operator.members)
      if (storage === null || !isCompactionFinished(storage.buffer)) return `${name} has not finished its compaction`;
    return leases?.unexpired ?? watchers.map(({ lack }) => lack).find((lack) => lack !== null) ?? null;
  }

  #compareStates(): void {
    for (const machine of this.#operator.members) {
      const { name, member, storage } = machine;
      this.#states.check(machine);
      const difference =
        member === null || storage === null
          ? "is down"
          : (keysDifference(storage.buffer, this.#model, this.#model.index) ?? this.#states.historyDifference(member));
      if (difference !== null) this.#world.fail("members disagree", `${name} at the end: ${difference}`);
    }
    const [first, ...others] = this.#operator.members;
    for (const other of others) {
      const stores = [first?.storage?.buffer, other.storage?.buffer] as const;
      const difference = stores[0] && stores[1] ? bucketsDifference(stores[0], stores[1]) : null;
      const names = `${first?.name} and ${other.name} at the end`;
      if (difference !== null) this.#world.fail("members disagree", `${names}: ${difference}`);
    }
  }

  #checkHistory(): void {
    const { scenario, scheduler } = this.#world;
    const { load, seed } = scenario;
    const { watchers, guarantees, keys } = this.#clients;
    const watchEvents = watchers.flatMap((watcher) => watcher.events);
    const leases = guarantees.records;
    const checks: CheckName[] = ["linearizable", "serializable", "converged"];
    // The lease check needs at least one successful grant and one successful keepalive.
    if (["grant", "keepalive"].every((action) => leases.some((record) => record.action === action && isKept(record))))
      checks.push("lease");
    if (watchEvents.length > 0) checks.push("watch");
    const revisions = Object.fromEntries(
      this.#operator.members.map((each) => [each.name, each.member?.store.revision ?? -1]),
    );
    // Timestamp the "converged" event just before the start of the last operation, which is one of the final reads.
    const atNs = Math.max(0, ...keys.operations.map((operation) => operation.startNs)) - 1;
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
          watchers: watchers.length,
          watchEventsLost: 0,
          implementation: "other",
          exclusive: load.mix.multi === 0 && (scenario.leases ?? scenario.history ?? scenario.slices) === null,
        },
        operations: keys.operations,
        watchEvents,
        watchers: watchers.flatMap((watcher) => watcher.records),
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
      operations: this.#clients.tracker.counts,
      faults: this.#faults.counts,
      coverage,
      digest,
    };
  }
}

/** Whether the response says that the lease exists. */
function isKept({ outcome }: LeaseRecord): boolean {
  return outcome.kind === "ok" && outcome.ttlSeconds > 0;
}
