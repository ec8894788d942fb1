/** The cluster as a test sees it: its endpoints, its faults, what the test records, and its end. */

import { assert } from "../base/assert.ts";
import { instanceNames } from "../harness/apps/model/app.ts";
import { COMPACT } from "../harness/faults/kinds/compact.ts";
import { loggedText } from "../harness/model/exit-texts.ts";
import { formatCount } from "../harness/model/format.ts";
import { statusOf } from "../harness/model/outcome.ts";
import type { PlannedFault } from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { RunError } from "../harness/run/error.ts";
import type { HeldCluster } from "./hold.ts";
import { provenLeader } from "./leader.ts";
import type { CheckedFault, CheckedMember } from "./plan-types.ts";
import { type RunResult, runResultOf } from "./run.ts";
import { type EventTimes, endedTest, ownEvent, type TestResult } from "./test-events.ts";

/** The way of one client of yours to the members. A fault names the second as `{ app: "client", member: "n2" }`. */
export interface TestClient {
  readonly name: string;
  /** A URL for each initial member, which only this client should use. The report measures the calls to them. */
  readonly endpoints: string[];
  /** The names of the members to which the client has an open connection now, sorted. */
  connectedTo(): readonly string[];
  /** The names of the members that have confirmed a watch of the client which is still open, sorted. */
  watchingOn(): readonly string[];
  /** Drops all traffic on these endpoints. The members and the other clients are not affected. */
  partition(): Promise<FaultHandle>;
}

export interface TestMember {
  readonly name: string;
  /** The client URL through the member's proxy, where faults apply. */
  readonly endpoint: string;
}

/** A fault that is in effect. */
export interface FaultHandle {
  /** The name of its interval in metrics: the fault's `name`, or its kind and number, such as "partition-1". */
  readonly name: string;
  /** The affected members. */
  readonly members: readonly string[];
  readonly description: string;
  /**
   * Undoes the fault; rejects with `RunError` if that fails, or if a `compact` has compacted nothing. `unverified` says
   * why the fault's effect could not be confirmed, and is null if it was.
   */
  heal(): Promise<{ readonly unverified: string | null }>;
}

/** A running cluster. `TestCluster<true>` was launched with `plugins`, so `inject` also takes their faults. */
export interface TestCluster<WithPlugins extends boolean = false> extends AsyncDisposable {
  /** The current members: n1, n2, … */
  readonly members: readonly TestMember[];
  /** The client URLs of all current members. */
  readonly endpoints: string[];
  /** With `clientTls`: the PEM texts to connect with, as `new Etcd({ endpoints, tls })` takes them. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** The same as paths, for other programs. `stop` removes the files. */
  readonly tlsFiles?: { readonly cacert: string; readonly cert?: string; readonly key?: string };
  readonly clients: readonly TestClient[];
  /** The Toxiproxy API, for toxics of your own. */
  readonly proxyUrl: string;
  /** The folder that holds the members' logs and data. */
  readonly folder: string;
  /**
   * The name of a leader that has just proved its quorum with a linearizable read. Waits up to ten election timeouts
   * for one, and then rejects with `RunError`.
   */
  leader(): Promise<string>;
  /**
   * Injects any fault but `reconfigure`, `restore` and an upgrade by replacement. It stays until it is healed, so its
   * `duration` (default: 10s) only paces its steps. Rejects with `PlanError` if it is invalid, or `RunError` if it
   * fails.
   */
  inject<const Fault>(fault: CheckedFault<Fault, WithPlugins>): Promise<FaultHandle>;
  /** Cuts "leader", "follower" or a named member off from its peers. Its clients still reach it. */
  partition<const Member extends string>(member: CheckedMember<Member>): Promise<FaultHandle>;
  /** Compacts the history up to the current revision, once. Rejects with `RunError` if that fails. */
  compact(): Promise<void>;
  /** Adds an event of the test to the report's timeline. Throws `PlanError` for an invalid text or time. */
  recordEvent(text: string, times?: EventTimes): void;
  /**
   * Adds a test's result to the report, which is FAIL if the test has failed. Call it from the runner's hook, before or
   * after `stop`. Tests that share the cluster each add their own.
   */
  recordTest(result: TestResult): Promise<void>;
  /**
   * Heals all faults, stops the members, and removes `folder` or writes the report into it. Rejects with `RunError` if
   * a member has crashed, if a `compact` has compacted nothing or, without `report`, if a member has logged a failure.
   * Also rejects if a threshold is missed or undecided, unless the test has called `report`.
   */
  stop(): Promise<void>;
  /** Calls `stop`, and resolves with the outcome. It is no pass if a fault is unverified. Needs the option `report`. */
  report(): Promise<RunResult>;
}

/** The clients are the instances of an application without a command. */
export const CLIENT = "client";
const EVENTS_MAX = 10_000;

interface Launched {
  readonly held: HeldCluster;
  readonly clients: number;
  readonly electionTimeoutMs: number;
  /** Validates and names a fault. Rejects with `PlanError`. */
  plan(fault: object): Promise<PlannedFault>;
}

