/** The load generator: owns the clients, watchers and workloads of a run, and drives them through its phases. */

import { assert } from "../../base/assert.ts";
import { sum } from "../../base/sum.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { Recorder } from "../history/recorder.ts";
import type { RecoveryFailure } from "../model/account.ts";
import type { PhaseGroup } from "../model/alternation.ts";
import type { RecordedKeyValue } from "../model/calls.ts";
import type { RecordCustom } from "../model/history.ts";
import type { Phase } from "../model/plan.ts";
import type { HostStall } from "../model/samples.ts";
import { recordedKeyValue } from "./call-messages.ts";
import type { CatchUpOptions } from "./catch-up.ts";
import { continueLoad, type LoadObserver } from "./continued-load.ts";
import { readInitialRevision } from "./initial-revision.ts";
import { LoadError } from "./kind.ts";
import type { Mix } from "./mix.ts";
import { type LoadOptions, openMsOf } from "./options.ts";
import { type PhaseRun, PhaseRunner } from "./phase-runner.ts";
import { preloadKeys, preloadPace } from "./preload.ts";
import { type LoadProgress, ProgressMeter } from "./progress.ts";
import { readBackOf, runFinalReads } from "./read-all.ts";
import type { ReadBack } from "./read-back.ts";
import { type ProbeResult, type ProbeSettings, probeRecovery } from "./recovery/probe.ts";
import type { Roster } from "./roster.ts";
import { Senders } from "./senders.ts";
import { Values } from "./values.ts";
import { WatcherGroup } from "./watcher-group.ts";
import { requestOwedProgress } from "./watchers.ts";
import { Workloads } from "./workloads.ts";

/** Generates a plan's load and records every request. */
export class LoadDriver {
  readonly recorder: Recorder;
  /** It must be told of the events that change the members. */
  readonly roster: Roster;
  readonly #options: LoadOptions;
  readonly #senders: Senders;
  readonly #watchers: WatcherGroup;
  readonly #workloads = new Workloads();
  readonly #phases: PhaseRunner;
  readonly #progress: ProgressMeter;
  #initialRevision = 0;

  /**
   * Connects to every member, verifies that the key prefix is empty, creates the watches and opens the workloads.
   * Rejects with `LoadError` on failure, or if a step makes no progress for `openMs`; nothing stays open then.
   * With `keys.preload`, the watches and workloads are left to `preload`.
   */
  static async open(options: LoadOptions): Promise<LoadDriver> {
    const driver = new LoadDriver(options);
    try {
      await driver.#connect();
      if (options.plan.keys.preload !== true) await driver.#openWorkloads();
    } catch (error) {
      driver.close();
      throw error;
    }
    return driver;
  }

  private constructor(options: LoadOptions) {
    this.#options = options;
    this.#senders = new Senders(options);
    this.recorder = this.#senders.recorder;
    this.roster = this.#senders.roster;
    this.#watchers = new WatcherGroup(this.#senders);
    this.#phases = this.#phaseRunner();
    this.#progress = new ProgressMeter(this.#senders, this.#phases);
  }

