/** Collects the evidence about a run's applications: what they print, their keys, and their state after the load. */

import type { Prng } from "../../../base/prng.ts";
import { Etcd } from "../../../client/app/etcd.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { WatchError } from "../../../client/errors.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pause } from "../../../env/poll.ts";
import { clientOptionsOf } from "../../cluster/client.ts";
import { type Cluster, initialMemberNames } from "../../cluster/cluster.ts";
import type { Plan } from "../../model/plan.ts";
import type { Pattern } from "../../patterns/search.ts";
import type { PatternThread } from "../../patterns/thread.ts";
import type { Registry } from "../../registry.ts";
import type { Journal } from "../../run/journal.ts";
import { electionTimeoutMsOf } from "../../run/observe/recovery.ts";
import { unfinished } from "../checks/exits.ts";
import type { Applications } from "../cluster/applications.ts";
import type { SearchLines } from "../history/arrivals.ts";
import { AppRecorder, displayText, storedText } from "../history/recorder.ts";
import { AppIntervals } from "../metrics/intervals.ts";
import type { MeasuredApp } from "../metrics/summary.ts";
import type { App } from "../model/app.ts";
import type { AppRecord } from "../model/checks.ts";
import { measureCalls } from "./calls.ts";
import { Examiner } from "./examiner.ts";
import { awaitStepDown, outlastLease } from "./lease-expiry.ts";
import { pollRecords } from "./poll.ts";
import { runSoFar } from "./summaries.ts";
import { TrafficObserver } from "./traffic.ts";

const POLL_MS = 100;
/** Each batch costs both threads some time, so the lines of a talkative application are collected for this long. */
const BATCH_MS = 10;

interface Observed {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly apps: Applications;
  readonly cluster: Cluster;
  readonly patterns: PatternThread;
  readonly journal: Journal;
  readonly prng: Prng;
  readonly signal: AbortSignal;
}

/** Create it before the applications start, and call `close` however the run ends. */
export class AppObserver {
  /** The applications that `finish` has finished measuring. */
  readonly measured: MeasuredApp[] = [];
  readonly #context: Observed;
  readonly #recorders = new Map<string, AppRecorder>();
  readonly #examiners = new Map<string, Examiner>();
  /** It bypasses the proxies, so faults on links do not affect it. */
  readonly #etcd: Etcd;
  /** One for each member, past the proxies too. */
  readonly #members: readonly Etcd[];
  readonly #calls: readonly Omit<MeasuredApp, "views">[];
  readonly #traffic: TrafficObserver;
  #watching = new AbortController();

