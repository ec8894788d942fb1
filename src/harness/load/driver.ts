/** The load generator: owns the clients, watchers and workloads of a run, and drives them through its phases. */

import { setMaxListeners } from "node:events";
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { ProgressDeadline } from "../../base/progress-deadline.ts";
import type { Login } from "../../client/login.ts";
import type { Clock } from "../../env/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import { RangeRequest, type RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { CUSTOM_LIMIT_TEXT, Recorder } from "../history/recorder.ts";
import type { RunEvent } from "../model/events.ts";
import type { RecordCustom } from "../model/history.ts";
import { FINAL_PHASE } from "../model/history.ts";
import type { Phase, Plan } from "../model/plan.ts";
import { settingsOf } from "../plan/workloads.ts";
import { Calls, NO_LANE, type Tally } from "./calls.ts";
import { type CatchUpOptions, waitForWatchers } from "./catch-up.ts";
import { type Client, clientPicker, routesByRole } from "./clients.ts";
import { finalReadSource } from "./final-reads.ts";
import { type KeyPicker, Keys, keyPicker } from "./keys.ts";
import type { WorkloadKind } from "./kind.ts";
import { LoadError, type LoadMember } from "./kind.ts";
import { KvWorkload, PUT_KIND } from "./kv.ts";
import { Link } from "./link.ts";
import { type ClientPicker, type LaneSource, type LoopOptions, runLanes, runOpenLoop } from "./loops.ts";
import { reasonOf } from "./outcomes.ts";
import { Arrivals, OperationSource } from "./schedule.ts";
import { Values } from "./values.ts";
import { type WatchedKeys, Watcher } from "./watch.ts";
import { Workloads } from "./workloads.ts";

/** Concurrent reads per member during the final reads. */
const FINAL_LANES_PER_MEMBER = 16;
const FINAL_DEADLINE_NS = 5e9;
/** Upper bound for the final reads, even if they keep making progress. */
const FINAL_TIMEOUT_MS = 120_000;
const POLL_MS = 10;

const LARGE_IN_FLIGHT_MAX = 2;
/** Maximum wait for a leader at the start of a phase that routes operations by role. */
const LEADER_TIMEOUT_MS = 5000;

export interface LoadOptions {
  readonly members: readonly LoadMember[];
  /** Members that may join later. They get operations while they respond, but no watchers, workloads or final reads. */
  readonly spares?: readonly LoadMember[];
  /** The plan, including each workload's settings under the workload's name. */
  readonly plan: Pick<Plan, "keys" | "clients" | "phases"> & Readonly<Record<string, unknown>>;
  /** The kinds of workload that the plan may name. */
  readonly workloads: readonly WorkloadKind[];
  /** The users that the clients log in as, round-robin, and root. Absent if authentication is off. */
  readonly logins?: { readonly clients: readonly Login[]; readonly operator: Login } | undefined;
  readonly network: StreamNetwork;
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
  /** Timeout for connecting to all members and creating all watches. Default: 10 s. */
  readonly openMs?: number;
}

/** The record of one phase. Operations started between `startNs` and `stopNs`, and all had finished by `endNs`. */
export interface PhaseRun {
  readonly phase: string;
  readonly startNs: number;
  readonly stopNs: number;
  readonly endNs: number;
  /** Dropped requests: due, but not sent because too many were in flight. */
  readonly unsent: number;
  /** This process's user and system CPU time between start and stop. */
  readonly clientCpuMicros: number;
  /** The event loop's utilization between start and stop, from 0 to 1. */
  readonly busy: number;
}

