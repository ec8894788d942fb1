/** The load generator: owns the clients, watchers and workloads of a run, and drives them through its phases. */

import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { ProgressDeadline } from "../../base/progress-deadline.ts";
import { sum } from "../../base/sum.ts";
import type { Login } from "../../client/login.ts";
import type { Clock } from "../../env/clock.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import { pollUntil } from "../../env/poll.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import type { LimitOptions } from "../history/limits.ts";
import type { Operations } from "../history/operations.ts";
import { Recorder, type RecorderNames } from "../history/recorder.ts";
import type { RecoveryFailure } from "../model/account.ts";
import type { PhaseGroup } from "../model/alternation.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE, PRELOAD_PHASE, type RecordCustom } from "../model/history.ts";
import type { Phase, Plan } from "../model/plan.ts";
import type { Starvation } from "../model/samples.ts";
import type { Profile } from "../model/store-traits.ts";
import { settingsOf } from "../plan/workloads.ts";
import { type Calls, NO_LANE, type OutcomeCounts } from "./calls.ts";
import { newCancellations } from "./cancel/canceller.ts";
import { type CatchUpOptions, waitForWatchers } from "./catch-up.ts";
import { finalReadSource, finalReadsMaxMs, keysPerFinalRead, keysPerPage } from "./final-reads.ts";
import { readInitialRevision } from "./initial-revision.ts";
import { Keys } from "./keys.ts";
import { LoadError, type LoadMember, type WorkloadKind } from "./kind.ts";
import { KUBERNETES } from "./kinds/kubernetes/kind.ts";
import { KvWorkload, PUT_KIND, UPDATE } from "./kv.ts";
import { runLanes } from "./loops.ts";
import { Mix, type MixClient } from "./mix.ts";
import { type PhaseRun, PhaseRunner } from "./phase-runner.ts";
import { preloadKeys, preloadPace } from "./preload.ts";
import { ReadBack } from "./read-back.ts";
import { type ProbeResult, type ProbeSettings, probeRecovery } from "./recovery/probe.ts";
import { Roster } from "./roster.ts";
import { WHOLE } from "./schedule.ts";
import { Values } from "./values.ts";
import type { Watcher } from "./watch.ts";
import { requestOwedProgress, startWatchers } from "./watchers.ts";
import { WorkerPool } from "./workers/pool.ts";
import { Workloads } from "./workloads.ts";

/** Concurrent reads per member during the final reads. */
const FINAL_LANES_PER_MEMBER = 16;
/** The same between sites, where each read takes round trips that leave the members idle. */
const FINAL_LANES_BETWEEN_SITES = 256;
const FINAL_DEADLINE_NS = 5e9;
const POLL_MS = 10;
const OPEN_MS = 10_000;
const OPEN_MS_PER_WATCHER = 5;

const LARGE_IN_FLIGHT_MAX = 2;

export interface LoadOptions extends LimitOptions {
  readonly members: readonly LoadMember[];
  /** Members that may join later. They get operations while they respond. See `Roster` for those that stay. */
  readonly spares?: readonly LoadMember[];
  /** The plan, including each workload's settings under the workload's name. */
  readonly plan: Pick<Plan, "keys" | "clients" | "phases" | "topology"> & Readonly<Record<string, unknown>>;
  /** The API that the store offers. The plan must fit it. Default: etcd. */
  readonly profile?: Profile;
  /** The kinds of workload that the plan may name. */
  readonly workloads: readonly WorkloadKind[];
  /** The users that the clients log in as, round-robin, and root. Absent if authentication is off. */
  readonly logins?: { readonly clients: readonly Login[]; readonly operator: Login } | undefined;
  readonly network: StreamNetwork;
  /** What `network` was made with, if it speaks TLS. Workers make their own network, and use Node's clock. */
  readonly tls?: TlsOptions | undefined;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began: the origin of all recorded times. */
  readonly originMs: number;
  readonly prng: Prng;
  /** Stops the load: no new operation starts, and those in flight finish by their deadline. */
  readonly signal: AbortSignal;
  /** Receives `phase-started`, `phase-ended` and the workloads' events as they happen. */
  readonly onEvent: (event: RunEvent) => void;
  /** Returns the current leader, or null if none is known. Default: always null. */
  readonly leader?: () => Promise<string | null>;
  /** Timeout for connecting to all members and creating all watches. Default: see `openMsOf`. */
  readonly openMs?: number;
}

