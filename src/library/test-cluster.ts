/** The cluster as a test sees it: its endpoints, its faults, what the test records, and its end. */

import { assert } from "../base/assert.ts";
import { instanceNames } from "../harness/apps/model/app.ts";
import { QuorumWatch } from "../harness/faults/members/lost.ts";
import { formatCount } from "../harness/model/format.ts";
import { PlanError } from "../harness/plan/error.ts";
import type { HeldCluster, StoppedCluster } from "./hold.ts";
import { provenLeader } from "./leader.ts";
import type { CheckedFault, CheckedMember } from "./plan-types.ts";
import { realTimersWaiter, requireRealTimers } from "./real-timers.ts";
import { memberFailureOf, rejectionOf } from "./rejection.ts";
import { type RunResult, runResultOf } from "./run.ts";
import { type EventTimes, ownEvent, type TestResult } from "./test-events.ts";
import { type FaultHandle, type FaultPlanner, TestFaults } from "./test-faults.ts";
import { TestResults } from "./test-results.ts";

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

/**
 * A running cluster. `TestCluster<true>` was launched with `plugins`, so `inject` also takes their faults. Under fake
 * timers, each method that waits for the cluster rejects with `RunError`.
 */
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
  /** With Shopify's proxy in a container: the token that its API needs, as `Authorization: Bearer TOKEN`. */
  readonly proxyToken?: string;
  /** The folder that holds the members' logs and data. */
  readonly folder: string;
  /**
   * The name of a leader that has just proved its quorum with a linearizable read. Waits up to ten election timeouts
   * for one, and then rejects with `RunError`.
   */
  leader(): Promise<string>;
  /**
   * Injects any fault but `reconfigure`, `restore` and an upgrade by replacement. It heals after its `duration`.
   * Without one, it stays until `heal` or `stop`, and spreads its steps over 10 s. Rejects with `PlanError` if it is
   * invalid, or `RunError` if it fails.
   */
  inject<const Fault>(fault: CheckedFault<Fault, WithPlugins>): Promise<FaultHandle>;
  /** Cuts "leader", "follower" or a named member off from its peers. Its clients still reach it. */
  partition<const Member extends string>(member: CheckedMember<Member>): Promise<FaultHandle>;
  /** Compacts the history up to the current revision, once. Rejects with `RunError` if that fails. */
  compact(): Promise<void>;
  /** Adds an event of the test to the report's timeline. Throws `PlanError` for an invalid text or time. */
  recordEvent(text: string, times?: EventTimes): void;
  /**
   * Adds a test's result to the report. If the test has failed, the report is FAIL, and its path is printed. Call it
   * from the runner's hook, before or after `stop`. Tests that share the cluster each add their own.
   */
  recordTest(result: TestResult): Promise<void>;
  /**
   * Heals all faults, stops the members, and removes `folder` or writes the report into it. With a report, it rejects
   * with `RunError` unless that is PASS, except for a failure from `recordTest`, and for a stall of the host that has
   * left neither a threshold undecided nor a fault without effect. Without a report, it rejects if a member has crashed
   * or logged a failure, and with any error of a timed fault or a `compact` that `heal` has not returned. Further calls
   * do the same, but none rejects after `report`.
   */
  stop(): Promise<void>;
  /** Stops the cluster, and resolves with the outcome unless a member has crashed. Needs the option `report`. */
  report(): Promise<RunResult>;
}

/** The clients are the instances of an application without a command. */
export const CLIENT = "client";
const EVENTS_MAX = 10_000;

interface Launched {
  readonly held: HeldCluster;
  readonly clients: number;
  readonly electionTimeoutMs: number;
  readonly hasReport: boolean;
  readonly plan: FaultPlanner;
}

