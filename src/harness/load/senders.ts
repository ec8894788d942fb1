/** Builds and owns what sends the operation mix: its clients and worker threads, with their keys and recorder. */

import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { Login } from "../../client/login.ts";
import { pollUntil, pollUntilNone } from "../../env/poll.ts";
import { Recorder, type RecorderNames } from "../history/recorder.ts";
import { FINAL_PHASE, PRELOAD_PHASE } from "../model/history.ts";
import { effectiveSettings } from "../plan/effective-settings.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Calls, OutcomeCounts } from "./calls.ts";
import { newCancellations } from "./cancel/canceller.ts";
import { Keys } from "./keys.ts";
import type { LoadMember } from "./kind.ts";
import { KvWorkload } from "./kv.ts";
import { Mix, type MixClient } from "./mix.ts";
import { type LoadOptions, openMsOf } from "./options.ts";
import { Pacer } from "./pacer.ts";
import { Roster } from "./roster.ts";
import { WHOLE } from "./schedule.ts";
import { largeBytesFor, Values } from "./values.ts";
import { WorkerPool } from "./workers/pool.ts";

const POLL_MS = 10;
const LARGE_IN_FLIGHT_MAX = 2;

/**
 * Each client has one connection and is pinned to one member.
 * Clients are numbered round-robin over the members, `connectionsPerMember` each, followed by the spares' clients.
 * With `clients.workers`, worker threads send the operation mix, and everything else stays on this thread.
 */
export class Senders {
  readonly recorder: Recorder;
  readonly roster: Roster;
  readonly options: LoadOptions;
  readonly names: RecorderNames;
  readonly keys: Keys;
  readonly workload: KvWorkload;
  /** With workers, it has only one client of each member, for the requests before and after the phases. */
  readonly mix: Mix;
  /** Null if this thread sends the operation mix. */
  readonly pool: WorkerPool | null;
  readonly calls: Calls;
  /** The number of keys that the operation mix uses: all but those that workloads reserve. */
  readonly ordinaryKeys: number;
  /** Undefined without a `maxRate`. */
  readonly pacer: Pacer | undefined;
  readonly linkPrng: Prng;
  /**
   * The PRNG for random choices that have no stream of their own. It is forked last, so that it does not shift the
   * other streams.
   */
  readonly otherPrng: Prng;
  #hasLargeValues = false;