interface LoadProgress extends Readonly<OutcomeCounts> {
  /** The running phase, or null between phases. */
  readonly phase: string | null;
  readonly elapsedMs: number;
  readonly durationMs: number;
  readonly inFlight: number;
  /** Successful operations per second since the previous call of `progress`. */
  readonly perSecond: number;
}

/**
 * Generates a plan's load and records every request. Each client has one connection and is pinned to one member.
 * Clients are numbered round-robin over the members, `connectionsPerMember` each, followed by the spares' clients.
 * With `clients.workers`, worker threads send the operation mix, and everything else stays on this thread.
 */
export class LoadDriver {
  readonly recorder: Recorder;
  /** It must be told of the events that change the members. */
  readonly roster: Roster;
  readonly #options: LoadOptions;
  readonly #names: RecorderNames;
  readonly #keys: Keys;
  readonly #workload: KvWorkload;
  /** With workers, it has only one client of each member, for the requests before and after the phases. */
  readonly #mix: Mix;
  /** Null if this thread sends the operation mix. */
  readonly #pool: WorkerPool | null;
  #watchers: readonly Watcher[] = [];
  readonly #workloads = new Workloads();
  readonly #calls: Calls;
  readonly #phases: PhaseRunner;
  /** The number of keys that the operation mix uses: all but those that workloads reserve. */
  readonly #ordinaryKeys: number;
  readonly #linkPrng: Prng;
  /**
   * The PRNG for random choices that have no stream of their own. It is forked last, so that it does not shift the
   * other streams.
   */
  readonly #otherPrng: Prng;
  #initialRevision = 0;
  #hasLargeValues = false;
  #lastProgress: { readonly atNs: number; readonly ok: number } = { atNs: 0, ok: 0 };

  /**
   * Connects to every member, verifies that the key prefix is empty, creates the watches and opens the workloads.
   * Rejects with `LoadError` on failure, or if the first three steps exceed `openMs`; nothing stays open then.
   * With `keys.preload`, the watches and workloads are left to `preload`.
   */
  static async open(options: LoadOptions): Promise<LoadDriver> {
    const driver = new LoadDriver(options);
    try {
      await driver.#connect(openMsOf(options));
      if (options.plan.keys.preload !== true) await driver.#openWorkloads();
    } catch (error) {
      driver.close();
      throw error;
    }
    return driver;
  }