  constructor(context: Observed) {
    const { plan, apps, cluster, patterns, journal, prng } = context;
    this.#context = context;
    const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
    const settings = { tls: cluster.tls, user: cluster.logins?.operator, prng };
    this.#etcd = new Etcd(clientOptionsOf(endpoints, settings));
    this.#members = endpoints.map((endpoint) => new Etcd(clientOptionsOf([endpoint], settings)));
    const search: SearchLines = (batch, done) =>
      void Promise.all([patterns.search(batch), pause(nodeClock, BATCH_MS, undefined)]).then(([found]) => done(found));
    for (const app of plan.apps ?? []) {
      if ((app.leads ?? app.view ?? app.ready?.line) !== undefined) patterns.start();
      const onTimedOut = ({ key, source }: Pattern): void => {
        const pattern = typeof source === "string" ? source : JSON.stringify(source);
        journal.record({ atNs: journal.nowNs(), kind: "pattern-timed-out", app: app.name, key, pattern });
      };
      const recorder = new AppRecorder(app, { nowNs: journal.nowNs, search, onTimedOut });
      this.#recorders.set(app.name, recorder);
      const examiner = new Examiner({ ...context, app, recorder, clock: nodeClock }, this.#etcd, this.#members);
      this.#examiners.set(app.name, examiner);
      void this.#watchKeys(app, 1);
    }
    apps.holderOf = (app) => (this.#recorders.get(app) as AppRecorder).holder();
    apps.outlastLease = (name, instances, sinceNs, signal) => {
      const { app } = apps.clusterOf(name);
      const recorder = this.#recorders.get(name) as AppRecorder;
      const seen = { ...recordsOf(recorder), isSilentSince: recorder.isSilentSince.bind(recorder) };
      const note = (text: string): void => journal.note(text);
      return outlastLease({ app, ...seen, instances, sinceNs, signal, note, clock: nodeClock, nowNs: journal.nowNs });
    };
    apps.awaitStepDown = (name, signal) => {
      const { app } = apps.clusterOf(name);
      const seen = recordsOf(this.#recorders.get(name) as AppRecorder);
      return awaitStepDown({ app, ...seen, signal, clock: nodeClock, nowNs: journal.nowNs });
    };
    apps.onEvent(({ app, ...event }) => {
      const recorder = this.#recorders.get(app);
      if (event.kind === "output") recorder?.output(event.instance, event.bytes);
      else if (event.kind === "output-lost") recorder?.outputLost(event.instance);
      else recorder?.add(event);
    });
    this.#traffic = new TrafficObserver(apps, this.#recorders, this.#etcd.client, journal.nowNs);
    this.#calls = (plan.apps ?? []).map((app) =>
      measureCalls(app, apps, journal.nowNs, () => this.#intervalsSoFar(), plan.isOfTest === true),
    );
  }

  /** Starts the applications, and waits until they are ready. Rejects with an `EnvironmentError`. */
  async start(): Promise<void> {
    const examiners = [...this.#examiners.values()];
    await Promise.all(examiners.map(({ views }) => views?.follow()));
    await this.#context.apps.start();
    await Promise.all(examiners.map((examiner) => examiner.start()));
  }

  /**
   * After the load, with all faults healed: waits for one holder, compares the views, and runs `verify`. Resolves with
   * all records in order of time.
   */
  async finish(): Promise<readonly AppRecord[]> {
    const finishing = (this.#context.plan.apps ?? []).map(async (app) => {
      const recorder = this.#recorders.get(app.name) as AppRecorder;
      const examiner = this.#examiners.get(app.name) as Examiner;
      await this.#traffic.finish(app);
      await Promise.all([
        app.finishWithin !== undefined && this.#awaitExits(app, app.finishWithin, recorder),
        examiner.awaitHolders(),
        examiner.views?.finish(),
      ]);
      await examiner.verify();
      // The holder may have changed meanwhile.
      await examiner.awaitHolders();
      await examiner.endProbes();
      recorder.end();
      await recorder.caughtUp();
    });
    await Promise.all(finishing);
    for (const calls of this.#calls) {
      for (const meter of calls.meters) {
        if (this.#traffic.isBypassed(meter.instance)) meter.whyHidden ??= "bypassed its proxies";
        meter.finish();
      }
      this.measured.push({ ...calls, views: this.#examiners.get(calls.app.name)?.views?.measured });
    }
    return [...this.#recorders.values()].flatMap(({ records }) => records).sort((a, b) => a.atNs - b.atNs);
  }

  /** Stops reading and writing the store, since these requests bypass the proxies that keep other clients away. */
  clusterLost(): void {
    this.#watching.abort();
    this.#traffic.clusterLost();
    for (const { views } of this.#examiners.values()) views?.clusterLost();
  }

  /** Follows the new cluster from `revision` on. What the instances have done and printed stays on their record. */
  async clusterRestored(revision: number, client: EtcdClient): Promise<void> {
    this.#watching = new AbortController();
    for (const app of this.#context.plan.apps ?? []) void this.#watchKeys(app, revision + 1);
    await Promise.all([...this.#examiners.values()].map(({ views }) => views?.clusterRestored()));
    await this.#traffic.clusterRestored(client);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#examiners.values()].map((examiner) => examiner.close()));
    this.#traffic.close();
    await Promise.all([this.#etcd, ...this.#members].map((etcd) => etcd.close()));
  }

  #intervalsSoFar(): AppIntervals {
    const { plan, registry, cluster, journal } = this.#context;
    const timing = { electionTimeoutMs: electionTimeoutMsOf(plan, registry), durationNs: journal.nowNs() };
    return new AppIntervals(
      runSoFar({ plan, members: initialMemberNames(cluster), events: journal.events, ...timing }),
    );
  }

  async #watchKeys(app: App, firstRevision: number): Promise<void> {
    const prefix = app.keys ?? app.view?.prefix;
    if (prefix === undefined) return;
    const recorder = this.#recorders.get(app.name) as AppRecorder;
    const { signal } = this.#watching;
    for (let fromRevision = firstRevision; ;)
      try {
        for await (const { key, value, revision } of this.#etcd.watch({ prefix, fromRevision, signal }))
          recorder.add({
            kind: "key",
            key: displayText(key),
            value: value && storedText(value),
            revision,
          });
        return;
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof WatchError) || (!error.restored && error.compactRevision <= fromRevision)) {
          this.#context.journal.note(`stopped watching the keys of ${app.name}: ${(error as Error).message}`);
          return;
        }
        // A store that has lost writes goes back without the fault `restore`, and is followed from where it is now.
        fromRevision = error.restored ? 0 : error.compactRevision;
      }
  }

  async #awaitExits(app: App, timeoutMs: number, recorder: AppRecorder): Promise<void> {
    const { journal, signal } = this.#context;
    const isOver = (): boolean => unfinished(app, recorder.records).length === 0;
    await recorder.caughtUp();
    if (!isOver()) journal.note(`waiting up to ${timeoutMs / 1000} s for ${app.name} to exit`);
    await pollRecords(recorder, isOver, { clock: nodeClock, intervalMs: POLL_MS, timeoutMs, signal });
  }
}

function recordsOf(recorder: AppRecorder): Pick<AppRecorder, "records" | "caughtUp"> {
  return { records: recorder.records, caughtUp: () => recorder.caughtUp() };
}
