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
import { asksByRole, type Client, clientPicker } from "./clients.ts";
import { type KeyPicker, Keys, keyPicker } from "./keys.ts";
import type { WorkloadKind } from "./kind.ts";
import { LoadError, type LoadMember } from "./kind.ts";
import { GET_LINEARIZABLE, KvWorkload, PUT_KIND } from "./kv.ts";
import { Link } from "./link.ts";
import { type ClientPicker, type LaneSource, type LoopOptions, runLanes, runOpenLoop } from "./loops.ts";
import { reasonOf } from "./outcomes.ts";
import { Arrivals, OperationSource } from "./schedule.ts";
import { Values } from "./values.ts";
import { type WatchedKeys, Watcher } from "./watch.ts";
import { Workloads } from "./workloads.ts";

/** Reads in flight on each member while every key is read at the end. */
const FINAL_LANES_PER_MEMBER = 16;
const FINAL_DEADLINE_NS = 5e9;
/** However well they get on. */
const FINAL_MOST_MS = 120_000;
const POLL_MS = 10;
/** A store that drops events may drop a fence's, too. Each fence gives a late watcher more to catch up on. */
const FENCES_MAX = 3;
const LARGE_IN_FLIGHT_MAX = 2;
/** For a phase that asks who leads, or the others. */
const LEADER_LIMIT_MS = 5000;

export interface LoadOptions {
  readonly members: readonly LoadMember[];
  /** Those that may join: they are sent operations while they answer, and nothing else. */
  readonly spares?: readonly LoadMember[];
  /** With what goes on beside the operations, by the names of its kinds. */
  readonly plan: Pick<Plan, "keys" | "clients" | "phases"> & Readonly<Record<string, unknown>>;
  /** The kinds of workload that the plan may name. */
  readonly workloads: readonly WorkloadKind[];
  /** As whom clients call, in turn, and who may do everything. Absent: nobody asks. */
  readonly logins?: { readonly clients: readonly Login[]; readonly operator: Login } | undefined;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  /** `clock.monotonicMs()` when the run began: all recorded times count from it. */
  readonly originMs: number;
  readonly prng: Prng;
  /** Stops the load: nothing starts any more, and what is in flight ends by its deadline at the latest. */
  readonly signal: AbortSignal;
  /** Receives `phase-started` and `phase-ended`, at their instants. */
  readonly onEvent: (event: RunEvent) => void;
  /** Who leads just now; null: nobody known. Absent: nobody ever is. */
  readonly leader?: () => Promise<string | null>;
  /** How long `open` waits for every member and every watch. */
  readonly openMs?: number;
}

export interface CatchUpOptions {
  /** Default: `idleMs`. */
  readonly mostMs?: number;
  /** After so long without an event, a key of each lagging watcher is written. Default: never. */
  readonly fenceAfterMs?: number;
}

/** One phase as it went. From `startNs` to `stopNs` operations were started; by `endNs` all of them had ended. */
export interface PhaseRun {
  readonly phase: string;
  readonly startNs: number;
  readonly stopNs: number;
  readonly endNs: number;
  /** Due, but not started because too many were in flight. */
  readonly unsent: number;
  /** Of this process, user and system, from start to stop. */
  readonly clientCpuMicros: number;
  /** Of the same time, the share in which this thread had something to do. */
  readonly busy: number;
}

export interface LoadProgress extends Readonly<Tally> {
  /** Null between phases. */
  readonly phase: string | null;
  readonly elapsedMs: number;
  readonly durationMs: number;
  readonly inFlight: number;
  /** Operations answered a second, since the last look. */
  readonly perSecond: number;
}

/**
 * Puts a cluster under load as its plan says, and records every request (D6, D9, D11, D12). Clients are numbered member by
 * member in turn, `connectionsPerMember` of them on each, one connection a client, and stay with their member. Those of spares follow.
 */
export class LoadDriver {
  readonly recorder: Recorder;
  readonly #options: LoadOptions;
  readonly #keys: Keys;
  readonly #workload: KvWorkload;
  readonly #clients: (Client & { readonly link: Link })[] = [];
  /** Of the clients of `members`. */
  readonly #links: readonly Link[];
  readonly #watchers: Watcher[] = [];
  readonly #workloads = new Workloads();
  readonly #calls: Calls;
  readonly #pick: KeyPicker;
  /** Those of the operations. */
  readonly #ordinaryKeys: number;
  readonly #phasePrngs: readonly Prng[];
  readonly #values: Values;
  readonly #linkPrng: Prng;
  /** Of what else is drawn: the last fork, so that what the others draw stays as it is. */
  readonly #chance: Prng;
  #initialRevision = 0;
  #running: { readonly name: string; readonly startNs: number; readonly durationMs: number } | null = null;
  /** The running phase still starts operations; afterwards it only waits for those in flight. */
  #isStarting = false;
  #largePuts = 0;
  #hasDroppedCustom = false;
  #looked: { readonly atNs: number; readonly ok: number } = { atNs: 0, ok: 0 };