  #phaseRunner(): PhaseRunner {
    const { members, spares = [], plan, leader = async () => null, signal } = this.#options;
    const pool = this.#senders.pool;
    return new PhaseRunner({
      ...this.#options,
      phases: plan.phases,
      members: [...members, ...spares].map(({ name }) => name),
      leader,
      nowNs: this.#senders.nowNs,
      workloads: this.#workloads,
      send: (order, stopped, until) =>
        pool === null
          ? this.#senders.mix.run({ ...order, signal: until ? AbortSignal.any([signal, until]) : signal, stopped })
          : this.#senders.mix.whileCancelling(() => pool.run(order, stopped, until)),
      successes: () => this.#senders.total("ok"),
      isOver: () => signal.aborted || this.hasCrashed,
    });
  }

  /** Adds a plugin's entry to the history. */
  readonly recordCustom: RecordCustom = (name, data, startNs) => {
    const endNs = this.#senders.nowNs();
    this.recorder.custom(name, data, startNs ?? endNs, endNs);
  };

  /** The store's revision before the first operation. */
  get initialRevision(): number {
    return this.#initialRevision;
  }

  /** Whether a worker has crashed. No further phase can run then. */
  get hasCrashed(): boolean {
    return this.#senders.pool?.crash != null;
  }

  /** The intervals in which a worker got too little CPU time. They may overlap. */
  get workerStalls(): readonly HostStall[] {
    return this.#senders.pool?.hostStalls ?? [];
  }

  /**
   * Creates every key of the mix and records a `preloaded` event. Watchers and workloads start afterwards, so that no
   * backlog of events or idle lease reaches the first phase. Rejects as a workload's `open` does.
   */
  async preload(isShared: boolean): Promise<void> {
    const { plan, members, profile, signal, onEvent } = this.#options;
    const startNs = this.#senders.nowNs();
    let failure = await preloadKeys({
      ...this.#options,
      calls: this.#senders.calls,
      recorder: this.recorder,
      nowNs: this.#senders.nowNs,
      phase: plan.phases.length + 1,
      pacer: this.#senders.pacer,
      keys: this.#senders.keys,
      count: this.#senders.ordinaryKeys,
      values: new Values(plan.keys.valueBytes),
      workload: this.#senders.workload,
      clients: this.#senders.mix.lasting.slice(0, members.length),
      ...preloadPace(plan, profile, isShared, this.#options.lacks),
    });
    this.#senders.pool?.shareKeyStates();
    if (failure === null && !signal.aborted) {
      const unwatched = await this.#startWatchers();
      if (!signal.aborted) failure = unwatched;
    }
    const keys = Math.min(this.#senders.calls.tally.ok, this.#senders.ordinaryKeys);
    this.#progress.reset();
    onEvent({
      atNs: this.#senders.nowNs(),
      kind: "preloaded",
      startNs,
      keys,
      ...(failure === null ? {} : { failure }),
    });
    if (failure === null && !signal.aborted) await this.#openWorkloads();
  }

  /** Runs one phase of the plan, and resolves when all its operations have finished. Phases must not overlap. */
  runPhase(phase: Phase, until?: AbortSignal): Promise<PhaseRun> {
    return this.#phases.run(phase, until);
  }

  /** Runs a phase without load, which lasts as long as `body`. */
  async idleDuring({ name, durationMs }: Phase, body: () => Promise<void>): Promise<void> {
    await this.#phases.measure(name, durationMs, async (stopped) => {
      await body().finally(stopped);
      return 0;
    });
  }

  /** Runs phases in alternating slices, and resolves with the record of each slice. */
  alternate(group: PhaseGroup): Promise<readonly PhaseRun[]> {
    return this.#phases.alternate(group);
  }

  /**
   * Sends one extra put with a large value to fill the store; it is recorded and checked like any other. Returns false
   * if no phase is starting operations, or if too many such puts are in flight, which would overload the store.
   */
  putLarge(members?: readonly string[]): boolean {
    const phase = this.#options.plan.phases.findIndex(({ name }) => name === this.#phases.running?.name);
    return phase >= 0 && this.#phases.isStarting && this.#senders.putLarge(phase, members);
  }

  /** Those of `kvs` that are under the run's prefix or among `otherKeys`, as the history records them. */
  recordable(kvs: readonly KeyValue[], otherKeys: ReadonlySet<string>): readonly RecordedKeyValue[] {
    const { keys, workload } = this.#senders;
    return kvs.flatMap((kv) => {
      const key = Buffer.from(kv.key).toString();
      if (key.startsWith(keys.prefix)) return { key, ...workload.observed(kv) };
      return otherKeys.has(key) ? recordedKeyValue(kv) : [];
    });
  }

  /** Has all clients forget the lost cluster, and go on from the restored one's `revision`. None may be connected. */
  restartAt(revision: number): void {
    this.#senders.workload.restartAt(revision);
    this.#senders.pool?.restartAt(revision);
    for (const watcher of this.#watchers.all) watcher.restartAt(revision);
    this.#workloads.restartAt(revision);
  }

  /** Waits until this thread's clients of the operation mix are connected, at most as long as `open` does. */
  async reconnected(): Promise<void> {
    await this.#senders.untilNone(() => this.#senders.mix.connecting);
  }

  /** Reports the cancelled requests and lets the workloads finish, after the last phase. */
  async finish(): Promise<void> {
    const { canceller } = this.#senders.mix;
    if (canceller !== undefined && !this.#options.signal.aborted)
      this.#options.onEvent(canceller.result(this.#senders.nowNs()));
    await this.#workloads.finish();
  }

  /**
   * Removes what the workloads would leave in an external cluster outside the run's key prefix. Also works after an
   * abort.
   */
  async cleanUp(): Promise<void> {
    for (const prefix of await this.#workloads.cleanUp())
      this.#options.onEvent({
        atNs: this.#senders.nowNs(),
        kind: "note",
        text: `the keys under ${prefix} could not be deleted`,
      });
  }

  /**
   * Reads every key linearizably through each member in `through` (default: all), as phase "final". Gives up after
   * `idleMs` without a successful read.
   */
  async finalReads(
    idleMs: number,
    through: readonly string[] = this.roster.members.map(({ name }) => name),
  ): Promise<PhaseRun> {
    return await runFinalReads(this.#senders, this.#phases, idleMs, through);
  }

  /** Creates a reader of all keys, which uses connections of the mix and may run beside the phases. */
  newReadBack(): ReadBack {
    return readBackOf(this.#senders);
  }

  /** The highest revision at which any response showed a change of the run's keys, or 0 before the first. */
  get newestChange(): number {
    return this.#senders.workload.newestChange;
  }

  /**
   * Waits until every watcher, except those on `down` members, has received the latest change of its keys. Gives up
   * after `idleMs` without an event. Returns whether all watchers have caught up.
   */
  watchersCaughtUp(idleMs: number, down: readonly string[] = [], options: CatchUpOptions = {}): Promise<boolean> {
    return this.#watchers.caughtUp(idleMs, down, options);
  }

  /** What the members still owe the open streams after the load. Poll it: it repeats the progress requests. */
  outstanding(sinceNs: number): readonly RecoveryFailure[] {
    return [...requestOwedProgress(this.#watchers.all, sinceNs), ...this.#workloads.outstanding()];
  }

  /**
   * Closes the workloads and watchers, which ends the history. The first `keptWatchers` keep their streams for
   * `continueLoad`, because a store may be late only on the watches that were open during a fault.
   */
  endWorkloads(keptWatchers = 0): void {
    this.#workloads.close();
    this.#watchers.end(keptWatchers);
  }

  /** Whether the operation mix may use this key, which excludes those that workloads reserve. */
  readonly isKeyOfMix = (key: string): boolean => {
    const index = this.#senders.keys.indexOf(new TextEncoder().encode(key));
    return index >= 0 && index < this.#senders.ordinaryKeys;
  };

  /** Runs the recovery probe through these members, on connections of the mix. Call `endWorkloads` first. */
  probeRecovery(through: readonly string[], settings: ProbeSettings): Promise<ProbeResult> {
    const { profile = "etcd", logins } = this.#options;
    const linked = this.roster.members.map((member) => ({
      ...member,
      link: this.#senders.mix.clientOf(member.name).link,
    }));
    return probeRecovery({
      ...this.#options,
      ...settings,
      members: linked.filter(({ name }) => through.includes(name)),
      profile,
      operator: logins?.operator,
      prefix: `${this.#senders.keys.prefix}recovery/`,
      reads: [...settings.reads, ...this.#workloads.failedReads],
      otherProbes: this.#workloads.probes,
      nowNs: this.#senders.nowNs,
    });
  }

  /** Sends the operation mix of `phase` outside the history and the metrics. Call `endWorkloads` first. */
  async continueLoad(phase: Phase, observe: LoadObserver): Promise<void> {
    await continueLoad(this.#senders, this.#watchers, phase, observe);
  }

  /** The current counters, for a progress display. Each call starts a new interval for `perSecond`. */
  progress(): LoadProgress {
    return this.#progress.read();
  }

  /** Closes the workloads, watchers, connections and workers. No phase may be running. */
  close(): void {
    assert(this.#phases.running === null, "a driver is closed between phases");
    this.endWorkloads();
    this.#senders.close();
  }

  async #connect(): Promise<void> {
    const { plan, clock } = this.#options;
    const timeoutMs = openMsOf(this.#options);
    // Workers time their own connections, from the moment at which they have loaded.
    const unreached = (await this.#senders.pool?.opened()) ?? [];
    if (unreached.length === 0) await this.reconnected();
    const missing = new Set([...unreached, ...this.#senders.mix.unconnected]);
    if (missing.size > 0) throw new LoadError(`no connection to ${[...missing].join(", ")} within ${timeoutMs} ms`);
    const { link } = this.#senders.mix.lasting[0] as Mix["lasting"][0];
    const untilMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => untilMs - clock.monotonicMs();
    this.#initialRevision = await readInitialRevision(link, this.#senders.keys, leftMs, this.#options);
    const failure = plan.keys.preload === true ? null : await this.#startWatchers();
    if (failure !== null) throw new LoadError(failure);
  }

  /** Starts the watchers after the latest change. Resolves with null once all are created, or says how many are not. */
  async #startWatchers(): Promise<string | null> {
    if (await this.#watchers.start(Math.max(this.#initialRevision, this.newestChange) + 1)) return null;
    const { all } = this.#watchers;
    const created = all.filter((watcher) => watcher.open).length;
    return `${created} of ${all.length} watches were created, and then none for ${openMsOf(this.#options)} ms`;
  }

  async #openWorkloads(): Promise<void> {
    const { plan, workloads, leader = async () => null } = this.#options;
    await this.#workloads.open(plan, workloads, () => ({
      ...this.#options,
      signal: this.#options.workloadSignal ?? this.#options.signal,
      members: this.roster.endpoints,
      network: this.roster.network,
      resolve: this.roster.resolve,
      currentMembers: () => this.roster.members,
      login: this.#senders.loginOf(0),
      operator: this.#options.logins?.operator,
      leader,
      nowNs: this.#senders.nowNs,
      prng: this.#senders.linkPrng.fork(),
      deadlineMs: plan.clients.deadlineMs,
      plannedMs: sum(plan.phases.map(({ durationMs }) => durationMs)),
      keys: this.#senders.keys,
      kv: this.#senders.workload,
      canceller: this.#senders.mix.canceller,
      recorder: this.recorder,
      watchers: this.#watchers.all,
      record: this.recordCustom,
    }));
  }
}