  private constructor(options: LoadOptions) {
    const { members, spares = [], plan, prng, logins, profile } = options;
    const { deadlineMs, watchersPerMember, workers = 1 } = plan.clients;
    const isSecure = members.some(({ scheme }) => scheme === "https");
    assert(workers === 1 || !isSecure || options.tls !== undefined, "workers get the settings for TLS");
    this.#options = options;
    this.roster = new Roster(members, spares, options.network);
    this.#keys = new Keys(plan.keys);
    this.#linkPrng = prng.fork();
    const phaseSeeds = plan.phases.map(() => prng.forkSeed());
    const ownKeys = options.workloads.reduce(
      (sum, kind) => sum + (settingsOf(plan, kind) === null ? 0 : (kind.reservedKeys ?? 0)),
      0,
    );
    this.#ordinaryKeys = plan.keys.count - ownKeys;
    const clients = [...this.#clientsOf(members), ...this.#clientsOf(spares)];
    const all = [...members, ...spares];
    this.#names = {
      members: all.map(({ name }) => name),
      clients: clients.map(({ member }) => all.indexOf(member)),
      watchers: Array.from({ length: watchersPerMember * members.length }, (_, i) => i % members.length),
      phases: [...plan.phases.map(({ name }) => name), FINAL_PHASE, ...(plan.keys.preload ? [PRELOAD_PHASE] : [])],
      keyText: (key) => this.#keys.text(key),
    };
    this.recorder = new Recorder(this.#names, options);
    this.#otherPrng = prng.fork();
    const values = new Values(plan.keys.valueBytes);
    this.#workload = this.#newWorkload(values, this.recorder);
    const common = {
      ...options,
      plan: {
        keys: plan.keys,
        phases: plan.phases,
        deadlineMs,
        cancellations: plan.clients.cancel && newCancellations(plan.clients.cancel),
        ordinaryKeys: this.#ordinaryKeys,
        clients,
        phaseSeeds,
        profile,
      },
      workload: this.#workload,
      recorder: this.recorder,
      account: this.recorder.account,
      nowNs: this.#nowNs,
    };
    const ownsTurn = (turn: number): boolean => workers === 1 || turn === 0;
    this.#mix = new Mix({ ...common, values, share: WHOLE, ownsTurn, logins: logins?.clients ?? [] });
    this.#calls = this.#mix.calls;
    this.#pool =
      workers === 1
        ? null
        : new WorkerPool({
            ...common,
            count: workers,
            users: logins?.clients.map((login) => login.credentials()) ?? [],
            tls: isSecure ? (options.tls ?? null) : null,
            connectMs: openMsOf(options),
            largePuts: values.largePuts,
            onCrash: (reason) => options.onEvent({ atNs: this.#nowNs(), kind: "harness-broke", reason }),
          });
    this.#phases = this.#phaseRunner();
  }

  #newWorkload(values: Values, recorder: Recorder): KvWorkload {
    const { plan, profile } = this.#options;
    const prng = this.#otherPrng.fork();
    return new KvWorkload(this.#keys, values, recorder, { perRange: plan.keys.perRange, profile, prng });
  }

  #phaseRunner(): PhaseRunner {
    const { members, spares = [], plan, leader = async () => null, signal } = this.#options;
    const pool = this.#pool;
    return new PhaseRunner({
      ...this.#options,
      phases: plan.phases,
      members: [...members, ...spares].map(({ name }) => name),
      leader,
      nowNs: this.#nowNs,
      workloads: this.#workloads,
      send: (order, stopped) =>
        pool === null
          ? this.#mix.run({ ...order, signal, stopped })
          : this.#mix.whileCancelling(() => pool.run(order, stopped)),
      successes: () => this.#total("ok"),
      isOver: () => signal.aborted || this.hasCrashed,
    });
  }

  /** Every worker needs a connection to every member, since a phase may send to only one of them. */
  #clientsOf(members: readonly LoadMember[]): MixClient[] {
    const { connectionsPerMember, workers = 1 } = this.#options.plan.clients;
    return Array.from({ length: Math.max(connectionsPerMember, workers) }, (_, turn) =>
      members.map((member) => ({
        member,
        lastingFlag: this.roster.flagOf(member),
        turn,
        seed: this.#linkPrng.forkSeed(),
      })),
    ).flat();
  }

  /** Adds a plugin's entry to the history. */
  readonly recordCustom: RecordCustom = (name, data, startNs) => {
    const endNs = this.#nowNs();
    this.recorder.custom(name, data, startNs ?? endNs, endNs);
  };

  /** The store's revision before the first operation. */
  get initialRevision(): number {
    return this.#initialRevision;
  }

  /** Whether a worker has crashed. No further phase can run then. */
  get hasCrashed(): boolean {
    return this.#pool?.crash != null;
  }

  /** The intervals in which a worker got too little CPU time. They may overlap. */
  get workerStarvation(): readonly Starvation[] {
    return this.#pool?.starvation ?? [];
  }

  /**
   * Creates every key of the mix and records a `preloaded` event. Watchers and workloads start afterwards, so that no
   * backlog of events or idle lease reaches the first phase. Rejects as a workload's `open` does.
   */
  async preload(isShared: boolean): Promise<void> {
    const { plan, members, profile, signal, onEvent } = this.#options;
    const openMs = openMsOf(this.#options);
    const startNs = this.#nowNs();
    let failure = await preloadKeys({
      ...this.#options,
      calls: this.#calls,
      recorder: this.recorder,
      nowNs: this.#nowNs,
      phase: plan.phases.length + 1,
      keys: this.#keys,
      count: this.#ordinaryKeys,
      values: new Values(plan.keys.valueBytes),
      workload: this.#workload,
      clients: this.#mix.lasting.slice(0, members.length),
      ...preloadPace(plan, profile, isShared),
    });
    this.#pool?.shareKeyStates();
    if (failure === null && !signal.aborted && !(await this.#startWatchers(openMs)) && !signal.aborted)
      failure = `not all watches were created within ${openMs} ms`;
    const keys = Math.min(this.#calls.tally.ok, this.#ordinaryKeys);
    Object.assign(this.#calls.tally, { ok: 0, failed: 0, unknown: 0 });
    this.#lastProgress = { atNs: 0, ok: 0 };
    onEvent({ atNs: this.#nowNs(), kind: "preloaded", startNs, keys, ...(failure === null ? {} : { failure }) });
    if (failure === null && !signal.aborted) await this.#openWorkloads();
  }

  /** Runs one phase of the plan, and resolves when all its operations have finished. Phases must not overlap. */
  runPhase(phase: Phase): Promise<PhaseRun> {
    return this.#phases.run(phase);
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
  putLarge(): boolean {
    const phase = this.#options.plan.phases.findIndex(({ name }) => name === this.#phases.running?.name);
    const inFlight = this.#pool?.largeInFlight ?? this.#calls.outsideLanes;
    if (phase < 0 || !this.#phases.isStarting || !this.#calls.hasCapacity || inFlight >= LARGE_IN_FLIGHT_MAX)
      return false;
    this.#hasLargeValues = true;
    (this.#pool ?? this.#mix).putLarge(phase);
    return true;
  }

  /** Reports the cancelled requests and lets the workloads finish, after the last phase. */
  async finish(): Promise<void> {
    const { canceller } = this.#mix;
    if (canceller !== undefined && !this.#options.signal.aborted)
      this.#options.onEvent(canceller.result(this.#nowNs()));
    await this.#workloads.finish();
  }

  /**
   * Removes what the workloads would leave in an external cluster outside the run's key prefix. Also works after an
   * abort.
   */
  async cleanUp(): Promise<void> {
    for (const prefix of await this.#workloads.cleanUp())
      this.#options.onEvent({
        atNs: this.#nowNs(),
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
    const { members, plan, clock, signal } = this.#options;
    const clients = through.map((name) => this.#mix.clientOf(name).number);
    const maxMs = finalReadsMaxMs(plan.keys, through.length);
    const deadline = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs, maxMs });
    const isExpired = (): boolean => {
      const nowMs = clock.monotonicMs();
      deadline.observe(this.#calls.tally.ok, nowMs);
      return deadline.isExpired(nowMs);
    };
    const perRead = this.#hasLargeValues ? 1 : keysPerFinalRead(plan.keys);
    if (perRead > 1) this.#workload.resizeRanges(perRead);
    const source = finalReadSource(this.#keys.count, clients, isExpired, perRead);
    // The plan's deadline may be too short for any response, and these reads must succeed.
    this.#calls.deadlineNs = Math.max(this.#calls.deadlineNs, FINAL_DEADLINE_NS);
    return this.#phases.measure(FINAL_PHASE, idleMs, async (stopped) => {
      // Wait for broken connections to be redialled, but leave half of the time for reading in case a member is gone.
      await this.#until(idleMs / 2, () => !this.#mix.unconnected.some((name) => through.includes(name)));
      const options = { calls: this.#calls, clock, nowNs: this.#nowNs, phase: plan.phases.length, signal, stopped };
      const lanes = plan.topology === undefined || perRead > 1 ? FINAL_LANES_PER_MEMBER : FINAL_LANES_BETWEEN_SITES;
      await runLanes(options, lanes * members.length, source, Number.POSITIVE_INFINITY);
      return 0;
    });
  }

  /** Creates a reader of all keys, which uses connections of the mix and may run beside the phases. */
  newReadBack(): ReadBack {
    const { plan, profile } = this.#options;
    return new ReadBack({
      keys: this.#keys,
      keysPerPage: () => (this.#hasLargeValues ? 1 : keysPerPage(plan.keys)),
      profile,
      workload: this.#workload,
      recorder: this.recorder,
      clients: () => this.#mix.lasting.filter((client) => client === this.#mix.clientOf(client.member)),
      timeoutMs: Math.max(plan.clients.deadlineMs, FINAL_DEADLINE_NS / 1e6),
      nowNs: this.#nowNs,
    });
  }

  /** The highest revision at which any response showed a change of the run's keys, or 0 before the first. */
  get newestChange(): number {
    return this.#workload.newestChange;
  }

  /**
   * Waits until every watcher, except those on `down` members, has received the latest change of its keys. Gives up
   * after `idleMs` without an event. Returns whether all watchers have caught up.
   */
  watchersCaughtUp(idleMs: number, down: readonly string[] = [], options: CatchUpOptions = {}): Promise<boolean> {
    const { clock, signal } = this.#options;
    const isDown = (watcher: number): boolean => down.includes((this.#watchers[watcher] as Watcher).member);
    const fence = (watchers: readonly number[]): Promise<void> => this.#fence(watchers);
    return waitForWatchers(this.#watchers, { ...options, idleMs, clock, signal, isDown, fence });
  }

  /** Puts the first key of each of these watchers, through its own member, and waits for the outcomes. */
  async #fence(watchers: readonly number[]): Promise<void> {
    const { plan, profile } = this.#options;
    // A compare-and-swap may fail, but it then learns the key's revision for the next fence.
    const kind = profile === "kubernetes" ? UPDATE : PUT_KIND;
    const lagging = watchers.map((i) => this.#watchers[i] as Watcher);
    const clientOfKey = new Map(lagging.map(({ firstKey, member }) => [firstKey, this.#mix.clientOf(member).number]));
    for (const [key, client] of clientOfKey)
      if (key < this.#ordinaryKeys && this.#calls.hasCapacity)
        this.#calls.begin(plan.phases.length, client, kind, key, null, NO_LANE);
    while (this.#calls.inFlight > 0) {
      await this.#pause();
      this.#calls.expire();
    }
  }

  /** What the members still owe the open streams after the load. Poll it: it repeats the progress requests. */
  outstanding(sinceNs: number): readonly RecoveryFailure[] {
    return [...requestOwedProgress(this.#watchers, sinceNs), ...this.#workloads.outstanding()];
  }

  /** Closes the workloads and watchers, which ends the history and the account. */
  endWorkloads(): void {
    this.#workloads.close();
    for (const watcher of this.#watchers) watcher.close();
  }

  /** Whether the operation mix may use this key, which excludes those that workloads reserve. */
  readonly isKeyOfMix = (key: string): boolean => {
    const index = this.#keys.indexOf(new TextEncoder().encode(key));
    return index >= 0 && index < this.#ordinaryKeys;
  };

  /** Runs the recovery probe through these members, on connections of the mix. Call `endWorkloads` first. */
  probeRecovery(through: readonly string[], settings: ProbeSettings): Promise<ProbeResult> {
    const { profile = "etcd", logins } = this.#options;
    const linked = this.roster.members.map((member) => ({ ...member, link: this.#mix.clientOf(member.name).link }));
    return probeRecovery({
      ...this.#options,
      ...settings,
      members: linked.filter(({ name }) => through.includes(name)),
      profile,
      operator: logins?.operator,
      prefix: `${this.#keys.prefix}recovery/`,
      reads: [...settings.reads, ...this.#workloads.failedReads],
      otherProbes: this.#workloads.probes,
      nowNs: this.#nowNs,
    });
  }

  /**
   * Sends the operation mix of `phase` outside the history and the metrics, until `watch` resolves or the phase ends.
   * `watch` gets the growing table of these operations. With workers, this thread sends the share of one of them.
   */
  async continueLoad(phase: Phase, watch: (operations: Operations) => Promise<void>): Promise<void> {
    const { keys, clients } = this.#options.plan;
    const { workers = 1 } = clients;
    const loop =
      phase.loop.kind === "open"
        ? { ...phase.loop, ratePerSecond: phase.loop.ratePerSecond / workers }
        : { ...phase.loop, concurrency: Math.ceil(phase.loop.concurrency / workers) };
    const ended = new AbortController();
    const recorder = new Recorder(this.#names, { onLimit: () => ended.abort() });
    const workload = this.#newWorkload(new Values(keys.valueBytes), recorder);
    await Promise.all([
      this.#mix.runApart({ ...phase, loop }, { workload, recorder, account: recorder.account }, ended.signal),
      watch(recorder.operations).finally(() => ended.abort()),
    ]);
  }

  /** The current counters, for a progress display. Each call starts a new interval for `perSecond`. */
  progress(): LoadProgress {
    const now = this.#nowNs();
    const [ok, failed, unknown] = [this.#total("ok"), this.#total("failed"), this.#total("unknown")];
    // The first interval starts with the first phase, not with the connections before it.
    const firstNs = this.#lastProgress.ok === 0 ? (this.#phases.running?.startNs ?? 0) : 0;
    const seconds = (now - Math.max(this.#lastProgress.atNs, firstNs)) / 1e9;
    const perSecond = seconds > 0 ? (ok - this.#lastProgress.ok) / seconds : 0;
    this.#lastProgress = { atNs: now, ok };
    return {
      phase: this.#phases.running?.name ?? null,
      elapsedMs: this.#phases.running === null ? 0 : (now - this.#phases.running.startNs) / 1e6,
      durationMs: this.#phases.running?.durationMs ?? 0,
      ok,
      failed,
      unknown,
      inFlight: this.#calls.inFlight + (this.#pool?.tally.inFlight ?? 0),
      perSecond,
    };
  }

  /** Closes the workloads, watchers, connections and workers. No phase may be running. */
  close(): void {
    assert(this.#phases.running === null, "a driver is closed between phases");
    this.endWorkloads();
    this.#mix.close();
    this.#pool?.close();
  }

  #nowNs = (): number => Math.round((this.#options.clock.monotonicMs() - this.#options.originMs) * 1e6);

  #total(outcome: keyof OutcomeCounts): number {
    return this.#calls.tally[outcome] + (this.#pool?.tally[outcome] ?? 0);
  }

  async #connect(timeoutMs: number): Promise<void> {
    const { plan, clock } = this.#options;
    // Workers time their own connections, from the moment at which they have loaded.
    const unreached = (await this.#pool?.opened()) ?? [];
    const until = clock.monotonicMs() + timeoutMs;
    const left = (): number => until - clock.monotonicMs();
    if (unreached.length === 0) await this.#until(left(), () => this.#mix.unconnected.length === 0);
    const missing = new Set([...unreached, ...this.#mix.unconnected]);
    if (missing.size > 0) throw new LoadError(`no connection to ${[...missing].join(", ")} within ${timeoutMs} ms`);
    const { link } = this.#mix.lasting[0] as Mix["lasting"][0];
    this.#initialRevision = await readInitialRevision(link, this.#keys, left, this.#options);
    if (plan.keys.preload !== true && !(await this.#startWatchers(left())))
      throw new LoadError(`not all watches were created within ${timeoutMs} ms`);
  }

  /** Starts the watchers after the latest change, and resolves with whether all were created in time. */
  #startWatchers(timeoutMs: number): Promise<boolean> {
    const { plan } = this.#options;
    this.#watchers = startWatchers({
      ...this.#options,
      members: this.roster.endpoints,
      network: this.roster.network,
      clients: plan.clients,
      canceller: this.#mix.canceller,
      requiresLeader: this.#options.profile === "kubernetes" || settingsOf(plan, KUBERNETES) !== null,
      nowNs: this.#nowNs,
      keys: this.#keys,
      workload: this.#workload,
      recorder: this.recorder,
      fromRevision: Math.max(this.#initialRevision, this.newestChange) + 1,
      linkPrng: this.#linkPrng,
      prng: this.#otherPrng,
      loginOf: (watcher) => this.#loginOf(watcher),
    });
    return this.#until(timeoutMs, () => this.#watchers.every((watcher) => watcher.open));
  }

  /** Assigns users so that each user calls every member, given enough connections. */
  #loginOf(client: number): Login | undefined {
    const { logins, members } = this.#options;
    return logins?.clients[Math.floor(client / members.length) % logins.clients.length];
  }

  async #openWorkloads(): Promise<void> {
    const { plan, workloads, leader = async () => null } = this.#options;
    await this.#workloads.open(plan, workloads, () => ({
      ...this.#options,
      members: this.roster.endpoints,
      network: this.roster.network,
      resolve: this.roster.resolve,
      login: this.#loginOf(0),
      operator: this.#options.logins?.operator,
      leader,
      nowNs: this.#nowNs,
      prng: this.#linkPrng.fork(),
      deadlineMs: plan.clients.deadlineMs,
      plannedMs: sum(plan.phases.map(({ durationMs }) => durationMs)),
      keys: this.#keys,
      kv: this.#workload,
      canceller: this.#mix.canceller,
      recorder: this.recorder,
      watchers: this.#watchers,
      record: this.recordCustom,
    }));
  }

  async #until(timeoutMs: number, condition: () => boolean): Promise<boolean> {
    const { clock, signal } = this.#options;
    return (await pollUntil(condition, { clock, intervalMs: POLL_MS, timeoutMs, signal })) !== null;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(POLL_MS, resolve));
  }
}

/** The time to connect and to create the watches, which grows with thousands of watchers. */
function openMsOf({ openMs, plan, members }: LoadOptions): number {
  return openMs ?? Math.max(OPEN_MS, OPEN_MS_PER_WATCHER * plan.clients.watchersPerMember * members.length);
}