export interface LoadProgress extends Readonly<Tally> {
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
 */
export class LoadDriver {
  readonly recorder: Recorder;
  readonly #options: LoadOptions;
  readonly #keys: Keys;
  readonly #workload: KvWorkload;
  readonly #clients: (Client & { readonly link: Link })[] = [];
  /** The self-reconnecting connections of the initial members' clients. */
  readonly #links: readonly Link[];
  readonly #watchers: Watcher[] = [];
  readonly #workloads = new Workloads();
  readonly #calls: Calls;
  readonly #pick: KeyPicker;
  /** The number of keys that the operation mix uses: all but those that workloads reserve. */
  readonly #ordinaryKeys: number;
  readonly #phasePrngs: readonly Prng[];
  readonly #values: Values;
  readonly #linkPrng: Prng;
  /**
   * The PRNG for random choices that have no stream of their own. It is forked last, so that it does not shift the
   * other streams.
   */
  readonly #otherPrng: Prng;
  #initialRevision = 0;
  #running: { readonly name: string; readonly startNs: number; readonly durationMs: number } | null = null;
  /** Whether the running phase still starts operations. Afterwards it only waits for those in flight. */
  #isStarting = false;
  #largePuts = 0;
  #hasDroppedCustom = false;
  #lastProgress: { readonly atNs: number; readonly ok: number } = { atNs: 0, ok: 0 };

  /**
   * Connects to every member, verifies that the key prefix is empty, creates the watches and opens the workloads.
   * Rejects with `LoadError` on failure, or if the first three steps exceed `openMs`; nothing stays open then.
   */
  static async open(options: LoadOptions): Promise<LoadDriver> {
    const driver = new LoadDriver(options);
    try {
      await driver.#connect(options.openMs ?? 10_000);
      await driver.#openWorkloads();
    } catch (error) {
      driver.close();
      throw error;
    }
    return driver;
  }