  constructor(options: LoadOptions) {
    const { members, spares = [], plan, prng, logins, profile, deviations } = options;
    const { deadlineMs, watchersPerMember, workers = 1 } = plan.clients;
    const isSecure = members.some(({ scheme }) => scheme === "https");
    assert(workers === 1 || !isSecure || options.tls !== undefined, "workers get the settings for TLS");
    this.options = options;
    this.pacer = options.maxRate === undefined ? undefined : new Pacer(options.maxRate);
    this.roster = new Roster(members, spares, options.network);
    this.keys = new Keys(plan.keys);
    this.linkPrng = prng.fork();
    const phaseSeeds = plan.phases.map(() => prng.forkSeed());
    const ownKeys = options.workloads.reduce(
      (sum, kind) => sum + (settingsOf(plan, kind) === null ? 0 : (kind.reservedKeys ?? 0)),
      0,
    );
    this.ordinaryKeys = plan.keys.count - ownKeys;
    const clients = [...this.#clientsOf(members), ...this.#clientsOf(spares)];
    const all = [...members, ...spares];
    this.names = {
      members: all.map(({ name }) => name),
      clients: clients.map(({ member }) => all.indexOf(member)),
      watchers: Array.from({ length: watchersPerMember * members.length }, (_, i) => i % members.length),
      phases: [...plan.phases.map(({ name }) => name), FINAL_PHASE, ...(plan.keys.preload ? [PRELOAD_PHASE] : [])],
      keyText: (key) => this.keys.text(key),
    };
    this.recorder = new Recorder(this.names, options);
    this.otherPrng = prng.fork();
    const largeBytes = largeBytesFor(effectiveSettings(plan).maxRequestBytes);
    const values = new Values(plan.keys.valueBytes, largeBytes);
    this.workload = this.newWorkload(values, this.recorder);
    const common = {
      ...options,
      plan: {
        keys: plan.keys,
        phases: plan.phases,
        deadlineMs,
        cancellations: plan.clients.cancel && newCancellations(plan.clients.cancel),
        ordinaryKeys: this.ordinaryKeys,
        largeBytes,
        clients,
        phaseSeeds,
        profile,
        deviations,
      },
      workload: this.workload,
      recorder: this.recorder,
      account: this.recorder.account,
      nowNs: this.nowNs,
    };
    const ownsTurn = (turn: number): boolean => workers === 1 || turn === 0;
    this.mix = new Mix({ ...common, values, share: WHOLE, ownsTurn, logins: logins?.clients ?? [] });
    this.calls = this.mix.calls;
    this.pool =
      workers === 1
        ? null
        : new WorkerPool({
            ...common,
            count: workers,
            users: logins?.clients.map((login) => login.credentials()) ?? [],
            tls: isSecure ? (options.tls ?? null) : null,
            connectMs: openMsOf(options),
            largePuts: values.largePuts,
            onCrash: (reason) => options.onEvent({ atNs: this.nowNs(), kind: "harness-broke", reason }),
          });
  }

  newWorkload(values: Values, recorder: Recorder): KvWorkload {
    const { plan, profile, deviations } = this.options;
    const prng = this.otherPrng.fork();
    return new KvWorkload(this.keys, values, recorder, { perRange: plan.keys.perRange, profile, deviations, prng });
  }

  /** The time since the run began. */
  readonly nowNs = (): number => Math.round((this.options.clock.monotonicMs() - this.options.originMs) * 1e6);

  total(outcome: keyof OutcomeCounts): number {
    return this.calls.tally[outcome] + (this.pool?.tally[outcome] ?? 0);
  }

  /** Assigns users so that each user calls every member, given enough connections. */
  loginOf(client: number): Login | undefined {
    const { logins, members } = this.options;
    return logins?.clients[Math.floor(client / members.length) % logins.clients.length];
  }

  /** Resolves with whether `condition` came true before the timeout or an abort. */
  async until(timeoutMs: number, condition: () => boolean): Promise<boolean> {
    const { clock, signal } = this.options;
    return (await pollUntil(condition, { clock, intervalMs: POLL_MS, timeoutMs, signal })) !== null;
  }

  /** Waits for a step of the set-up while `remaining` falls, and resolves with whether it has reached 0. */
  untilNone(remaining: () => number): Promise<boolean> {
    const { clock, signal } = this.options;
    return pollUntilNone(remaining, { clock, intervalMs: POLL_MS, timeoutMs: openMsOf(this.options), signal });
  }

  /** Whether a key may hold a value of `putLarge`. */
  get hasLargeValues(): boolean {
    return this.#hasLargeValues;
  }

  /** Starts a put with a large value in the phase of this index. Returns false if too many requests are in flight. */
  putLarge(phase: number, members?: readonly string[]): boolean {
    const inFlight = this.pool?.largeInFlight ?? this.calls.outsideLanes;
    if (!this.calls.hasCapacity || inFlight >= LARGE_IN_FLIGHT_MAX) return false;
    this.#hasLargeValues = true;
    if (this.pool === null) this.mix.putLarge(phase, members);
    else this.pool.putLarge(members);
    return true;
  }

  /** Waits for the outcomes of the requests that this thread began outside a phase, even after an abort. */
  async drain(): Promise<void> {
    while (this.calls.inFlight > 0) {
      await new Promise<void>((resolve) => this.options.clock.after(POLL_MS, resolve));
      this.calls.expire();
    }
  }

  close(): void {
    this.mix.close();
    this.pool?.close();
  }

  /** Every worker needs a connection to every member, since a phase may send to only one of them. */
  #clientsOf(members: readonly LoadMember[]): MixClient[] {
    const { connectionsPerMember, workers = 1 } = this.options.plan.clients;
    return Array.from({ length: Math.max(connectionsPerMember, workers) }, (_, turn) =>
      members.map((member) => ({
        member,
        lastingFlag: this.roster.flagOf(member),
        turn,
        seed: this.linkPrng.forkSeed(),
      })),
    ).flat();
  }
}