  /**
   * Connects to every member, makes sure that no key is there, starts the watchers and what the plan has go on beside its operations.
   * Rejects with `LoadError` when that does not succeed, the first three within `openMs`; nothing stays open then.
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
    // One stream for each phase of the plan, so that one phase's length does not shift another's numbers.
    this.#phasePrngs = plan.phases.map(() => prng.fork());
    const ownKeys = options.workloads.reduce(
      (sum, kind) => sum + (settingsOf(plan, kind) === null ? 0 : (kind.reservedKeys ?? 0)),
      0,
    );
    this.#ordinaryKeys = plan.keys.count - ownKeys;
    this.#pick = keyPicker(this.#ordinaryKeys, plan.keys.distribution);
    const inTurn = (perMember: number, count = members.length, first = 0): number[] =>
      Array.from({ length: perMember * count }, (_, i) => first + (i % count));
    const { connectionsPerMember } = plan.clients;
    const all = [...members, ...spares];
    const clients = [...inTurn(connectionsPerMember), ...inTurn(connectionsPerMember, spares.length, members.length)];
    this.recorder = new Recorder({
      members: all.map(({ name }) => name),
      clients,
      watchers: inTurn(plan.clients.watchersPerMember),
      phases: [...plan.phases.map(({ name }) => name), FINAL_PHASE],
      keyText: (key) => this.#keys.text(key),
    });
    this.#chance = prng.fork();
    this.#values = new Values(plan.keys.valueBytes);
    this.#workload = new KvWorkload(this.#keys, this.#values, this.recorder, {
      perRange: plan.keys.perRange,
      chance: this.#chance.fork(),
    });
    for (const [client, member] of clients.entries()) {
      const { name, address, scheme = "http" } = all[member] as LoadMember;
      const login = this.#loginOf(client);
      const link = new Link({ network, address, scheme, clock, prng: this.#linkPrng.fork(), login });
      this.#clients.push({ member: name, isOfSpare: member >= members.length, link });
    }
    this.#links = this.#clients.flatMap(({ isOfSpare, link }) => (isOfSpare ? [] : [link]));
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

  /** Revision of the store before the first operation. */
  get initialRevision(): number {
    return this.#initialRevision;
  }

  /** Runs one phase of the plan; one at a time. Resolves when everything it started has ended. */
  async runPhase(phase: Phase): Promise<PhaseRun> {
    const index = this.#options.plan.phases.indexOf(phase);
    assert(index >= 0, "the phase is one of the plan's");
    const prng = this.#phasePrngs[index] as Prng;
    const arrivalsPrng = prng.fork();
    const source = new OperationSource(phase.mix, this.#pick, this.#ordinaryKeys - 1, prng);
    const { loop } = phase;
    const clientFor = await this.#clientsFor(phase);
    const ended = new AbortController();
    const beside = this.#workloads.during(index, ended.signal);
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
      await beside;
    }
  }