export function testCluster(launched: Launched): TestCluster {
  const { held, clients, electionTimeoutMs } = launched;
  const { cluster, folder } = held.session;
  const faults = new TestFaults(launched);
  let events = 0;
  let isResultRead = false;
  let hasRejected = false;
  let stopped: Promise<void> | undefined;
  const self: TestCluster = {
    get members() {
      return cluster.members.map(({ name, clientEndpoint }) => ({ name, endpoint: clientEndpoint }));
    },
    get endpoints() {
      return cluster.members.map(({ clientEndpoint }) => clientEndpoint);
    },
    clients: instanceNames({ name: CLIENT, count: clients }).map((name, i) => testClient(name, i, held, faults)),
    ...tlsOf(cluster),
    proxyUrl: cluster.proxyUrl,
    folder,
    leader: () => provenLeader(cluster, electionTimeoutMs, held.released),
    inject: (fault) => faults.inject(fault as object),
    partition: (member) => faults.inject({ partition: { isolate: member } }),
    async compact() {
      await (await faults.inject({ compact: { keep: 0 } })).heal();
    },
    recordEvent(text, times = {}) {
      if (++events > EVENTS_MAX)
        throw new PlanError(`recordEvent: a cluster keeps at most ${formatCount(EVENTS_MAX)} events of its tests`);
      held.record(ownEvent(text, times, { runNs: held.session.journal.nowNs(), wallMs: Date.now() }));
    },
    async recordTest(result) {
      recordTest(held, result, () => hasRejected);
      if (held.released.aborted) await held.stop();
    },
    async stop() {
      stopped ??= stop(held, faults);
      try {
        await stopped;
        const { run } = await held.stop();
        if (run !== null && !isResultRead) refuseUnmetThresholds(runResultOf(run));
      } catch (error) {
        hasRejected = true;
        throw error;
      }
    },
    async report() {
      isResultRead = true;
      await self.stop();
      const { run } = await held.stop();
      if (run === null) throw new PlanError("report: launch the cluster with the option `report: true`");
      return runResultOf(run);
    },
    [Symbol.asyncDispose]: () => self.stop(),
  };
  return self;
}

/**
 * `node:test` counts a failed subtest or a later hook only after this hook, once it has aborted the test's signal. If
 * `stop` has rejected, that is the failure, and the report has its cause already.
 */
function recordTest(
  { record, session: { journal } }: HeldCluster,
  result: TestResult,
  hasRejected: () => boolean,
): void {
  const ended = endedTest(result, journal.nowNs());
  record(ended);
  if (ended.error !== undefined) return;
  const recordLateFailure = (): void => {
    const final = endedTest(result, journal.nowNs());
    if (final.error !== undefined && !hasRejected()) record(final);
  };
  result.signal?.addEventListener("abort", () => setImmediate(recordLateFailure), { once: true });
}

function tlsOf({ keys }: HeldCluster["session"]["cluster"]): Pick<TestCluster, "tls" | "tlsFiles"> {
  const tlsFiles = keys?.clientFiles();
  return keys?.tls === undefined || tlsFiles === undefined ? {} : { tls: { ...keys.tls }, tlsFiles };
}

function testClient(name: string, index: number, { session: { apps } }: HeldCluster, faults: TestFaults): TestClient {
  assert(apps !== undefined, "a cluster with clients has their application");
  const traffic = apps.clusterOf(CLIENT).trafficOf(name);
  return {
    name,
    endpoints: [...apps.endpointsOf(name)],
    connectedTo: () => [...traffic.connectedMembers].sort(),
    watchingOn: () => [...traffic.watchedMembers].sort(),
    partition: () => faults.inject({ partition: { app: CLIENT, isolate: `n${index + 1}` } }),
  };
}

/** The faults that a test has injected and not yet healed. */
class TestFaults {
  readonly #launched: Launched;
  readonly #names = new Set<string>();
  readonly #compactions = new Set<FaultHandle>();

  constructor(launched: Launched) {
    this.#launched = launched;
  }

  async inject(request: object): Promise<FaultHandle> {
    const planned = await this.#launched.plan(request);
    const { name } = planned;
    if (this.#names.has(name)) throw new PlanError(`inject: name: the fault ${name} has not been healed yet`);
    this.#names.add(name);
    const release = (): boolean => this.#names.delete(name);
    const injected = await this.#launched.held.session.inject(planned).catch((error: unknown) => {
      release();
      throw error;
    });
    let healing: ReturnType<typeof injected.heal> | undefined;
    const handle: FaultHandle = {
      name,
      members: injected.members,
      description: injected.description,
      heal: async () => {
        healing ??= injected.heal().finally(release);
        const { healed, unverified } = await healing;
        if (!healed) throw new RunError(`fault ${name} could not be healed`, "environment");
        if (this.#compactions.delete(handle) && unverified !== null)
          throw new RunError(`fault ${name}: ${unverified.reason}`, "environment");
        return { unverified: unverified?.reason ?? null };
      },
    };
    if (planned.fault.kind === COMPACT.name) this.#compactions.add(handle);
    return handle;
  }

  /** Heals the compactions that the test has left, and so cannot know to have had no effect. */
  endCompactions(): Promise<readonly PromiseSettledResult<unknown>[]> {
    return Promise.allSettled([...this.#compactions].map((fault) => fault.heal()));
  }
}

async function stop(held: HeldCluster, faults: TestFaults): Promise<void> {
  const { folder } = held.session;
  const healed = await faults.endCompactions();
  const { crashed, logged: [logged] = [] } = await held.stop();
  if (crashed.length > 0) throw new RunError(`${crashed.join(", ")} crashed; the logs are in ${folder}`, "gate");
  if (logged !== undefined) throw new RunError(`${loggedText(logged)}; the logs are in ${folder}`, "gate");
  for (const one of healed) if (one.status === "rejected") throw one.reason;
}

/** A test that never reads the result would otherwise pass, whatever its thresholds say. */
function refuseUnmetThresholds({ verdict, report }: RunResult): void {
  const unmet = verdict.outcome.reasons.filter(({ source }) => source?.type === "threshold");
  if (unmet.length === 0) return;
  const kind = unmet.some((reason) => statusOf(reason.kind) === "FAIL") ? "gate" : "inconclusive";
  throw new RunError([...unmet.map(({ summary }) => summary), `The report is ${report}`].join("\n"), kind);
}