export function testCluster({ held, clients, electionTimeoutMs, hasReport, plan }: Launched): TestCluster {
  const { cluster, folder } = held.session;
  const faults = new TestFaults(held.session, plan);
  const results = new TestResults(held, hasReport);
  const ending = new Ending(held, faults, results);
  let events = 0;
  return {
    get members() {
      return cluster.members.map(({ name, clientEndpoint }) => ({ name, endpoint: clientEndpoint }));
    },
    get endpoints() {
      return cluster.members.map(({ clientEndpoint }) => clientEndpoint);
    },
    clients: instanceNames({ name: CLIENT, count: clients }).map((name, i) => testClient(name, i, held, faults)),
    ...tlsOf(cluster),
    proxyUrl: cluster.proxyUrl,
    ...(cluster.proxyToken !== undefined && { proxyToken: cluster.proxyToken }),
    folder,
    async leader() {
      requireRealTimers("leader");
      const quorum = new QuorumWatch(cluster);
      const stopped = AbortSignal.any([held.released, quorum.signal]);
      return await provenLeader(cluster, electionTimeoutMs, stopped).finally(() => quorum.stop());
    },
    inject: (fault) => faults.inject("inject", fault as object),
    partition: (member) => faults.inject("partition", { partition: { isolate: member } }),
    async compact() {
      await (await faults.inject("compact", { compact: { keep: 0 } })).heal();
    },
    recordEvent(text, times = {}) {
      if (++events > EVENTS_MAX)
        throw new PlanError(`recordEvent: a cluster keeps at most ${formatCount(EVENTS_MAX)} events of its tests`);
      held.record(ownEvent(text, times, { runNs: held.session.journal.nowNs(), wallMs: Date.now() }));
    },
    async recordTest(result) {
      results.record(result);
      if (held.released.aborted) await held.stop();
    },
    stop: () => ending.stop(),
    report: () => ending.report(),
    [Symbol.asyncDispose]: () => ending.stop(),
  };
}

/** Stops a cluster once, however often and by whichever method its test asks for that. */
class Ending {
  readonly #held: HeldCluster;
  readonly #faults: TestFaults;
  readonly #results: TestResults;
  readonly #realTimers = realTimersWaiter();
  /** Resolves with the error that fails the test, or null. */
  #rejection: Promise<unknown> | undefined;
  #isResultRead = false;

  constructor(held: HeldCluster, faults: TestFaults, results: TestResults) {
    this.#held = held;
    this.#faults = faults;
    this.#results = results;
  }

  async stop(): Promise<void> {
    const rejection = await this.#end("stop");
    if (this.#isResultRead) return;
    if (rejection !== null) this.#results.noteRejection(rejection);
    // What was recorded since the first `stop` may still be on its way into the report.
    await this.#held.stop();
    if (rejection !== null) throw rejection;
  }

  async report(): Promise<RunResult> {
    const ended = this.#end("report");
    this.#isResultRead = true;
    const rejection = await ended;
    const { run, crashed } = await this.#held.stop();
    if (rejection !== null && (run === null || crashed.length > 0)) throw rejection;
    if (run === null) throw new PlanError("report: launch the cluster with the option `report: true`");
    return runResultOf(run);
  }

  /** Throws `RunError` under fake timers. */
  #end(caller: string): Promise<unknown> {
    if (this.#rejection !== undefined) return this.#rejection;
    try {
      requireRealTimers(caller);
    } catch (error) {
      // `node:test` restores the timers only after the hooks, and running members would keep its process alive.
      void this.#realTimers().then(() => this.#end(caller));
      throw error;
    }
    this.#results.reread();
    this.#rejection = this.#faults
      .endWith(() => this.#held.stop())
      .then(
        (stopped) => this.#rejectionOf(stopped),
        (error: unknown) => error,
      );
    return this.#rejection;
  }

  #rejectionOf(stopped: StoppedCluster): unknown {
    const { run } = stopped;
    if (run !== null) return rejectionOf(run, this.#faults.withoutEffect);
    return memberFailureOf(stopped, this.#held.session.folder) ?? this.#faults.unreported[0] ?? null;
  }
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
    partition: () => faults.inject("partition", { partition: { app: CLIENT, isolate: `n${index + 1}` } }),
  };
}