  /** Where nobody is known to lead, all members are asked. */
  async #clientsFor(phase: Phase): Promise<ClientPicker> {
    const { leader = async () => null, onEvent, clock, signal } = this.#options;
    if (!asksByRole(phase)) return clientPicker(this.#clients, phase, null);
    const leading = await pollUntil(leader, { clock, intervalMs: POLL_MS, timeoutMs: LEADER_LIMIT_MS, signal });
    if (this.#clients.some(({ member }) => member === leading)) return clientPicker(this.#clients, phase, leading);
    onEvent({ atNs: this.#nowNs(), kind: "note", text: `${phase.name}: nobody leads, so all members are asked` });
    return clientPicker(this.#clients, phase, null);
  }

  /**
   * Sends one put more than the plan has, with a large value, so that the store grows sooner than by its load alone. It is recorded and
   * judged as all others. False: no phase of the plan starts anything just now, or some of these are still
   * unanswered: the store is to be filled, not to be buried.
   */
  putLarge(): boolean {
    const { plan } = this.#options;
    const phase = plan.phases.findIndex(({ name }) => name === this.#running?.name);
    if (phase < 0 || !this.#isStarting || !this.#calls.room || this.#calls.besideLanes >= LARGE_IN_FLIGHT_MAX)
      return false;
    const number = this.#largePuts++;
    this.#values.writesLarge = true;
    this.#calls.begin(phase, number % this.#links.length, PUT_KIND, number % this.#ordinaryKeys, null, NO_LANE);
    this.#values.writesLarge = false;
    return true;
  }

  /** After the last phase: what goes on beside the operations comes to its end. */
  async finish(): Promise<void> {
    await this.#workloads.finish();
  }

  /** Takes back what would stay, beside the run's keys, in a store that goes on without the run; also after an abort. */
  async cleanUp(): Promise<void> {
    for (const prefix of await this.#workloads.cleanUp())
      this.#options.onEvent({
        atNs: this.#nowNs(),
        kind: "note",
        text: `the keys under ${prefix} could not be deleted`,
      });
  }

  /**
   * Reads every key once through each member, or each of those named, linearizably, as operations of phase "final". When nothing has been
   * answered for `idleMs`, the rest stays unread.
   */
  async finalReads(
    idleMs: number,
    through: readonly string[] = this.#options.members.map(({ name }) => name),
  ): Promise<PhaseRun> {
    const members = this.#options.members.length;
    const keys = this.#keys.count;
    const isAsked = (member: number): boolean => through.includes((this.#options.members[member] as LoadMember).name);
    const next = Array.from({ length: members }, (_, member) => (isAsked(member) ? 0 : keys));
    const { clock } = this.#options;
    const patience = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs, maxMs: FINAL_MOST_MS });
    const source: LaneSource = {
      client: 0,
      kind: GET_LINEARIZABLE,
      key: 0,
      next: (lane) => {
        const nowMs = clock.monotonicMs();
        patience.observe(this.#calls.tally.ok, nowMs);
        if (patience.isExpired(nowMs)) return false;
        // A member that is done leaves its lanes to the others.
        for (let turn = 0; turn < members; turn++) {
          const member = (lane + turn) % members;
          if ((next[member] as number) >= keys) continue;
          source.client = member;
          source.key = next[member] as number;
          next[member] = source.key + 1;
          return true;
        }
        return false;
      },
    };
    // A plan's deadline may be too short for anything to be answered: these reads must be.
    this.#calls.deadlineNs = Math.max(this.#calls.deadlineNs, FINAL_DEADLINE_NS);
    return this.#measure(FINAL_PHASE, this.#options.plan.phases.length, idleMs, async (options) => {
      // What broke may not have been dialled again yet; a member that is gone leaves half of the time to the others.
      const isThere = ({ connection }: Link, i: number): boolean => connection !== null || !isAsked(i % members);
      await this.#until(idleMs / 2, () => this.#links.every(isThere));
      await runLanes(options, FINAL_LANES_PER_MEMBER * members, source, Number.POSITIVE_INFINITY);
      return 0;
    });
  }

  /** The revision of the newest change of the run's keys that any answer showed; 0 before the first. */
  get newestChange(): number {
    return this.#workload.newestChange;
  }

  /**
   * Waits until every watcher has seen the newest change of its keys, but for none on the members that are `down`; true
   * when all have. Gives up after `idleMs` without an event, and after `mostMs` altogether.
   */
  async watchersCaughtUp(
    idleMs: number,
    down: readonly string[] = [],
    { mostMs = idleMs, fenceAfterMs = Number.POSITIVE_INFINITY }: CatchUpOptions = {},
  ): Promise<boolean> {
    for (const watcher of this.#watchers) watcher.stay();
    const { members, clock, signal } = this.#options;
    const isDown = (watcher: number): boolean => down.includes((members[watcher % members.length] as LoadMember).name);
    const lagging = (): readonly number[] =>
      this.#watchers.flatMap((watcher, i) => (isDown(i) || watcher.hasCaughtUp ? [] : [i]));
    const untilMs = clock.monotonicMs() + mostMs;
    let reached = 0;
    let fences = 0;
    // Counted in polls, not read from the clock: time in which this process did not run is not the store's silence.
    for (let silentMs = 0; lagging().length > 0; silentMs += POLL_MS) {
      const seen = this.#watchers.reduce((sum, { seenRevision }) => sum + seenRevision, 0);
      if (seen > reached) [reached, silentMs] = [seen, 0];
      if (silentMs >= idleMs || clock.monotonicMs() >= untilMs || signal.aborted) break;
      if (silentMs >= fenceAfterMs && fences++ < FENCES_MAX) {
        await this.#fence(lagging());
        silentMs = 0;
      }
      await this.#pause();
    }
    return this.#watchers.every((watcher) => watcher.hasCaughtUp);
  }

  /**
   * Puts a key of each of these watchers. Silence does not tell a late event from a dropped one, but a later event does:
   * it arrives either after the missing ones, or over a gap that the watch check reports.
   */
  async #fence(watchers: readonly number[]): Promise<void> {
    const { members, plan } = this.#options;
    const clientOfKey = new Map(watchers.map((i) => [(this.#watchers[i] as Watcher).firstKey, i % members.length]));
    for (const [key, client] of clientOfKey)
      if (key < this.#ordinaryKeys && this.#calls.room)
        this.#calls.begin(plan.phases.length, client, PUT_KIND, key, null, NO_LANE);
    while (this.#calls.inFlight > 0) {
      await this.#pause();
      this.#calls.expire();
    }
  }

  /** For a progress display; call it as often as it is shown. */
  progress(): LoadProgress {
    const now = this.#nowNs();
    const { ok, failed, unknown } = this.#calls.tally;
    const seconds = (now - this.#looked.atNs) / 1e9;
    const perSecond = seconds > 0 ? (ok - this.#looked.ok) / seconds : 0;
    this.#looked = { atNs: now, ok };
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

  /** Ends watchers and connections. No phase may be running. */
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

  async #connect(limitMs: number): Promise<void> {
    const { members, plan, clock, network } = this.#options;
    const until = clock.monotonicMs() + limitMs;
    const left = (): number => until - clock.monotonicMs();
    if (!(await this.#until(left(), () => this.#links.every((link) => link.connection !== null)))) {
      const missing = members.filter((_, i) => this.#links[i]?.connection === null).map(({ name }) => name);
      throw new LoadError(`no connection to ${missing.join(", ")} within ${limitMs} ms`);
    }
    this.#initialRevision = await this.#readInitialRevision(left);
    for (let watcher = 0; watcher < plan.clients.watchersPerMember * members.length; watcher++) {
      const { address, scheme = "http" } = members[watcher % members.length] as LoadMember;
      this.#watchers.push(
        new Watcher({
          watcher,
          link: { network, address, scheme, clock, prng: this.#linkPrng.fork(), login: this.#loginOf(watcher) },
          clock,
          nowNs: this.#nowNs,
          keys: this.#keys,
          workload: this.#workload,
          recorder: this.recorder,
          fromRevision: this.#initialRevision + 1,
          // On each member every second watches half the keys only, and over all members every second asks for what was before.
          range: this.#drawWatched() ?? (Math.floor(watcher / members.length) % 2 === 0 ? "all" : "half"),
          start: plan.clients.watchFrom ?? "next",
          prevKv: watcher % 2 === 1,
          progressEveryMs: plan.clients.progressEveryMs ?? null,
          againEveryMs: plan.clients.watchAgainEveryMs ?? null,
        }),
      );
    }
    if (!(await this.#until(left(), () => this.#watchers.every((watcher) => watcher.open))))
      throw new LoadError(`not every watch was confirmed within ${limitMs} ms`);
  }

  /** Each user calls every member, if there are enough connections. */
  #loginOf(client: number): Login | undefined {
    const { logins, members } = this.#options;
    return logins?.clients[Math.floor(client / members.length) % logins.clients.length];
  }

  /** Null: the plan does not say how many keys. */
  #drawWatched(): WatchedKeys | null {
    const { keys, clients } = this.#options.plan;
    const watched = Math.min(clients.watchedKeys ?? 0, keys.count);
    if (watched === 0) return null;
    return { first: this.#chance.below(keys.count - watched + 1), count: watched };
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

  /** A cluster that has just started may still refuse: asked again until the time is up. */
  async #readInitialRevision(leftMs: () => number): Promise<number> {
    const request = RangeRequest.create({
      key: this.#keys.prefixBytes,
      rangeEnd: this.#keys.rangeEnd(),
      countOnly: true,
    });
    let reason = "no answer";
    while (leftMs() > 0 && !this.#options.signal.aborted) {
      const answer = await new Promise<RangeResponse | null>((resolve) => {
        const connection = this.#links[0]?.connection ?? null;
        if (connection === null) return resolve(null);
        connection.unary(KV.Range, request, { timeoutMs: leftMs() }, (error, response) => {
          if (error !== null) reason = reasonOf(error);
          resolve(response);
        });
      });
      if (answer?.header != null) {
        if (answer.count > 0)
          throw new LoadError(`${answer.count} keys with the run's prefix are there already: a run starts without any`);
        return answer.header.revision;
      }
      await this.#pause();
    }
    throw new LoadError(`the store's revision could not be read: ${reason}`);
  }

  async #until(limitMs: number, condition: () => boolean): Promise<boolean> {
    const { clock, signal } = this.#options;
    return (await pollUntil(condition, { clock, intervalMs: POLL_MS, timeoutMs: limitMs, signal })) !== null;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(POLL_MS, resolve));
  }
}