  private constructor(options: LoadOptions) {
    const { members, spares = [], plan, prng, clock, network } = options;
    this.#options = options;
    this.#keys = new Keys(plan.keys);
    this.#linkPrng = prng.fork();
    // One PRNG stream per phase, so that the length of one phase does not shift the random numbers of another.
    this.#phasePrngs = plan.phases.map(() => prng.fork());
    const ownKeys = options.workloads.reduce(
      (sum, kind) => sum + (settingsOf(plan, kind) === null ? 0 : (kind.reservedKeys ?? 0)),
      0,
    );
    this.#ordinaryKeys = plan.keys.count - ownKeys;
    this.#pick = keyPicker(this.#ordinaryKeys, plan.keys.distribution);
    const roundRobin = (perMember: number, count = members.length, first = 0): number[] =>
      Array.from({ length: perMember * count }, (_, i) => first + (i % count));
    const { connectionsPerMember } = plan.clients;
    const all = [...members, ...spares];
    const clients = [
      ...roundRobin(connectionsPerMember),
      ...roundRobin(connectionsPerMember, spares.length, members.length),
    ];
    this.recorder = new Recorder({
      members: all.map(({ name }) => name),
      clients,
      watchers: roundRobin(plan.clients.watchersPerMember),
      phases: [...plan.phases.map(({ name }) => name), FINAL_PHASE],
      keyText: (key) => this.#keys.text(key),
    });
    this.#otherPrng = prng.fork();
    this.#values = new Values(plan.keys.valueBytes);
    this.#workload = new KvWorkload(this.#keys, this.#values, this.recorder, {
      perRange: plan.keys.perRange,
      prng: this.#otherPrng.fork(),
    });
    for (const [client, member] of clients.entries()) {
      const { name, address, scheme = "http" } = all[member] as LoadMember;
      const login = this.#loginOf(client);
      const link = new Link({ network, address, scheme, clock, prng: this.#linkPrng.fork(), login });
      this.#clients.push({ member: name, isSpare: member >= members.length, link });
    }
    this.#links = this.#clients.flatMap(({ isSpare, link }) => (isSpare ? [] : [link]));
    this.#calls = new Calls({
      links: this.#clients.map(({ link }) => link),
      workload: this.#workload,
      recorder: this.recorder,
      nowNs: this.#nowNs,
      deadlineNs: plan.clients.deadlineMs * 1e6,
    });
  }

  /** Adds a plugin's entry to the history. Once the history is full, the run is inconclusive. */
  readonly recordCustom: RecordCustom = (name, data, startNs) => {
    const endNs = this.#nowNs();
    if (this.recorder.custom(name, data, startNs ?? endNs, endNs) || this.#hasDroppedCustom) return;
    this.#hasDroppedCustom = true;
    this.#options.onEvent({ atNs: endNs, kind: "harness-broke", reason: CUSTOM_LIMIT_TEXT });
  };

  /** The store's revision before the first operation. */
  get initialRevision(): number {
    return this.#initialRevision;
  }

  /** Runs one phase of the plan, and resolves when all its operations have finished. Phases must not overlap. */
  async runPhase(phase: Phase): Promise<PhaseRun> {
    const index = this.#options.plan.phases.indexOf(phase);
    assert(index >= 0, "the phase is one of the plan's");
    const prng = this.#phasePrngs[index] as Prng;
    const arrivalsPrng = prng.fork();
    const source = new OperationSource(phase.mix, this.#pick, this.#ordinaryKeys - 1, prng);
    const { loop } = phase;
    const clientFor = await this.#clientsFor(phase);
    const ended = new AbortController();
    // Each workload listens, and one with several API servers listens for each of them.
    setMaxListeners(0, ended.signal);
    const workloads = this.#workloads.during(index, ended.signal);
    const run = this.#measure(phase.name, index, phase.durationMs, async (options) => {
      if (loop.kind === "open") {
        const arrivals = new Arrivals(loop, phase.durationMs * 1e6, arrivalsPrng);
        return runOpenLoop(options, source, arrivals, clientFor, phase.durationMs * 1e6);
      }
      const lanes: LaneSource = {
        client: 0,
        kind: 0,
        key: 0,
        next(lane) {
          source.next();
          this.client = clientFor(source.kind, lane);
          this.kind = source.kind;
          this.key = source.key;
          return true;
        },
      };
      await runLanes(options, loop.concurrency, lanes, this.#nowNs() + phase.durationMs * 1e6);
      return 0;
    });
    try {
      return await run;
    } finally {
      ended.abort();
      await workloads;
    }
  }

  /** Resolves the phase's `via` to clients. Falls back to all members if no leader is known. */
  async #clientsFor(phase: Phase): Promise<ClientPicker> {
    const { leader = async () => null, onEvent, clock, signal } = this.#options;
    if (!routesByRole(phase)) return clientPicker(this.#clients, phase, null);
    const leading = await pollUntil(leader, { clock, intervalMs: POLL_MS, timeoutMs: LEADER_TIMEOUT_MS, signal });
    if (this.#clients.some(({ member }) => member === leading)) return clientPicker(this.#clients, phase, leading);
    onEvent({
      atNs: this.#nowNs(),
      kind: "note",
      text: `${phase.name}: no leader is known, so requests go to all members`,
    });
    return clientPicker(this.#clients, phase, null);
  }

  /**
   * Sends one extra put with a large value to fill the store; it is recorded and checked like any other. Returns false
   * if no phase is starting operations, or if too many such puts are in flight, which would overload the store.
   */
  putLarge(): boolean {
    const { plan } = this.#options;
    const phase = plan.phases.findIndex(({ name }) => name === this.#running?.name);
    if (phase < 0 || !this.#isStarting || !this.#calls.hasCapacity || this.#calls.outsideLanes >= LARGE_IN_FLIGHT_MAX)
      return false;
    const number = this.#largePuts++;
    this.#values.writesLarge = true;
    this.#calls.begin(phase, number % this.#links.length, PUT_KIND, number % this.#ordinaryKeys, null, NO_LANE);
    this.#values.writesLarge = false;
    return true;
  }

  /** Lets the workloads finish, after the last phase. */
  async finish(): Promise<void> {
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
    through: readonly string[] = this.#options.members.map(({ name }) => name),
  ): Promise<PhaseRun> {
    const { members, clock } = this.#options;
    const included = members.map(({ name }) => through.includes(name));
    const deadline = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs, maxMs: FINAL_TIMEOUT_MS });
    const source = finalReadSource(this.#keys.count, included, () => {
      const nowMs = clock.monotonicMs();
      deadline.observe(this.#calls.tally.ok, nowMs);
      return deadline.isExpired(nowMs);
    });
    // The plan's deadline may be too short for any response, and these reads must succeed.
    this.#calls.deadlineNs = Math.max(this.#calls.deadlineNs, FINAL_DEADLINE_NS);
    return this.#measure(FINAL_PHASE, this.#options.plan.phases.length, idleMs, async (options) => {
      // Wait for broken connections to be redialled, but leave half of the time for reading in case a member is gone.
      const isConnected = ({ connection }: Link, i: number): boolean =>
        connection !== null || !included[i % members.length];
      await this.#until(idleMs / 2, () => this.#links.every(isConnected));
      await runLanes(options, FINAL_LANES_PER_MEMBER * members.length, source, Number.POSITIVE_INFINITY);
      return 0;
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
    const { members, clock, signal } = this.#options;
    const isDown = (watcher: number): boolean => down.includes((members[watcher % members.length] as LoadMember).name);
    const fence = (watchers: readonly number[]): Promise<void> => this.#fence(watchers);
    return waitForWatchers(this.#watchers, { ...options, idleMs, clock, signal, isDown, fence });
  }

  /** Puts the first key of each of these watchers, through its own member, and waits for the outcomes. */
  async #fence(watchers: readonly number[]): Promise<void> {
    const { members, plan } = this.#options;
    const clientOfKey = new Map(watchers.map((i) => [(this.#watchers[i] as Watcher).firstKey, i % members.length]));
    for (const [key, client] of clientOfKey)
      if (key < this.#ordinaryKeys && this.#calls.hasCapacity)
        this.#calls.begin(plan.phases.length, client, PUT_KIND, key, null, NO_LANE);
    while (this.#calls.inFlight > 0) {
      await this.#pause();
      this.#calls.expire();
    }
  }

  /** The current counters, for a progress display. Each call starts a new interval for `perSecond`. */
  progress(): LoadProgress {
    const now = this.#nowNs();
    const { ok, failed, unknown } = this.#calls.tally;
    const seconds = (now - this.#lastProgress.atNs) / 1e9;
    const perSecond = seconds > 0 ? (ok - this.#lastProgress.ok) / seconds : 0;
    this.#lastProgress = { atNs: now, ok };
    return {
      phase: this.#running?.name ?? null,
      elapsedMs: this.#running === null ? 0 : (now - this.#running.startNs) / 1e6,
      durationMs: this.#running?.durationMs ?? 0,
      ok,
      failed,
      unknown,
      inFlight: this.#calls.inFlight,
      perSecond,
    };
  }

  /** Closes the workloads, watchers and connections. No phase may be running. */
  close(): void {
    assert(this.#running === null, "a driver is closed between phases");
    this.#workloads.close();
    for (const watcher of this.#watchers) watcher.close();
    for (const { link } of this.#clients) link.close();
  }

  #nowNs = (): number => Math.round((this.#options.clock.monotonicMs() - this.#options.originMs) * 1e6);

  async #measure(
    name: string,
    phase: number,
    durationMs: number,
    run: (options: LoopOptions) => Promise<number>,
  ): Promise<PhaseRun> {
    assert(this.#running === null, "one phase at a time");
    const { clock, signal, onEvent } = this.#options;
    const startNs = this.#nowNs();
    this.#running = { name, startNs, durationMs };
    this.#isStarting = true;
    onEvent({ atNs: startNs, kind: "phase-started", phase: name });
    const cpuBefore = process.cpuUsage();
    const idleBefore = performance.eventLoopUtilization();
    let clientCpuMicros = 0;
    let busy = 0;
    let stopNs = startNs;
    const stopped = (): void => {
      this.#isStarting = false;
      stopNs = this.#nowNs();
      const { user, system } = process.cpuUsage(cpuBefore);
      clientCpuMicros = user + system;
      busy = performance.eventLoopUtilization(idleBefore).utilization;
      onEvent({ atNs: stopNs, kind: "phase-ended", phase: name });
    };
    try {
      const unsent = await run({ calls: this.#calls, clock, nowNs: this.#nowNs, phase, signal, stopped });
      return { phase: name, startNs, stopNs, endNs: this.#nowNs(), unsent, clientCpuMicros, busy };
    } finally {
      this.#running = null;
    }
  }

  async #connect(timeoutMs: number): Promise<void> {
    const { members, plan, clock, network } = this.#options;
    const until = clock.monotonicMs() + timeoutMs;
    const left = (): number => until - clock.monotonicMs();
    if (!(await this.#until(left(), () => this.#links.every((link) => link.connection !== null)))) {
      const missing = members.filter((_, i) => this.#links[i]?.connection === null).map(({ name }) => name);
      throw new LoadError(`no connection to ${missing.join(", ")} within ${timeoutMs} ms`);
    }
    this.#initialRevision = await this.#readInitialRevision(left);
    for (let watcher = 0; watcher < plan.clients.watchersPerMember * members.length; watcher++) {
      const { name: member, address, scheme = "http" } = members[watcher % members.length] as LoadMember;
      this.#watchers.push(
        new Watcher({
          watcher,
          member,
          link: { network, address, scheme, clock, prng: this.#linkPrng.fork(), login: this.#loginOf(watcher) },
          clock,
          nowNs: this.#nowNs,
          keys: this.#keys,
          workload: this.#workload,
          recorder: this.recorder,
          fromRevision: this.#initialRevision + 1,
          // On each member, every second watcher covers only half of the keys. Overall, every second one requests
          // `prev_kv`.
          range: this.#randomWatchedKeys() ?? (Math.floor(watcher / members.length) % 2 === 0 ? "all" : "half"),
          start: plan.clients.watchFrom ?? "next",
          prevKv: watcher % 2 === 1,
          progressEveryMs: plan.clients.progressEveryMs ?? null,
          rewatchEveryMs: plan.clients.watchAgainEveryMs ?? null,
        }),
      );
    }
    if (!(await this.#until(left(), () => this.#watchers.every((watcher) => watcher.open))))
      throw new LoadError(`not all watches were created within ${timeoutMs} ms`);
  }

  /** Assigns users so that each user calls every member, given enough connections. */
  #loginOf(client: number): Login | undefined {
    const { logins, members } = this.#options;
    return logins?.clients[Math.floor(client / members.length) % logins.clients.length];
  }

  /** A random range of `watchedKeys` keys, or null if the plan does not set that. */
  #randomWatchedKeys(): WatchedKeys | null {
    const { keys, clients } = this.#options.plan;
    const watched = Math.min(clients.watchedKeys ?? 0, keys.count);
    if (watched === 0) return null;
    return { first: this.#otherPrng.below(keys.count - watched + 1), count: watched };
  }

  async #openWorkloads(): Promise<void> {
    const { plan, workloads, leader = async () => null } = this.#options;
    await this.#workloads.open(plan, workloads, () => ({
      ...this.#options,
      login: this.#loginOf(0),
      operator: this.#options.logins?.operator,
      leader,
      nowNs: this.#nowNs,
      prng: this.#linkPrng.fork(),
      deadlineMs: plan.clients.deadlineMs,
      keys: this.#keys,
      kv: this.#workload,
      recorder: this.recorder,
      watchers: this.#watchers,
      record: this.recordCustom,
    }));
  }

  /**
   * Reads the store's revision and verifies that the prefix is empty. Retries, since a cluster that has just started
   * may fail.
   */
  async #readInitialRevision(leftMs: () => number): Promise<number> {
    const request = RangeRequest.create({
      key: this.#keys.prefixBytes,
      rangeEnd: this.#keys.rangeEnd(),
      countOnly: true,
    });
    let reason = "no response";
    while (leftMs() > 0 && !this.#options.signal.aborted) {
      const range = await new Promise<RangeResponse | null>((resolve) => {
        const connection = this.#links[0]?.connection ?? null;
        if (connection === null) return resolve(null);
        connection.unary(KV.Range, request, { timeoutMs: leftMs() }, (error, response) => {
          if (error !== null) reason = reasonOf(error);
          resolve(response);
        });
      });
      if (range?.header != null) {
        if (range.count > 0)
          throw new LoadError(`${range.count} keys already exist under the run's key prefix, which must be empty`);
        return range.header.revision;
      }
      await this.#pause();
    }
    throw new LoadError(`cannot read the store's revision: ${reason}`);
  }

  async #until(timeoutMs: number, condition: () => boolean): Promise<boolean> {
    const { clock, signal } = this.#options;
    return (await pollUntil(condition, { clock, intervalMs: POLL_MS, timeoutMs, signal })) !== null;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(POLL_MS, resolve));
  }
}
